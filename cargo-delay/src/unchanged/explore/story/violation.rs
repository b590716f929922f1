//! Says how an execution has failed. A trace holds these lines.

use super::{Story, lines::call_of, outcome};
use crate::unchanged::{code_map, explore::names::Names};
use delay_driver::execution::{Execution, Failure, Outcome};
use delay_sim::{
    scenario::Status,
    wire::{Event, Fact, Kind},
};

const WAITS_MAX: usize = 12;

impl Story<'_> {
    pub(super) fn panic_lines(&self, panic: &Event) -> Vec<String> {
        let (place, message) = self.panic(panic);
        format!("panic in {}: {message}\n  at {place}", who(panic)).lines().map(str::to_owned).collect()
    }

    /// The calls that have led to a wait, unless its place says as much.
    fn stack(&self, event: &Event) -> Vec<String> {
        let calls = Names::calls(&call_of(&self.names, self.execution, event).own);
        calls.iter().filter(|_| calls.len() > 1).map(|call| format!("      in {call}")).collect()
    }

    pub(super) fn violation(&self, panic: Option<&Event>) -> Vec<String> {
        let Execution { outcome, totals, events, output, calls, mismatch, .. } = self.execution;
        let waits = |title: String| {
            let is_shown =
                |event: &&Event| mismatch.as_ref().is_none_or(|it| !outcome::is_idle(it, calls, &event.process));
            let waiting = events.iter().filter(|event| event.kind == Kind::Waits).filter(is_shown).take(WAITS_MAX);
            let lines = |event @ Event { process, site, text, .. }: &Event| {
                let line =
                    format!("  {process} was last in {} at {}", self.names.operation(*site), self.names.place(*site));
                let held = (!text.is_empty()).then(|| format!("    it is ready to run, but {text}"));
                [line].into_iter().chain(self.stack(event)).chain(held)
            };
            [title].into_iter().chain(waiting.flat_map(lines)).collect()
        };
        match (outcome, panic) {
            (Outcome::Passed | Outcome::SetAside, _) => Vec::new(),
            (Outcome::Unknown(why), _) => vec![why.clone()],
            (Outcome::Failed(Failure::NotSerial), _) => {
                let is_stuck = calls.iter().any(|call| call.status == Status::Pending);
                let waits = if is_stuck { waits("the race does not end:".to_owned()) } else { Vec::new() };
                mismatch.iter().flat_map(|mismatch| outcome::lines(mismatch)).chain(waits).collect()
            }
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
                vec![format!("the test fails: {}", Self::returned(output).as_deref().unwrap_or("see its output"))]
            }
        }
    }

    /// The violation with its first `panic`, but without any message of a test that has a server.
    pub(super) fn violation_without_values(&self, panic: Option<&Event>) -> Vec<String> {
        match panic {
            // Results hold cookies and tokens, and what is masked of them depends on earlier executions.
            _ if let Some(mismatch) = &self.execution.mismatch => vec![outcome::title(mismatch)],
            _ if !self.may_hold_secrets => self.violation.clone(),
            Some(panic) => {
                let function = code_map::short_name(&self.names.frame(panic.site.caller).symbol);
                vec![format!("panic in {}: in {function}", who(panic)), format!("  at {}", self.panic(panic).0)]
            }
            None if self.execution.failure() == Some(Failure::Test) => vec!["the test fails".to_owned()],
            None => self.violation.clone(),
        }
    }

    /// The place and the message, from what std has printed.
    pub(super) fn panic(&self, event: &Event) -> (String, String) {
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

    /// What libtest says of a test that has failed without a panic.
    pub(super) fn returned(output: &[u8]) -> Option<String> {
        let is_reason = |line: &&str| line.starts_with("Error: ") || line.starts_with("note: test did not");
        String::from_utf8_lossy(output).lines().rfind(is_reason).map(str::to_owned)
    }
}

fn who(panic: &Event) -> &str {
    if panic.text.is_empty() { &panic.process } else { &panic.text }
}
