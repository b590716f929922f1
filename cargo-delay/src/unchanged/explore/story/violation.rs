//! Says how an execution has failed. A trace holds these lines.

use super::{Story, outcome, page::Part};
use delay_binaries::code_map;
use delay_driver::execution::{Execution, Failure, Outcome};
use delay_sim::wire::{Event, Fact, Kind};

/// Begins the title of a panic. The name of its task follows.
const PANIC_IN: &str = "panic in ";

const SIGABRT: i32 = 6;

/// The message with which Rust aborts after a panic during unwinding.
const DOUBLE_PANIC: &str = "panic in a destructor during cleanup";

impl Story<'_> {
    pub(super) fn panic_lines(&self, panic: &Event) -> Vec<Part> {
        let (place, message) = self.panic(panic);
        let message = format!("{PANIC_IN}{}: {message}", who(panic));
        let lines = message.lines().enumerate().map(|(rank, line)| Part { text: line.to_owned(), rank });
        lines.chain([format!("  at {place}").into()]).collect()
    }

    pub(super) fn violation(&self, panic: Option<&Event>) -> Vec<Part> {
        let Execution { outcome, totals, mismatch, .. } = self.execution;
        vec![
            match (outcome, panic) {
                (Outcome::Passed | Outcome::SetAside | Outcome::Accepted, _) => return Vec::new(),
                (Outcome::Unknown(why), _) => why.clone(),
                (Outcome::Failed(Failure::NotSerial), _) => {
                    return mismatch.iter().flat_map(|it| outcome::lines(it)).map(Part::from).collect();
                }
                (_, Some(panic)) => return self.panic_lines(panic),
                (Outcome::Failed(Failure::DataRace), _) => return self.data_race(),
                (Outcome::Failed(Failure::FreedMemory | Failure::Signal(_)), _)
                    if let Some(lines) = self.fatal_operation() =>
                {
                    return lines;
                }
                (Outcome::Failed(Failure::FreedMemory), _) => "the test uses freed memory".to_owned(),
                (Outcome::Failed(Failure::Signal(_)), _)
                    if let Some(name) = self.execution.facts.get(&Fact::Overflow) =>
                {
                    format!("{name} overflows its stack")
                }
                (Outcome::Failed(Failure::Deadlock), _) => "deadlock: all tasks wait, and no timer is set".to_owned(),
                (Outcome::Failed(Failure::Endless), _) => format!(
                    "the test does not end: it still runs after {} s of virtual time",
                    totals.nanoseconds / 1_000_000_000
                ),
                (Outcome::Failed(Failure::Signal(signal)), _) => format!("the test is killed by signal {signal}"),
                (Outcome::Failed(Failure::UnjoinedPanic), _) => "a task panics".to_owned(),
                (Outcome::Failed(Failure::Test), _) => {
                    format!(
                        "the test fails: {}",
                        self.execution.returned_error().as_deref().unwrap_or("see its output")
                    )
                }
            }
            .into(),
        ]
    }

    /// Tells the panics that have led to an abort, apart from the `usual` ones. They may have come after the racing calls.
    pub(super) fn explain_abort(&mut self, usual: &[u32]) {
        let mut panics: Vec<&Event> = self.execution.events.iter().filter(|it| it.kind == Kind::Panic).collect();
        if self.execution.failure() != Some(Failure::Signal(SIGABRT)) {
            return;
        }
        let is_double = panics.pop_if(|last| self.panic(last).1.starts_with(DOUBLE_PANIC)).is_some();
        panics.retain(|panic| is_double || !usual.contains(&panic.site.caller));
        let mut parts: Vec<_> =
            panics[panics.len().saturating_sub(3)..].iter().map(|it| self.panic_lines(it)).collect();
        parts.push(if is_double {
            vec!["the test aborts, because a destructor has panicked during another panic".to_owned().into()]
        } else {
            self.violation(None)
        });
        parts[1..].iter_mut().for_each(|lines| lines[0].text.insert_str(0, "then: "));
        self.violation = parts.into_iter().flatten().collect();
    }

    /// The violation with its first panic, but without any message of a test that has a server.
    pub(super) fn violation_without_values(&self) -> Vec<String> {
        let whole = || self.violation.iter().map(|part| part.text.clone()).collect();
        match self.first_panic {
            // Results hold cookies and tokens, and what is masked of them depends on earlier executions.
            _ if let Some(mismatch) = &self.execution.mismatch => vec![outcome::title(mismatch)],
            _ if !self.may_hold_secrets => whole(),
            Some(panic) => {
                let function = code_map::short_name(&self.names.frame(panic.site.caller).symbol);
                vec![format!("{PANIC_IN}{}: in {function}", who(panic)), format!("  at {}", self.panic(panic).0)]
            }
            None if self.execution.failure() == Some(Failure::Test) => vec!["the test fails".to_owned()],
            None => whole(),
        }
    }

    /// Whether a trace with this `title` has the same failure, once both titles are `normalised`. A task on one thread is numbered by
    /// its first poll, which edits shift, and releases up to 0.3 did not name such a task. So its name does not count.
    pub(crate) fn has_title(&self, title: Option<&String>, normalised: impl Fn(&str) -> String) -> bool {
        let is_local = self.first_panic.is_some_and(|panic| panic.task != panic.process);
        let essence = |title: &String| {
            let message = title.strip_prefix(PANIC_IN).and_then(|rest| rest.split_once(": ")).filter(|_| is_local);
            normalised(message.map_or(title, |(_, message)| message))
        };
        self.saved_violation.first().map(essence) == title.map(essence)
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
