//! Runs each test in a child process, and passes on the events that the child reports. Start with [`Plan`] in this file.
//! `pool.rs` hands the tests of a plan to workers, and `child.rs` supervises the process of one test.

mod backstop;
pub(crate) mod child;
pub(crate) mod family;
pub(crate) mod idle_cores;
pub(crate) mod interrupt;
pub(crate) mod outcome;
mod output;
mod pairs;
pub(crate) mod pool;
pub(crate) mod provisional;
mod restarts;
pub(crate) mod rounds;
pub(crate) mod strict;
mod watchdog;

use crate::{
    run::{
        interrupt::Interrupt,
        outcome::{Position, TestRun},
    },
    suite::discover::Test,
};
use delay_formats::protocol::{Command as Request, Failing, Overrides};
use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

/// The tests of a run, and how to run them.
#[derive(Debug)]
pub(crate) struct Plan<'a> {
    /// The tests start in this order.
    pub(crate) tests: &'a [Test],
    /// What each test is asked to do.
    pub(crate) request: Request,
    /// The settings that replace each test's own.
    pub(crate) overrides: Overrides,
    /// How many tests run at the same time. This is at least 1.
    pub(crate) threads: usize,
    /// How many cores the run may use. Tests can borrow those that have no test of their own.
    pub(crate) cores: usize,
    /// Whether a failure ends the run.
    pub(crate) on_failure: OnFailure,
    /// The user's requests to stop, which are followed while tests run.
    pub(crate) interrupt: &'a Interrupt,
    /// Set if the tests are of a provisional build. A test that runs out of time without a finding is then postponed.
    pub(crate) provisional: Option<&'a Provisional>,
}

/// How long a test of the provisional build runs once the run has to wait for the optimised build anyway.
const BRIEF_TURN: Duration = Duration::from_secs(3);

/// The progress of the optimised build, as the tests of the provisional build need to know it.
#[derive(Debug, Default)]
pub(crate) struct Provisional {
    /// The optimised build has started, so further tests leave it half of their cores.
    is_building: AtomicBool,
    /// A test was postponed, so the run will wait for the optimised build.
    must_wait: AtomicBool,
    /// The optimised build has ended. No further test starts, and the running tests are postponed unless they have a finding.
    is_superseded: AtomicBool,
}

impl Provisional {
    fn is_superseded(&self) -> bool {
        self.is_superseded.load(Ordering::Relaxed)
    }

    /// Whether a test that has run for this long without a finding is postponed now.
    fn postpones(&self, elapsed: Duration) -> bool {
        self.is_superseded() || self.must_wait.load(Ordering::Relaxed) && elapsed >= BRIEF_TURN
    }
}

impl Plan<'_> {
    /// The same plan for other tests.
    pub(crate) fn with<'a>(&'a self, tests: &'a [Test]) -> Plan<'a> {
        Plan { tests, request: self.request.clone(), overrides: self.overrides.clone(), ..*self }
    }
}

/// What a failing test does to the rest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnFailure {
    /// No further test is started.
    Stop,
    /// The other tests run as usual.
    GoOn,
}

/// What happens in a run. Tests are named by their place in the plan.
#[derive(Debug)]
pub(crate) enum RunEvent {
    /// A test starts.
    Started(usize),
    /// A test has made progress.
    Progress(usize, Position),
    /// A test has found a failure, and is minimising it.
    Failing(usize, Failing),
    /// A test has had a first look, and goes on later.
    Postponed(usize),
    /// A test has passed alone, and may still have to run beside other tests.
    Held(usize),
    /// A test has ended.
    Ended(usize, Box<TestRun>),
    /// The optimised build of the delay tests starts in the background.
    Optimising,
    /// The tests are being built again, and cargo writes to the terminal.
    Rebuilding,
    /// That build has ended, after this time.
    Rebuilt(Duration),
    /// Nothing has happened for a while.
    Quiet,
}

impl RunEvent {
    /// Replaces the test's place in its plan by the place that `index_of` gives.
    fn renumbered(mut self, index_of: impl FnOnce(usize) -> usize) -> Self {
        if let Self::Started(at)
        | Self::Progress(at, _)
        | Self::Failing(at, _)
        | Self::Postponed(at)
        | Self::Held(at)
        | Self::Ended(at, _) = &mut self
        {
            *at = index_of(*at);
        }
        self
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests;
