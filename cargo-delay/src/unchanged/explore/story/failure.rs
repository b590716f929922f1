//! Finds out how an execution has failed, and with which details.

use super::{
    NEEDS_VARIABLES, Story, damage, outcome,
    page::Part,
    violation::{Explained, PANIC_IN, Violation, lines, without_duration},
};
use crate::unchanged::explore::secrets::SECRETS;
use delay_binaries::code_map;
use delay_driver::execution::{Execution, Failure, Outcome};
use delay_sim::wire::{Event, Fact, Kind};

const SIGABRT: i32 = 6;

/// The message with which Rust aborts after a panic during unwinding.
const DOUBLE_PANIC: &str = "panic in a destructor during cleanup";

impl Story<'_> {
    pub(super) fn explain_panic(&self, panic: &Event) -> Explained {
        let (place, message) = self.panic(panic);
        let mut lines = message.lines().enumerate().map(|(rank, line)| Part { text: line.to_owned(), rank });
        let message = lines.next().map_or_default(|first| first.text);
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
            (Failure::Damage, _) => return self.explain_damage(),
            (_, Some(panic)) => return Some(self.explain_panic(panic)),
            (Failure::DataRace, _) => return Some(self.data_race()),
            (Failure::FreedMemory | Failure::Signal(_) | Failure::NodeExit, _)
                if let Some(fatal) = self.fatal_operation() =>
            {
                return Some(fatal);
            }
            (Failure::FreedMemory, _) => Violation::FreedMemory,
            (Failure::NodeExit, _) => Violation::Described("a node exits with an error".to_owned()),
            (Failure::Signal(_), _) if let Some(task) = facts.value(Fact::Overflow) => Violation::Overflow { task },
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
            _ if let Some(title) = damage::saved_title(self.execution) => (Violation::Described(title), Vec::new()),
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
        let names = self.execution.value(Fact::ReadsVariables).filter(|_| self.execution.failure().is_some())?;
        Some(format!("{NEEDS_VARIABLES} {}", names.join(" ")))
    }

    /// Whether a trace with this `title` has the same failure, once both titles are `normalised`. A task on one thread is numbered by
    /// its first poll, which edits shift, and releases up to 0.3 did not name such a task. So its name does not count.
    pub(crate) fn has_title(&self, title: Option<&String>, normalised: impl Fn(&str) -> String) -> bool {
        let is_local = self.first_panic.is_some_and(|panic| panic.task != panic.process);
        let essence = |title: &String| {
            let message = title.strip_prefix(PANIC_IN).and_then(|rest| rest.split_once(": ")).filter(|_| is_local);
            normalised(message.map_or(without_duration(title), |(_, message)| message))
        };
        let title = title.map(|title| SECRETS.hidden_like(self.execution, title));
        self.without_values().first().map(|(violation, _)| essence(&violation.saved())) == title.as_ref().map(essence)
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
