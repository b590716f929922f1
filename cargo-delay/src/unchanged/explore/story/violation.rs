//! Says how an execution has failed, in a report and in a trace.

use super::{NEEDS_VARIABLES, Story, outcome, page::Part};
use delay_binaries::code_map;
use delay_driver::execution::{Execution, Failure, Outcome};
use delay_formats::wording::shown;
use delay_sim::wire::{Event, Fact, Kind};

/// Begins the title of a panic. The name of its task follows.
const PANIC_IN: &str = "panic in ";

const SIGABRT: i32 = 6;

/// The message with which Rust aborts after a panic during unwinding.
const DOUBLE_PANIC: &str = "panic in a destructor during cleanup";

/// How an execution has failed. A report and a trace each begin with one line about this value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Violation {
    /// The message is only the first line of the panic's message.
    Panic {
        task: String,
        message: String,
    },
    DataRace {
        functions: String,
    },
    Overflow {
        task: String,
    },
    FreedMemory,
    Deadlock,
    Endless {
        seconds: u64,
    },
    Signal(i32),
    UnjoinedPanic,
    /// The test has returned this error, or has failed with values that must stay secret.
    Error(Option<String>),
    /// The words come from the simulator or from the comparison of a race.
    Described(String),
}

impl Violation {
    /// The line in a trace. Pins are matched by this form, so it must never change.
    pub(super) fn saved(&self) -> String {
        match self {
            Self::Panic { task, message } => format!("{PANIC_IN}{task}: {message}"),
            Self::DataRace { functions } => format!("data race in {functions}"),
            Self::Overflow { task } => format!("{task} overflows its stack"),
            Self::FreedMemory => "the test uses freed memory".to_owned(),
            Self::Deadlock => "deadlock: all tasks wait, and no timer is set".to_owned(),
            Self::Endless { seconds } => {
                format!("the test does not end: it still runs after {seconds} s of virtual time")
            }
            Self::Signal(signal) => format!("the test is killed by signal {signal}"),
            Self::UnjoinedPanic => "a task panics".to_owned(),
            Self::Error(error) => error.iter().fold("the test fails".to_owned(), |title, error| title + ": " + error),
            Self::Described(text) => text.clone(),
        }
    }

    /// The line in a report. To reword a violation, match on it here.
    pub(super) fn sentence(&self) -> String {
        shown(self.saved())
    }
}

/// A violation, and the lines that follow its own.
pub(super) type Explained = (Violation, Vec<Part>);

/// The lines of several `violations` that have followed each other, each in this `form`.
pub(super) fn lines(violations: &[Explained], form: fn(&Violation) -> String) -> Vec<Part> {
    let lines = violations.iter().enumerate().flat_map(|(index, (violation, details))| {
        let first = format!("{}{}", if index == 0 { "" } else { "then: " }, form(violation));
        [first.into()].into_iter().chain(details.iter().cloned())
    });
    lines.collect()
}

impl Story<'_> {
    pub(super) fn explain_panic(&self, panic: &Event) -> Explained {
        let (place, message) = self.panic(panic);
        let mut lines = message.lines().enumerate().map(|(rank, line)| Part { text: line.to_owned(), rank });
        let message = lines.next().map(|first| first.text).unwrap_or_default();
        (
            Violation::Panic { task: who(panic).to_owned(), message },
            lines.chain([format!("  at {place}").into()]).collect(),
        )
    }

    /// The failure of the execution, which is this `panic` if there is one.
    pub(super) fn explain_failure(&self, panic: Option<&Event>) -> Option<Explained> {
        let Execution { outcome, totals, mismatch, facts, .. } = self.execution;
        let failure = match outcome {
            Outcome::Passed | Outcome::SetAside | Outcome::Accepted => return None,
            Outcome::Unknown(why) => return Some((Violation::Described(why.clone()), Vec::new())),
            Outcome::Failed(failure) => *failure,
        };
        let violation = match (failure, panic) {
            (Failure::NotSerial, _) => {
                let mut lines = outcome::lines(mismatch.as_ref()?).into_iter();
                return Some((Violation::Described(lines.next()?), lines.map(Part::from).collect()));
            }
            (_, Some(panic)) => return Some(self.explain_panic(panic)),
            (Failure::DataRace, _) => return Some(self.data_race()),
            (Failure::FreedMemory | Failure::Signal(_), _) if let Some(fatal) = self.fatal_operation() => {
                return Some(fatal);
            }
            (Failure::FreedMemory, _) => Violation::FreedMemory,
            (Failure::Signal(_), _) if let Some(task) = facts.get(&Fact::Overflow) => {
                Violation::Overflow { task: task.clone() }
            }
            (Failure::Signal(signal), _) => Violation::Signal(signal),
            (Failure::Deadlock, _) => Violation::Deadlock,
            (Failure::Endless, _) => Violation::Endless { seconds: totals.nanoseconds / 1_000_000_000 },
            (Failure::UnjoinedPanic, _) => Violation::UnjoinedPanic,
            (Failure::Test, _) => {
                Violation::Error(self.execution.returned_error().or(Some("see its output".to_owned())))
            }
        };
        Some((violation, Vec::new()))
    }

    /// Tells the panics that have led to an abort, apart from the `usual` ones. They may have come after the racing calls.
    pub(super) fn explain_abort(&mut self, usual: &[u32]) {
        let mut panics: Vec<&Event> = self.execution.events.iter().filter(|it| it.kind == Kind::Panic).collect();
        if self.execution.failure() != Some(Failure::Signal(SIGABRT)) {
            return;
        }
        let is_double = panics.pop_if(|last| self.panic(last).1.starts_with(DOUBLE_PANIC)).is_some();
        panics.retain(|panic| is_double || !usual.contains(&panic.site.caller));
        let last =
            Violation::Described("the test aborts, because a destructor has panicked during another panic".to_owned());
        let last = if is_double { Some((last, Vec::new())) } else { self.explain_failure(None) };
        let panics = panics[panics.len().saturating_sub(3)..].iter().map(|it| self.explain_panic(it));
        self.explanation = lines(&panics.chain(last).collect::<Vec<_>>(), Violation::sentence);
    }

    /// What a trace may hold of the violations: the first panic, but no message of a test that has a server.
    pub(super) fn without_values(&self) -> Vec<Explained> {
        vec![match self.first_panic {
            // Results hold cookies and tokens, and what is masked of them depends on earlier executions.
            _ if let Some(mismatch) = &self.execution.mismatch => {
                (Violation::Described(outcome::title(mismatch)), Vec::new())
            }
            _ if !self.may_hold_secrets => return self.violations.clone(),
            Some(panic) => {
                let message = format!("in {}", code_map::short_name(&self.names.frame(panic.site.caller).symbol));
                let place = format!("  at {}", self.panic(panic).0);
                (Violation::Panic { task: who(panic).to_owned(), message }, vec![place.into()])
            }
            None if self.execution.failure() == Some(Failure::Test) => (Violation::Error(None), Vec::new()),
            None => return self.violations.clone(),
        }]
    }

    /// The lines of the violations in a trace.
    pub(in super::super) fn saved_violation(&self) -> Vec<String> {
        let lines = lines(&self.without_values(), Violation::saved).into_iter().map(|part| part.text);
        lines.chain(self.variables_note()).collect()
    }

    /// The names of the environment variables that a failing execution has read.
    pub(super) fn variables_note(&self) -> Option<String> {
        let names = self.execution.facts.get(&Fact::ReadsVariables).filter(|_| self.execution.failure().is_some())?;
        Some(format!("{NEEDS_VARIABLES}{names}"))
    }

    /// Whether a trace with this `title` has the same failure, once both titles are `normalised`. A task on one thread is numbered by
    /// its first poll, which edits shift, and releases up to 0.3 did not name such a task. So its name does not count.
    pub(crate) fn has_title(&self, title: Option<&String>, normalised: impl Fn(&str) -> String) -> bool {
        let is_local = self.first_panic.is_some_and(|panic| panic.task != panic.process);
        let essence = |title: &String| {
            let message = title.strip_prefix(PANIC_IN).and_then(|rest| rest.split_once(": ")).filter(|_| is_local);
            normalised(message.map_or(title, |(_, message)| message))
        };
        self.without_values().first().map(|(violation, _)| essence(&violation.saved())) == title.map(essence)
    }

    /// The place and the message.
    pub(super) fn panic(&self, event: &Event) -> (String, String) {
        let (place, message) = self.execution.panic_text(event);
        (if place.starts_with('/') { code_map::short_path(&place, &self.names.root) } else { place }, message)
    }
}

/// The text of a panic says "a task" if tokio has caught it. That is needed where the stack does not tell which task it is.
fn who(panic: &Event) -> &str {
    if panic.task == panic.process && !panic.text.is_empty() { &panic.text } else { &panic.task }
}

#[cfg(test)]
mod tests {
    use super::{Violation::*, *};

    /// Released versions have saved these lines in pins.
    #[test]
    fn the_saved_forms_do_not_change() {
        let [task, text] = ["main", "x"].map(|word| move || word.to_owned());
        let violations = [
            (Panic { task: task(), message: text() }, "panic in main: x"),
            (DataRace { functions: text() }, "data race in x"),
            (Overflow { task: task() }, "main overflows its stack"),
            (FreedMemory, "the test uses freed memory"),
            (Deadlock, "deadlock: all tasks wait, and no timer is set"),
            (Endless { seconds: 3 }, "the test does not end: it still runs after 3 s of virtual time"),
            (Signal(6), "the test is killed by signal 6"),
            (UnjoinedPanic, "a task panics"),
            (Error(None), "the test fails"),
            (Error(Some(text())), "the test fails: x"),
        ];
        for (violation, saved) in violations {
            assert_eq!(Violation::saved(&violation), saved);
        }
    }
}
