//! The tests of a plan that run in a later round, such as after a rebuild. Reports see all rounds as one run.

use super::{Plan, RunEvent};
use crate::exit::error::Error;
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

/// The tests that are left to run, by their indices in the plan.
#[derive(Debug)]
pub(crate) struct Rest {
    pub(crate) indices: Vec<usize>,
    /// The tests whose start has been reported in an earlier round.
    pub(crate) postponed: BTreeSet<usize>,
}

impl Rest {
    pub(crate) fn all(plan: &Plan<'_>) -> Self {
        Self { indices: (0..plan.tests.len()).collect(), postponed: BTreeSet::new() }
    }

    pub(crate) fn postponed(indices: Vec<usize>) -> Self {
        Self { postponed: indices.iter().copied().collect(), indices }
    }

    /// Turns an event of a run of these tests into an event of the whole plan.
    pub(crate) fn translate(&self, event: RunEvent) -> RunEvent {
        match event {
            RunEvent::Started(at) if !self.postponed.contains(&self.indices[at]) => RunEvent::Started(self.indices[at]),
            RunEvent::Progress(at, progress) => RunEvent::Progress(self.indices[at], progress),
            RunEvent::Postponed(at) => RunEvent::Postponed(self.indices[at]),
            RunEvent::Ended(at, run) => RunEvent::Ended(self.indices[at], run),
            RunEvent::Started(_) => RunEvent::Quiet,
            RunEvent::Rebuilding | RunEvent::Rebuilt(_) | RunEvent::Quiet => event,
        }
    }
}

/// Runs `build` between two rounds, and reports its start and end. Returns its result and how long it took.
pub(crate) fn rebuilding<T>(
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
    build: impl FnOnce() -> Result<T, Error>,
) -> Result<(T, Duration), Error> {
    tell(RunEvent::Rebuilding)?;
    let (started, built) = (Instant::now(), build());
    let time = started.elapsed();
    tell(RunEvent::Rebuilt(time))?;
    Ok((built?, time))
}
