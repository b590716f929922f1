//! Decides whether two failing executions show the same failure.
//!
//! Two failures are the same if they are of one kind, and have one first panic with the same words. Numbers and paths in the
//! message do not count. An `unwrap` reports all errors of a library at one line, so the library's last call on a file counts too.
//! Two hangs are the same if their tasks wait at the same lines, and two generated races if they have the same operations and severity.

use crate::execution::{
    Execution, Failure,
    mismatch::{Severity, operation_of},
};
use delay_sim::wire::{Event, FILES, Kind, MAIN};
use std::collections::BTreeSet;

/// What is equal for all executions with the same failure.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Signature {
    failure: Option<Failure>,
    severity: Option<Severity>,
    words: BTreeSet<String>,
    /// Addresses of code.
    places: BTreeSet<u32>,
}

impl Signature {
    /// `execution` is narrated. The `expected` panics are those of a passing execution.
    pub(crate) fn of(execution: &Execution, expected: &[u32]) -> Self {
        let (events, failure) = (&execution.events, execution.failure());
        let panic = events.iter().position(|it| it.kind == Kind::Panic && !expected.contains(&it.site.caller));
        let (words, places) = match (&execution.mismatch, panic) {
            _ if let Some(damage) = &execution.damage => {
                (BTreeSet::new(), [damage.cause.site, damage.cause.caller].into())
            }
            (Some(race), _) => {
                let racing = race.rows[race.scenario.racing_slots()].iter();
                (racing.map(|row| operation_of(&row.name).to_owned()).collect(), BTreeSet::new())
            }
            (None, Some(at)) => {
                let places = last_file_call(execution, at).iter().copied().chain([events[at].site.caller]);
                (words(execution.panic_text(&events[at]).1.lines().next().unwrap_or_default()), places.collect())
            }
            (None, None) if matches!(failure, Some(Failure::Deadlock | Failure::Endless)) => {
                // The body may be joining any of the tasks that are stuck.
                let waits = events.iter().filter(|it| it.kind == Kind::Waits && it.site.own != 0);
                let (body, others): (Vec<_>, Vec<_>) = waits.partition(|it| it.task == MAIN);
                (BTreeSet::new(), if others.is_empty() { body } else { others }.iter().map(|it| it.site.own).collect())
            }
            (None, None) => {
                let accesses = events.iter().filter(|it| matches!(it.kind, Kind::Fatal | Kind::Conflict));
                (words(&execution.returned_error().unwrap_or_default()), accesses.map(|it| it.site.caller).collect())
            }
        };
        // A task's panic is one failure, whether or not the test joins that task.
        Self { failure: failure.filter(|_| panic.is_none()), severity: execution.severity(), words, places }
    }
}

fn words(message: &str) -> BTreeSet<String> {
    let words = message.split(|it: char| !it.is_alphanumeric() && !"/._-".contains(it));
    let is_stable = |word: &&str| !word.is_empty() && !word.contains(|it: char| it.is_ascii_digit() || it == '/');
    words.filter(is_stable).map(str::to_owned).collect()
}

/// The frames below the user's code of the last call on a file, if the function that panics has made that call through a library.
fn last_file_call(execution: &Execution, panic: usize) -> &[u32] {
    let (earlier, panic) = (&execution.events[..panic], &execution.events[panic]);
    let is_on_file = |it: &&Event| it.task == panic.task && it.kind.is_operation() && it.address == FILES;
    let Some(call) = earlier.iter().rfind(is_on_file).filter(|it| !it.site.is_direct()) else { return &[] };
    let callers = execution.stack(panic).get(1..).unwrap_or_default();
    execution
        .stack(call)
        .strip_suffix(callers)
        .and_then(|inner| inner.strip_suffix(&[call.site.own]))
        .unwrap_or_default()
}

/// The failures that searches pass over.
#[derive(Default, Debug)]
pub(crate) struct KnownFailures {
    pub(crate) signatures: Vec<Signature>,
    /// The failure at which a search has last stopped, before it was minimised.
    pub(crate) latest: Option<Signature>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_paths_do_not_tell_messages_apart() {
        assert_eq!(
            words("row 3 of /tmp/.tmpAbc/db is lost: [1]"),
            words("row 0x1f of /tmp/.tmpXyz/db is lost: [1, 2]")
        );
        assert_ne!(words("row 3 is lost"), words("row 3 is damaged"));
    }
}
