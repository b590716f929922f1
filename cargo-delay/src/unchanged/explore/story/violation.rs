//! The words for the ways in which an execution can fail, in a report and in a trace.

use super::page::Part;
use delay_formats::wording::shown;

/// Begins the title of a panic. The name of its task follows.
pub(super) const PANIC_IN: &str = "panic in ";

const ENDLESS: &str = "the test does not end";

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
            Self::Endless { seconds } => format!("{ENDLESS}: it still runs after {seconds} s of virtual time"),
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

/// Removes the virtual time from the saved `title` of a hang. That time depends on how many steps the libraries take, so an update of
/// tokio changes it although the failure is the same.
pub(super) fn without_duration(title: &str) -> &str {
    if title.starts_with(ENDLESS) { ENDLESS } else { title }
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

#[cfg(test)]
mod tests {
    use super::{Violation::*, *};

    #[test]
    fn a_hang_is_the_same_failure_after_any_time() {
        let are_same =
            |one: Violation, other: Violation| without_duration(&one.saved()) == without_duration(&other.saved());
        let panic = |message: &str| Panic { task: "main".to_owned(), message: message.to_owned() };
        assert!(are_same(Endless { seconds: 1789 }, Endless { seconds: 1828 }));
        assert!(!are_same(Endless { seconds: 1789 }, Deadlock));
        assert!(!are_same(panic("the test does not end: 1"), panic("the test does not end: 2")));
    }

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
