//! The reasons for which a failed execution does not count, and the tally of such executions. `judge/set_aside.rs` decides.

use crate::{driver::seen::Seen, execution::Failure};
use delay_formats::numbers::{count, grouped};
use delay_sim::wire::Schedule;
use std::collections::BTreeMap;

/// Why a failure says nothing about the program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    Timeout,
    NoWait,
    IoError,
    Race,
    Flavor,
    VirtualTime,
    NoTimeout,
}

impl Excuse {
    pub const ALL: [Self; 7] =
        [Self::Timeout, Self::NoWait, Self::IoError, Self::Race, Self::Flavor, Self::VirtualTime, Self::NoTimeout];

    /// The name in the line of a result, and in the JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Timeout => "timeout",
            Self::NoWait => "no-wait",
            Self::IoError => "io-error",
            Self::Race => "race",
            Self::Flavor => "flavor",
            Self::VirtualTime => "virtual-time",
            Self::NoTimeout => "no-timeout",
        }
    }

    pub fn explanation(self) -> &'static str {
        match self {
            Self::Timeout => "the search itself has made a timeout expire, and the test cannot pass after that",
            Self::NoWait => "the test does not wait for a task that is late, or for a future that was made to yield",
            Self::IoError => "the test stops at an injected I/O error",
            Self::Race => {
                "the raced calls behave as in a serial order, and the rest of the test was not written for them"
            }
            Self::Flavor => {
                "the test is written for one thread, and each schedule that was tried on several threads fails"
            }
            Self::VirtualTime => "the test does not fail in this way when its waits take real time",
            Self::NoTimeout => "the test function itself waits without a timeout for a node that has lost power",
        }
    }
}

/// The schedules that were set aside with one excuse, and that fail in the same way.
#[derive(Debug, Clone)]
pub struct ExcusedFailure {
    pub excuse: Excuse,
    /// How many there are.
    pub schedules: u64,
    /// The first of those with the fewest deviations. Its settings allow no excuse, so it replays as a failure.
    pub example: Schedule,
}

/// All schedules of a test that have failed and were set aside.
#[derive(Debug, Clone, Default)]
pub struct SetAside {
    seen: Seen,
    /// By the excuse, the kind of failure, and the code address of the first unusual panic.
    failures: BTreeMap<(Excuse, Failure, Option<u32>), ExcusedFailure>,
}

impl SetAside {
    /// Counts `schedule`, unless it has run before.
    pub(crate) fn add(&mut self, excuse: Excuse, failure: Failure, panic: Option<u32>, schedule: Schedule) {
        if !self.seen.insert(&schedule) {
            return;
        }
        let new = || ExcusedFailure { excuse, schedules: 0, example: schedule.clone() };
        let known = self.failures.entry((excuse, failure, panic)).or_insert_with(new);
        known.schedules += 1;
        if schedule.deviations.len() < known.example.deviations.len() {
            known.example = schedule;
        }
    }

    /// The distinct failures, in the order of their excuses.
    pub fn failures(&self) -> impl Iterator<Item = &ExcusedFailure> {
        self.failures.values()
    }

    /// The number of schedules for each excuse that has any.
    pub(crate) fn counts(&self) -> BTreeMap<Excuse, u64> {
        let mut counts = BTreeMap::new();
        for failure in self.failures() {
            *counts.entry(failure.excuse).or_default() += failure.schedules;
        }
        counts
    }

    /// For the line of a result, such as "12 set aside (timeout, io-error)".
    pub(crate) fn summary(&self) -> Option<String> {
        let names: Vec<&str> = self.counts().into_keys().map(Excuse::name).collect();
        (!names.is_empty())
            .then(|| format!("{} set aside ({})", grouped(self.counts().values().sum()), names.join(", ")))
    }

    /// For the details, one for each excuse.
    pub(crate) fn lines(&self) -> impl Iterator<Item = String> {
        self.counts().into_iter().map(|(excuse, schedules)| {
            format!(
                "set aside ({}): {}, because {}",
                excuse.name(),
                count(schedules, "failing schedule"),
                excuse.explanation()
            )
        })
    }
}
