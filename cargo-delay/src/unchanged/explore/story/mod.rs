//! Tells an execution in terms of the user's code, for reports, traces and `replay --step`.

mod calls;
mod disk;
mod futures;
mod lines;
mod open_calls;
mod outcome;
mod requests;
mod violation;
mod why;

use super::names::Names;
use delay_driver::execution::{Execution, Failure};
use delay_formats::{coverage::count, trace::notes::Note};
use delay_sim::wire::{Fact, Kind, MAIN, Schedule};
use lines::{Line, Weight};
use std::{cmp::Reverse, collections::HashMap, rc::Rc};

/// So many of the last delays are always shown.
const DELAYS_MAX: usize = 6;
/// A delay within a dependency is shown with so many lines that race with it.
const BESIDE_DELAY: usize = 2;

/// A longer text does not widen its column.
const TEXT_COLUMNS_MAX: usize = 36;
/// The most callers below the line of a delay or of a dropped future.
const CALLERS_MAX: usize = 2;

/// Begins a line of the violation, so that a trace holds it. The values may be secrets, and are not told.
pub(super) const NEEDS_VARIABLES: &str = "  note: a replay may need the same values of these environment variables:";

pub(super) struct Story<'a> {
    names: Rc<Names>,
    pub(super) execution: &'a Execution,
    violation: Vec<String>,
    /// The same for a trace, which holds no values that may have come from a server.
    pub(super) saved_violation: Vec<String>,
    /// The test has a server, so its messages may hold passwords or the server's data.
    may_hold_secrets: bool,
    lines: Vec<Line<'a>>,
    /// The numbers of the locks by their addresses, from 1.
    locks: HashMap<usize, usize>,
}

impl<'a> Story<'a> {
    /// `usual` are the panics that a passing execution has too.
    pub(super) fn of(names: Rc<Names>, execution: &'a Execution, usual: &[u32], may_hold_secrets: bool) -> Self {
        let events = outcome::racing_events(execution);
        let panics = || events.iter().enumerate().filter(|(_, event)| event.kind == Kind::Panic);
        // The panic that makes it a failure. `resume_unwind` passes that of a task on without a word.
        let last = match execution.failure() {
            Some(Failure::UnjoinedPanic) => {
                panics().find(|(_, event)| Some(event.site.caller) == execution.unjoined_panic())
            }
            Some(Failure::Test) if Self::returned(&execution.output).is_none() => {
                panics().rfind(|(_, event)| event.process == MAIN).or_else(|| panics().next_back())
            }
            _ => None,
        };
        let events = &events[..last.map_or(events.len(), |(at, _)| at + 1)];
        let cause = events.iter().find(|event| event.kind == Kind::Panic && !usual.contains(&event.site.caller));
        let (mut lines, mut locks) = (lines::lines(&names, execution, events), HashMap::new());
        requests::weigh(&mut lines, execution.has(Fact::Raced));
        for lock in lines.iter().filter(|line| line.weight > Weight::Hidden).filter_map(|line| line.lock) {
            let next = locks.len() + 1;
            locks.entry(lock).or_insert(next);
        }
        let mut story = Self {
            names,
            execution,
            violation: Vec::new(),
            saved_violation: Vec::new(),
            may_hold_secrets,
            lines,
            locks,
        };
        let last = last.map(|(_, event)| event);
        story.violation = story.violation(last);
        let cause =
            cause.filter(|cause| execution.failure().is_some() && Some(*cause) != last && execution.mismatch.is_none());
        if let Some(cause) = cause {
            story.violation[0].insert_str(0, "then: ");
            story.violation.splice(..0, story.panic_lines(cause));
        }
        story.saved_violation = story.violation_without_values(cause.or(last));
        if let Some(names) = execution.facts.get(&Fact::ReadsVariables).filter(|_| execution.failure().is_some()) {
            story.violation.push(format!("{NEEDS_VARIABLES}{names}"));
            story.saved_violation.push(format!("{NEEDS_VARIABLES}{names}"));
        }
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
        let is_titled = |story: &Self| story.saved_violation.first() == title;
        stories.find(is_titled).unwrap_or_else(|| story(0, uses_server || has_servers))
    }

    /// What this story has in common with those of other tests that fail for the same reason: the lines of its deviations, and that of
    /// its first panic unless that lies in the function of the `test`. There is nothing to compare without any of these.
    pub(super) fn cause(&self, test: &str) -> Option<String> {
        let is_in_test = |line: &Line<'_>| self.names.frame(line.event.site.caller).symbol.contains(test);
        let panic = self.lines.iter().find(|line| line.event.kind == Kind::Panic).filter(|line| !is_in_test(line));
        let deviations = self.lines.iter().filter(|line| line.event.kind == Kind::Deviation);
        let places: Option<Vec<String>> = deviations.chain(panic).map(|line| self.note(line).place).collect();
        Some(places?.join(", ")).filter(|places| !places.is_empty())
    }

    pub(super) fn title(&self) -> String {
        self.violation.first().map_or("it passes", String::as_str).to_owned()
    }

    /// The title, and the place of its panic if it is one.
    pub(super) fn title_with_place(&self) -> String {
        let place = self.violation.iter().find_map(|line| line.strip_prefix("  at "));
        place.map_or_else(|| self.title(), |place| format!("{}, at {place}", self.title()))
    }

    fn count_lines(&self, least: Weight) -> usize {
        self.lines.iter().filter(|line| line.weight >= least).count()
    }

    /// How many lines it takes to show the user's own locks, channels and atomics, and what is beside a delay.
    pub(super) fn essential_lines(&self) -> usize {
        let is_within = |line: &&Line<'_>| line.event.kind == Kind::Deviation && line.within.is_some();
        self.count_lines(Weight::Direct) + BESIDE_DELAY * self.lines.iter().filter(is_within).count()
    }

    /// The `most` lines that say the most. Among equals, those nearest to a deviation or to the end come first.
    fn selected(&self, most: usize) -> Vec<&Line<'a>> {
        let lines: Vec<_> = self.lines.iter().filter(|line| line.weight > Weight::Hidden).collect();
        let is_deviation = |at: &usize| lines[*at].event.kind == Kind::Deviation;
        let deviations: Vec<usize> = (0..lines.len()).rev().filter(is_deviation).take(DELAYS_MAX).collect();
        let distance = |at: usize| deviations.iter().map(|other| other.abs_diff(at)).fold(lines.len() - at, usize::min);
        let weight = |at: usize| match lines[at].weight {
            _ if is_deviation(&at) && !deviations.contains(&at) => Weight::Direct,
            weight => weight,
        };
        let mut indices: Vec<usize> = (0..lines.len()).collect();
        indices.sort_by_cached_key(|at| (Reverse(weight(*at)), distance(*at), Reverse(*at)));
        indices.truncate(most);
        indices.sort_unstable();
        indices.into_iter().map(|at| lines[at]).collect()
    }

    fn note(&self, line: &Line<'_>) -> Note {
        let Line { event, lock, is_resumed, .. } = line;
        let (place, text) = if event.kind == Kind::Panic {
            let (place, message) = self.panic(event);
            (Some(place).filter(|it| !it.is_empty()), format!("panics: {}", message.lines().next().unwrap_or_default()))
        } else {
            let lock =
                lock.and_then(|it| self.locks.get(&it)).filter(|_| self.locks.len() > 1).map(|it| format!("lock {it}"));
            let flags = [is_resumed.then_some("resumed"), line.unlocks.then_some("released")];
            let remarks: Vec<_> = lock.into_iter().chain(flags.into_iter().flatten().map(str::to_owned)).collect();
            (
                place(line),
                if remarks.is_empty() { line.text.clone() } else { format!("{} ({})", line.text, remarks.join(", ")) },
            )
        };
        // Only a panic says for certain whether it is that of a local task.
        let is_of_process = event.kind == Kind::Panic && event.text.is_empty();
        let process = if is_of_process { &event.process } else { &event.task }.clone();
        Note { step: event.step.into(), process, text, place, sent: None }
    }

    pub(super) fn notes(&self, most: usize) -> Vec<Note> {
        self.selected(most).into_iter().map(|line| self.note(line)).collect()
    }

    /// The same for a trace.
    pub(super) fn saved_notes(&self, most: usize) -> Vec<Note> {
        let note = |line: &Line<'_>| match line.event.kind {
            Kind::Panic if self.may_hold_secrets => Note { text: "panics".to_owned(), ..self.note(line) },
            _ => self.note(line),
        };
        self.selected(most).into_iter().map(note).collect()
    }

    /// The violation and the schedule, with at most so many of its lines.
    pub(super) fn report(&self, schedule: &Schedule, most: usize) -> String {
        let (steps, delays) =
            (count(self.execution.totals.steps.into(), "step"), count(schedule.deviations.len() as u64, "delay"));
        let mut rows = self.violation.clone();
        rows.push(format!(
            "\nschedule: {steps} and {delays} of explorer \"{}\" (seed {})",
            schedule.settings.explorer, schedule.seed
        ));
        let selected = self.selected(most);
        let notes: Vec<_> = selected.iter().map(|line| self.note(line)).collect();
        let names = notes.iter().map(|note| note.process.len()).max().unwrap_or(0);
        let texts =
            notes.iter().map(|note| note.text.len()).filter(|width| *width <= TEXT_COLUMNS_MAX).max().unwrap_or(0);
        for (line, Note { step, process, text, place, sent: _ }) in selected.iter().zip(&notes) {
            let mark = if line.races || line.event.kind == Kind::Panic { '>' } else { ' ' };
            let place = place.as_deref().unwrap_or_default();
            let row = match line.event.kind {
                Kind::Deviation if line.frames.is_empty() && line.near.is_some() => {
                    format!("         -- {process} {text}, {place}")
                }
                Kind::Deviation => {
                    format!("         -- {process} {text}{}{place}", if place.is_empty() { "" } else { ", at " })
                }
                Kind::Panic => format!("{mark}{step:6}  {process:names$}  {text}"),
                _ => format!("{mark}{step:6}  {process:names$}  {text:texts$}  {place}"),
            };
            rows.push(row.trim_end().to_owned());
            rows.extend(callers(line));
        }
        let what = if selected.iter().any(|line| line.races && requests::is_request(line)) { "data" } else { "memory" };
        let marks = selected
            .iter()
            .any(|line| line.races)
            .then(|| format!("> marks what touches the same {what} as a delayed task"));
        let left_out = self.count_lines(Weight::Context) - selected.len();
        let left_out = (left_out > 0).then(|| format!("{} left out", count(left_out as u64, "line")));
        let remarks: Vec<_> = marks.into_iter().chain(left_out).collect();
        rows.extend((!remarks.is_empty()).then(|| format!("({})", remarks.join("; "))));
        rows.extend(self.disk_rows());
        rows.join("\n").trim_start().to_owned()
    }
}

/// The user's line, followed by the line in a dependency if that matters.
fn place(line: &Line<'_>) -> Option<String> {
    let own = line.frames.iter().find_map(|frame| frame.line.clone());
    let near = || Some(format!("near {}", line.near.as_ref()?.line.as_ref()?));
    match (own.or_else(near), line.within.as_ref().and_then(|frame| frame.line.clone())) {
        (Some(own), Some(within)) => Some(format!("{own} (in {within})")),
        (own, within) => own.or(within),
    }
}

/// A row with the user's functions that have called the line of a delay or of a dropped future.
fn callers(line: &Line<'_>) -> Option<String> {
    let calls = Names::calls(&line.frames);
    let callers = calls.get(1..calls.len().min(1 + CALLERS_MAX)).filter(|callers| !callers.is_empty())?;
    (line.event.kind == Kind::Deviation || line.drops_future)
        .then(|| format!("            from {}", callers.join(", from ")))
}
