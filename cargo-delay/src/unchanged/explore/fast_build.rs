//! Runs incidents in the fast build of a test (`build/fast.rs`), and checks its failures in the ordinary build.
//!
//! The fast build cannot say where a panic is in the ordinary binary. So the first incident with each distinct [`Ending`] runs in
//! both builds, and later incidents with that ending get the panics that the ordinary build has reported.
//!
//! A program that depends on addresses, for example through the seeds of a hash map, can behave differently in the two builds. The
//! incidents of the fast build are still real executions of that program, but a failure needs the ordinary build for its report.

use super::connection::Process;
use crate::unchanged::build::fast;
use delay_driver::execution::Execution;
use delay_sim::wire::Fact;
use std::{
    collections::HashMap,
    path::{Path, PathBuf},
};

/// The facts that hold the code addresses of panics.
const PANICS: [Fact; 2] = [Fact::Panic, Fact::UnjoinedPanic];

/// The texts of the facts in [`PANICS`].
type Panics = [Option<String>; PANICS.len()];

/// How an execution has ended. The default value is a pass without any panic.
#[derive(PartialEq, Eq, Hash, Default)]
struct Ending {
    status: i32,
    is_deadlocked: bool,
    is_cut: bool,
    panics: Panics,
}

impl Ending {
    fn of(execution: &Execution) -> Self {
        Self {
            status: execution.status,
            is_deadlocked: execution.has(Fact::Deadlock),
            is_cut: execution.has(Fact::Cut),
            panics: PANICS.map(|fact| execution.facts.get(&fact).cloned()),
        }
    }

    /// What must be equal in the ordinary and the fast build: the exit status, and whether the execution deadlocked, reached the
    /// limit on steps, or had a panic in a task that was never joined.
    fn kind(&self) -> (i32, bool, bool, bool) {
        let [_, unjoined_panic] = &self.panics;
        (self.status, self.is_deadlocked, self.is_cut, unjoined_panic.is_some())
    }
}

/// The result of running one incident in both builds.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Comparison {
    Same,
    /// The executions differ, but no failure of the fast build is missing from the ordinary one.
    OtherTurns,
    /// The fast build has failed, and the ordinary build has not failed in the same way.
    FailureDoesNotRepeat,
}

/// A hash of the order and times of all turns, and the final virtual time. The step counts of the two builds differ slightly.
fn turns(execution: &Execution) -> (u64, u64) {
    (execution.totals.digest, execution.totals.nanoseconds)
}

/// For each ending that the ordinary build has confirmed, the panics of that build.
#[derive(Default)]
pub(super) struct Endings(HashMap<Ending, Panics>);

impl Endings {
    /// Gives an execution of the fast build the panics of the ordinary build. Returns false if those are not known yet.
    pub(super) fn translate(&self, execution: &mut Execution) -> bool {
        let ending = Ending::of(execution);
        // An execution that has exceeded a limit has no verdict in either build.
        if ending == Ending::default() || execution.has(Fact::TimedOut) || execution.has(Fact::OutOfMemory) {
            return true;
        }
        let Some(panics) = self.0.get(&ending) else { return false };
        execution.facts.extend(PANICS.into_iter().zip(panics).filter_map(|(fact, text)| Some((fact, text.clone()?))));
        true
    }

    /// Compares two executions of one incident. If they are the same, remembers their ending.
    pub(super) fn compare(&mut self, fast: &Execution, ordinary: &Execution) -> Comparison {
        let (ending, confirmed) = (Ending::of(fast), Ending::of(ordinary));
        if ending.kind() != confirmed.kind() && ending.kind() != Ending::default().kind() {
            Comparison::FailureDoesNotRepeat
        } else if ending.kind() != confirmed.kind() || turns(fast) != turns(ordinary) {
            Comparison::OtherTurns
        } else {
            self.0.insert(ending, confirmed.panics);
            Comparison::Same
        }
    }
}

/// The fast build of a test.
pub(super) struct FastBuild {
    pub(super) binary: PathBuf,
    /// Started for the first incident.
    pub(super) process: Option<Process>,
    pub(super) endings: Endings,
}

impl FastBuild {
    /// `None` unless the `ordinary` binary has a fast build that is up to date.
    pub(super) fn find(ordinary: &Path) -> Option<Self> {
        fast::find(ordinary).map(|binary| Self { binary, process: None, endings: Endings::default() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::Totals;

    fn execution(status: i32, digest: u64, panic: Option<&str>) -> Execution {
        let facts = panic.map(|panic| (Fact::Panic, panic.to_owned())).into_iter().collect();
        Execution { status, facts, totals: Totals { digest, ..Totals::default() }, ..Execution::default() }
    }

    #[test]
    fn a_panic_gets_its_ordinary_address_once_both_builds_have_had_it() {
        let (mut endings, fast) = (Endings::default(), |panic| execution(1, 5, Some(panic)));
        assert!(endings.translate(&mut execution(0, 5, None)) && !endings.translate(&mut fast("7")));
        assert_eq!(endings.compare(&fast("7"), &execution(1, 5, Some("70"))), Comparison::Same);
        let mut later = fast("7");
        assert!(endings.translate(&mut later) && !endings.translate(&mut fast("8")));
        assert_eq!(later.panics(), [70]);
    }

    #[test]
    fn only_a_failure_that_the_ordinary_build_lacks_does_not_repeat() {
        let compare = |fast, ordinary| Endings::default().compare(&fast, &ordinary);
        assert_eq!(compare(execution(1, 5, Some("7")), execution(0, 5, None)), Comparison::FailureDoesNotRepeat);
        assert_eq!(compare(execution(1, 5, Some("7")), execution(1, 6, Some("70"))), Comparison::OtherTurns);
        assert_eq!(compare(execution(0, 5, Some("7")), execution(1, 5, Some("70"))), Comparison::OtherTurns);
    }
}
