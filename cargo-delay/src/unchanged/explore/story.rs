//! Turns the thousands of operations of an execution into the lines that explain it.

use super::names::Names;
use crate::unchanged::code_map;
use delay_driver::execution::{Execution, Failure, Outcome};
use delay_formats::{coverage::count, trace::notes::Note};
use delay_sim::wire::{Event, Fact, Kind, MAIN, SOCKETS, Schedule};
use std::{cmp::Reverse, collections::BTreeSet, rc::Rc};

/// How many operations of a delayed task, before and after the delay, show what it races for.
const NEAR: u32 = 6;
/// So many of the last lines are always shown, and so many of the last delays.
const LAST_LINES: usize = 8;
const DELAYS_MAX: usize = 6;
const WAITS_MAX: usize = 12;

/// Begins a line of the violation, so that a trace holds it. The values may be secrets, and are not told.
pub(super) const NEEDS_VARIABLES: &str = "  note: a replay may need the same values of these environment variables:";

/// How much a line says about the failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Crate,
    Own,
    Races,
    Decides,
}

pub(super) struct Story<'a> {
    names: Rc<Names>,
    pub(super) execution: &'a Execution,
    pub(super) violation: Vec<String>,
    lines: Vec<(Weight, &'a Event)>,
}

impl<'a> Story<'a> {
    /// `usual` are the panics that a passing execution has too.
    pub(super) fn of(names: Rc<Names>, execution: &'a Execution, usual: &[u32]) -> Self {
        let events = &execution.events[..];
        let panics = || events.iter().enumerate().filter(|(_, event)| event.kind == Kind::Panic);
        // The panic that makes it a failure. `resume_unwind` passes that of a task on without a word.
        let last = match execution.failure() {
            Some(Failure::UnjoinedPanic) => {
                panics().find(|(_, event)| Some(event.site.caller) == execution.unjoined_panic())
            }
            Some(Failure::Test) if returned(&execution.output).is_none() => {
                panics().rfind(|(_, event)| event.process == MAIN).or_else(|| panics().next_back())
            }
            _ => None,
        };
        let events = &events[..last.map_or(events.len(), |(at, _)| at + 1)];
        let cause = events.iter().find(|event| event.kind == Kind::Panic && !usual.contains(&event.site.caller));
        let lines = lines(events);
        let mut story = Self { names, execution, violation: Vec::new(), lines };
        let last = last.map(|(_, event)| event);
        story.violation = story.violation(last);
        if let Some(cause) = cause.filter(|cause| execution.failure().is_some() && Some(*cause) != last) {
            story.violation[0].insert_str(0, "then: ");
            story.violation.splice(..0, story.panic_lines(cause));
        }
        if let Some(names) = execution.facts.get(&Fact::ReadsVariables).filter(|_| execution.failure().is_some()) {
            story.violation.push(format!("{NEEDS_VARIABLES}{names}"));
        }
        story
    }

    /// The story that begins with `title`, if there is one. A trace does not say which panics are usual.
    pub(super) fn titled(names: &Rc<Names>, execution: &'a Execution, title: Option<&String>) -> Self {
        let panics = execution.panics();
        let mut stories = (0..=panics.len()).map(|usual| Self::of(Rc::clone(names), execution, &panics[..usual]));
        stories
            .find(|story| story.violation.first() == title)
            .unwrap_or_else(|| Self::of(Rc::clone(names), execution, &[]))
    }

    fn panic_lines(&self, panic: &Event) -> Vec<String> {
        let (place, message) = self.panic(panic);
        format!("panic in {}: {message}\n  at {place}", who(panic)).lines().map(str::to_owned).collect()
    }

    /// The calls that led to `event`, unless its place says as much.
    fn stack(&self, event: &Event, indent: &str) -> Vec<String> {
        let calls = self.names.stack(&event.stack);
        calls.iter().filter(|_| calls.len() > 1).map(|call| format!("{indent}{call}")).collect()
    }

    pub(super) fn title(&self) -> String {
        self.violation.first().map_or("it passes", String::as_str).to_owned()
    }

    fn violation(&self, panic: Option<&Event>) -> Vec<String> {
        let Execution { outcome, totals, events, output, .. } = self.execution;
        let waits = |title: String| {
            let waiting = events.iter().filter(|event| event.kind == Kind::Waits).take(WAITS_MAX);
            let lines = |event @ Event { process, site, text, .. }: &Event| {
                let line =
                    format!("  {process} was last in {} at {}", self.names.operation(*site), self.names.place(*site));
                let held = (!text.is_empty()).then(|| format!("    it is ready to run, but {text}"));
                [line].into_iter().chain(self.stack(event, "      ")).chain(held)
            };
            [title].into_iter().chain(waiting.flat_map(lines)).collect()
        };
        match (outcome, panic) {
            (Outcome::Passed, _) => Vec::new(),
            (Outcome::Unknown(why), _) => vec![why.clone()],
            (_, Some(panic)) => self.panic_lines(panic),
            (Outcome::Failed(Failure::Signal(_)), _) if let Some(name) = self.execution.facts.get(&Fact::Overflow) => {
                vec![format!("{name} overflows its stack")]
            }
            (Outcome::Failed(Failure::Deadlock), _) => {
                waits("deadlock: all tasks wait, and no timer is set".to_owned())
            }
            (Outcome::Failed(Failure::Endless), _) => waits(format!(
                "the test does not end: it still runs after {} s of virtual time",
                totals.nanoseconds / 1_000_000_000
            )),
            (Outcome::Failed(Failure::Signal(signal)), _) => vec![format!("the test is killed by signal {signal}")],
            (Outcome::Failed(Failure::UnjoinedPanic), _) => vec!["a task panics".to_owned()],
            (Outcome::Failed(Failure::Test), _) => {
                vec![format!("the test fails: {}", returned(output).as_deref().unwrap_or("see its output"))]
            }
        }
    }

    /// The place and the message, from what std has printed.
    fn panic(&self, event: &Event) -> (String, String) {
        let text = String::from_utf8_lossy(self.execution.output.get(event.address..).unwrap_or_default());
        let mut lines = text.split_once("panicked at ").unwrap_or_default().1.lines();
        let place = lines.next().unwrap_or_default().rsplitn(3, ':').last().unwrap_or_default();
        let place =
            if place.starts_with('/') { code_map::short_path(place, &self.names.root) } else { place.to_owned() };
        let goes_on = |line: &&str| {
            !line.is_empty()
                && !line.starts_with("note: run with")
                && !line.ends_with("FAILED")
                && !line.starts_with("thread '")
        };
        (place, lines.take_while(goes_on).take(20).collect::<Vec<_>>().join("\n"))
    }

    /// The indices of the `most` lines that say the most. The last come first; among equals, the
    /// nearest to a deviation or the end.
    fn selected(&self, most: usize) -> Vec<usize> {
        let mut indices: Vec<usize> = (0..self.lines.len()).collect();
        let deviations: Vec<usize> = indices
            .iter()
            .copied()
            .filter(|at| self.lines[*at].1.kind == Kind::Deviation)
            .rev()
            .take(DELAYS_MAX)
            .collect();
        let distance =
            |at: usize| deviations.iter().map(|other| other.abs_diff(at)).fold(self.lines.len() - at, usize::min);
        let weight = |at: usize| match self.lines[at] {
            _ if at + LAST_LINES >= self.lines.len() => Weight::Decides,
            (_, event) if event.kind == Kind::Deviation && !deviations.contains(&at) => Weight::Own,
            (weight, _) => weight,
        };
        indices.sort_by_cached_key(|at| (Reverse(weight(*at)), distance(*at), Reverse(*at)));
        indices.truncate(most);
        indices.sort_unstable();
        indices
    }

    fn note(&self, event: &Event) -> Note {
        let place = || self.names.place(event.site);
        let (place, text) = match event.kind {
            Kind::Panic => {
                let (place, message) = self.panic(event);
                (place, format!("panics: {}", message.lines().next().unwrap_or_default()))
            }
            Kind::Read | Kind::Count | Kind::Write => (place(), self.names.operation(event.site)),
            _ => (place(), event.text.clone()),
        };
        Note {
            step: event.step.into(),
            process: if event.kind == Kind::Panic { who(event) } else { &event.process }.to_owned(),
            text,
            place: Some(place).filter(|it| !it.is_empty()),
            sent: None,
        }
    }

    pub(super) fn notes(&self, most: usize) -> Vec<Note> {
        self.selected(most).into_iter().map(|at| self.note(self.lines[at].1)).collect()
    }

    pub(super) fn report(&self, schedule: &Schedule, most: usize) -> String {
        let (steps, delays) =
            (count(self.execution.totals.steps.into(), "step"), count(schedule.deviations.len() as u64, "delay"));
        let mut lines = self.violation.clone();
        lines.push(format!(
            "\nschedule: {steps} and {delays} of explorer \"{}\" (seed {})",
            schedule.settings.explorer, schedule.seed
        ));
        let selected = self.selected(most);
        let notes: Vec<_> = selected.iter().map(|at| self.note(self.lines[*at].1)).collect();
        let names = notes.iter().map(|note| note.process.len()).max().unwrap_or(0);
        let texts = notes.iter().map(|note| note.text.len()).filter(|width| *width <= 28).max().unwrap_or(0);
        for (at, Note { step, process, text, place, sent: _ }) in selected.into_iter().zip(&notes) {
            let (weight, event) = self.lines[at];
            let (mark, place) = (if weight >= Weight::Races { '>' } else { ' ' }, place.as_deref().unwrap_or_default());
            let line = match event.kind {
                Kind::Deviation => {
                    format!("         -- {process} {text}{}{place}", if place.is_empty() { "" } else { ", at " })
                }
                Kind::Panic => format!("{mark}{step:6}  {process:names$}  {text}"),
                _ => format!("{mark}{step:6}  {process:names$}  {text:texts$}  {place}"),
            };
            lines.push(line.trim_end().to_owned());
            lines.extend(self.stack(event, "              "));
        }
        if self.lines.iter().any(|(weight, _)| *weight == Weight::Races) {
            lines.push("(> marks what touches the same memory as a delayed task)".to_owned());
        }
        if self.lines.len() > most {
            lines.push(format!("({} left out)", count((self.lines.len() - most) as u64, "line")));
        }
        lines.join("\n").trim_start().to_owned()
    }
}

fn who(panic: &Event) -> &str {
    if panic.text.is_empty() { &panic.process } else { &panic.text }
}

/// What libtest says of a test that has failed without a panic.
fn returned(output: &[u8]) -> Option<String> {
    let is_reason = |line: &&str| line.starts_with("Error: ") || line.starts_with("note: test did not");
    String::from_utf8_lossy(output).lines().rfind(is_reason).map(str::to_owned)
}

/// One line for each call in the user's code, each race, and each turn of a task that runs only other crates.
fn lines(events: &[Event]) -> Vec<(Weight, &Event)> {
    let delays: Vec<&Event> = events.iter().filter(|event| event.kind == Kind::Deviation).collect();
    let is_near = |event: &&Event| {
        delays.iter().any(|delay| {
            delay.process == event.process
                && delay.nth.abs_diff(event.nth) <= NEAR
                && (delay.site.own == 0 || event.site.own != 0)
        })
    };
    let contested: BTreeSet<usize> =
        events.iter().filter(is_near).map(|event| event.address).filter(|address| *address > SOCKETS).collect();
    let mut lines: Vec<(Weight, &Event)> = Vec::new();
    for event in events {
        let weight = match event.kind {
            Kind::Resume | Kind::End | Kind::Choice | Kind::Waits | Kind::Print => continue,
            Kind::Deviation | Kind::Panic => Weight::Decides,
            _ if contested.contains(&event.address) => Weight::Races,
            Kind::Count => continue,
            Kind::Read if event.address == 0 => continue,
            _ if event.site.own != 0 => Weight::Own,
            _ => Weight::Crate,
        };
        let continues = |(before, last): &&mut (Weight, &Event)| {
            let is_same_call = last.site.caller == event.site.caller || weight.min(*before) < Weight::Races;
            let is_own_line =
                weight.max(*before) == Weight::Decides || (last.kind, event.kind) == (Kind::Note, Kind::Note);
            last.process == event.process && last.site.own == event.site.own && is_same_call && !is_own_line
        };
        match lines.last_mut().filter(continues) {
            Some(last) if last.1.kind != Kind::Note && (weight > last.0 || event.kind == Kind::Note) => {
                *last = (weight, event);
            }
            Some(_) => {}
            None => lines.push((weight, event)),
        }
    }
    lines
}
