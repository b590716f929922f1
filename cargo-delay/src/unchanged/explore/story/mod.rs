//! Describes an execution in terms of the user's code, for reports, traces and `replay --step`.
//!
//! That description is the execution's *story* ([`Story`]): what each task did at which source lines, and how the execution failed.
//! Start with `lines.rs`, which makes the lines of a story. `report.rs` chooses those that a report shows.

mod calls;
mod causes;
mod contention;
mod damage;
mod disk;
mod failure;
mod files;
mod futures;
mod handlers;
mod holders;
mod lines;
pub(super) mod memory;
mod notes;
mod open_calls;
mod outcome;
mod page;
mod partner;
mod places;
pub(super) mod report;
mod requests;
pub(super) mod timeline;
mod violation;
mod waits;
pub(super) mod why;

use calls::Calls;
use delay_binaries::names::Names;
use delay_driver::execution::{Execution, Failure};
use delay_formats::numbers::count;
use delay_sim::wire::{Effect, Event, Fact, Kind, MAIN, Taken};
use lines::{Line, Weight};
use page::Part;
use std::{collections::HashMap, rc::Rc};
use violation::{Explained, Violation};

/// Begins a line of the violation, so that a trace holds it. The values may be secrets, and are not told.
pub(super) const NEEDS_VARIABLES: &str = "  note: a replay may need the same values of these environment variables:";

pub(super) struct Story<'a> {
    names: Rc<Names>,
    pub(super) execution: &'a Execution,
    /// The events up to the failure.
    events: &'a [Event],
    calls: Calls<'a>,
    /// The panic that the title names.
    first_panic: Option<&'a Event>,
    /// The failure, after the panic that has caused it if that is another one.
    violations: Vec<Explained>,
    /// The lines of a report about those violations.
    explanation: Vec<Part>,
    /// The test has a server, so its messages may hold passwords or the server's data.
    may_hold_secrets: bool,
    /// Reports and diagrams show what was sent and written. No trace does.
    shows_bytes: bool,
    lines: Vec<Line<'a>>,
    /// The numbers of the locks by their addresses, from 1.
    locks: HashMap<usize, usize>,
    /// The same for the keys of Redis, by their hashes.
    keys: HashMap<u32, usize>,
}

impl<'a> Story<'a> {
    /// `usual` are the panics that a passing execution has too.
    pub(super) fn of(names: Rc<Names>, execution: &'a Execution, usual: &[u32], may_hold_secrets: bool) -> Self {
        let events = outcome::racing_events(execution);
        let panics = || events.iter().enumerate().filter(|(_, event)| event.kind == Kind::Panic);
        // The panic that makes it a failure. `resume_unwind` passes that of a task on without a word.
        let last = match execution.failure() {
            Some(Failure::UnjoinedPanic) => {
                let caller = execution.unjoined_panics().find(|it| !usual.contains(it)).or(execution.unjoined_panic());
                panics().find(|(_, event)| Some(event.site.caller) == caller)
            }
            Some(Failure::Test) if execution.returned_error().is_none() => {
                panics().rfind(|(_, event)| event.process == MAIN).or_else(|| panics().next_back())
            }
            _ => None,
        };
        let end = last.map(|(at, _)| at).or_else(|| failing_event(execution, events));
        let events = &events[..end.map_or(events.len(), |at| at + 1)];
        let cause = events.iter().find(|event| event.kind == Kind::Panic && !usual.contains(&event.site.caller));
        let last = last.map(|(_, event)| event);
        let cause = cause.filter(|cause| {
            execution.failure().is_some_and(|it| it != Failure::DataRace)
                && Some(*cause) != last
                && !execution.is_compared()
        });
        let calls = Calls::new(Rc::clone(&names), execution);
        let (mut lines, mut locks) = (lines::lines(&names, &calls, execution, events), HashMap::new());
        handlers::find_clients(&mut lines, &names, &calls, execution, events);
        requests::weigh(&mut lines);
        if execution.has(Fact::NamesHandlers) {
            handlers::hide_plumbing(&mut lines);
        }
        for lock in lines.iter().filter(|line| line.weight > Weight::Hidden).filter_map(|line| line.lock) {
            let next = locks.len() + 1;
            locks.entry(lock).or_insert(next);
        }
        let mut story = Self {
            names,
            execution,
            events,
            calls,
            first_panic: cause.or(last),
            keys: requests::number_keys(&lines),
            violations: Vec::new(),
            explanation: Vec::new(),
            may_hold_secrets,
            shows_bytes: !may_hold_secrets,
            lines,
            locks,
        };
        story.violations =
            cause.map(|cause| story.explain_panic(cause)).into_iter().chain(story.explain_failure(last)).collect();
        story.explanation = violation::lines(&story.violations, Violation::sentence);
        story.explain_abort(usual);
        story.explain_memory();
        story.explanation.extend(story.variables_note().map(Part::from));
        story
    }

    /// The story whose saved violation begins with `title`, if there is one. A trace does not say which panics are usual, or whether a
    /// server was named when it was saved.
    pub(super) fn titled(
        names: &Rc<Names>,
        execution: &'a Execution,
        title: Option<&String>,
        has_servers: bool,
    ) -> Self {
        let (panics, uses_server) = (execution.panics(), execution.has(Fact::UsesServer));
        let story = |usual, may_hold_secrets| Self::of(Rc::clone(names), execution, &panics[..usual], may_hold_secrets);
        let mut stories = (0..=panics.len()).flat_map(|usual| [story(usual, true), story(usual, uses_server)]);
        let is_titled = |story: &Self| story.has_title(title, str::to_owned);
        let story = stories.find(is_titled).unwrap_or_else(|| story(0, uses_server || has_servers));
        Self { shows_bytes: !uses_server && !has_servers && !execution.races_requests(), ..story }
    }

    /// What this story has in common with those of other tests that fail for the same reason: the lines of its deviations, and that of
    /// its first panic unless that lies in the function of the `test`. There is nothing to compare without any of these, or
    /// after an outage, whose effects come from no one line.
    pub(super) fn cause(&self, test: &str) -> Option<String> {
        let is_in_test = |line: &Line<'_>| self.names.frame(line.event.site.caller).symbol.contains(test);
        let panic = self.lines.iter().find(|line| line.event.kind == Kind::Panic).filter(|line| !is_in_test(line));
        let deviations =
            self.lines.iter().filter(|line| line.event.kind == Kind::Deviation || line.event.kind.is_evidence());
        let places: Option<Vec<String>> = deviations.chain(panic).map(|line| self.place(line)).collect();
        Some(places?.join(", ")).filter(|places| !places.is_empty() && !self.has_outage())
    }

    /// The task that has taken the most steps, and its last place.
    pub(super) fn busiest_task(&self) -> Option<String> {
        let event = self.execution.events.iter().filter(|it| it.kind == Kind::Waits).max_by_key(|it| it.nth)?;
        Some(format!("{}, at {}", event.task, self.names.place(event.site)))
    }

    /// Such as "2 faults", for the deviations or the incident.
    fn departures(&self) -> String {
        match self.injections().len() {
            0 => deviations(&self.execution.taken),
            faults => count(faults as u64, "fault"),
        }
    }

    pub(super) fn title(&self) -> String {
        self.explanation.first().map_or("it passes", |first| &first.text).to_owned()
    }

    /// Leaves the messages of panics out of the title and the trace.
    pub(super) fn hide_messages(&mut self) {
        self.may_hold_secrets = true;
        self.explanation = violation::lines(&self.without_values(), Violation::sentence);
    }

    /// The title, and the place of its panic if it is one.
    pub(super) fn title_with_place(&self) -> String {
        self.first_panic.map_or_else(|| self.title(), |panic| format!("{}, at {}", self.title(), self.panic(panic).0))
    }
}

/// The index of the event at which an `execution` has a data race or dies, if that is its failure.
fn failing_event(execution: &Execution, events: &[Event]) -> Option<usize> {
    let kind = match execution.failure()? {
        Failure::DataRace => Kind::Conflict,
        Failure::FreedMemory | Failure::Signal(_) | Failure::NodeExit => Kind::Fatal,
        _ => return None,
    };
    events.iter().rposition(|event| event.kind == kind)
}

/// Such as "a, b and c".
fn listed(items: &[String]) -> String {
    match items {
        [others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => items.concat(),
    }
}

/// Such as "1 fault and 2 delays".
fn deviations(taken: &[Taken]) -> String {
    let counts = Effect::ALL.iter().map(|effect| (taken.iter().filter(|it| it.effect == *effect).count(), effect));
    let counts = counts.filter(|(number, effect)| *number > 0 || taken.is_empty() && **effect == Effect::Delay);
    listed(&counts.map(|(number, effect)| count(number as u64, &effect.to_string())).collect::<Vec<_>>())
}
