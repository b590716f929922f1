//! The limits on the search of one test: time, schedules, delays, steps and memory.

use delay_formats::protocol::Shard;
use delay_sim::wire::{Explorer, Limits, Pace, mix};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

const DEFAULT_TIME: Duration = Duration::from_secs(10);

/// How long the random incidents of a cluster run in addition to the default budget. If they finish early, an incomplete baseline may
/// use the rest of this time, and gets no other overtime. With a budget that the user has set, the baseline begins after this time.
pub(crate) const CLUSTER_INCIDENT_TIME: Duration = Duration::from_secs(30);

/// How much longer a test with the default budget may take to complete its baseline. The model allows the same.
const BASELINE_OVERTIME: Duration = Duration::from_secs(30);
/// The same where the budget of the whole run keeps the sum in check.
const BASELINE_OVERTIME_IN_RUN: Duration = Duration::from_secs(110);

/// One execution gets at least this much real time, even if the budget is spent.
const EXECUTION_TIME_MIN: Duration = Duration::from_secs(2);
/// One execution gets at most this much real time, unless the user has set a larger budget.
const EXECUTION_TIME_MAX: Duration = Duration::from_secs(30);

/// A paced execution waits through a silence of at least this long. After that its clock jumps, or it counts as a deadlock.
const PATIENCE_MIN: Duration = Duration::from_secs(10);

/// The default limit on the steps of the first schedule, which is about ten seconds of work.
const FIRST_STEPS_MAX: u32 = 20_000_000;
/// Later schedules may take this many times the steps of the first, and at least [`LATER_STEPS_MIN`].
const LATER_STEPS_FACTOR: u32 = 4;
const LATER_STEPS_MIN: u32 = 5_000_000;

/// The simulator counts steps in 32 bits, and goes on for a while after the limit.
const STEPS_MAX: u64 = 1 << 31;

/// What a test may do beyond its baselines as one of a suite (`suite.rs`), counted by the prices of its executions.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Share {
    /// The first pass of each search ends after this much work.
    pub first_pass: u64,
    /// The work of all second passes.
    pub further: u64,
}

/// The limits and the seed of one test.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Budget {
    /// The time that the user has given the test.
    pub time: Option<Duration>,
    /// The test's part of the time that all tests of the run share.
    pub run_share: Duration,
    /// The time that an earlier first pass has taken.
    pub spent: Duration,
    /// The time of incidents and generated races, which comes on top of the default budget. Only `shares.rs` changes this and `reserved`.
    pub extra: Duration,
    /// The test has nodes and random incidents.
    pub is_cluster: bool,
    /// The part of `time` that is kept for later incidents, and that the other searches must not use.
    pub reserved: Duration,
    /// The run gives every test a short first pass. A test with more to do may then ask for another turn.
    pub is_first_pass: bool,
    /// The user wants the run to use all its time, so a test asks for another turn unless it has no schedule left.
    pub is_deep: bool,
    /// `None` if the test searches as it would alone.
    pub share: Option<Share>,
    /// The schedules of an earlier turn, which has completed the baselines with another seed. This is 0 in a test's first turn.
    pub earlier_schedules: u64,
    /// The test has no fast build, and may stop to ask for one.
    pub may_ask_for_fast_build: bool,
    /// The number of schedules that the user has asked for, in each search.
    pub samples: Option<u64>,
    pub max_delays: Option<u32>,
    pub max_steps: u32,
    /// The user has not set `max_steps`, so it adapts to the first schedule.
    pub has_default_steps: bool,
    /// The resident bytes that one execution may have.
    pub memory: u64,
    /// The seed of the default schedule.
    pub seed: u64,
    /// The part of the random incidents that this run takes.
    pub shard: Shard,
    /// The only explorer to use. Without one, all take turns.
    pub explorer: Option<Explorer>,
    /// This is [`Pace::Sleeps`] once the test has been seen to depend on the real time of a server or a child process.
    pub pace: Pace,
    /// The longest silence that a paced execution waits through.
    pub patience: Duration,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            time: None,
            run_share: Duration::MAX,
            spent: Duration::ZERO,
            extra: Duration::ZERO,
            is_cluster: false,
            reserved: Duration::ZERO,
            is_first_pass: false,
            is_deep: false,
            share: None,
            earlier_schedules: 0,
            may_ask_for_fast_build: false,
            samples: None,
            max_delays: None,
            max_steps: FIRST_STEPS_MAX,
            has_default_steps: true,
            memory: u64::MAX,
            seed: 0,
            shard: Shard::WHOLE,
            explorer: None,
            pace: Pace::Virtual,
            patience: PATIENCE_MIN,
        }
    }
}

impl Budget {
    /// Applies the user's limit on the steps of an execution.
    pub fn limit_steps(&mut self, steps: u64) {
        (self.max_steps, self.has_default_steps) = (steps.min(STEPS_MAX) as u32, false);
    }

    /// Adapts the default limit to a first schedule that has passed in `steps`, so that an endless schedule is noticed sooner.
    pub(crate) fn adapt_steps(&mut self, steps: u32) {
        if self.has_default_steps {
            self.max_steps = steps.saturating_mul(LATER_STEPS_FACTOR).max(LATER_STEPS_MIN);
        }
    }

    /// Lets paced executions wait through the whole `virtual_time` of an execution, if that fits into the time of one.
    pub fn adapt_patience(&mut self, virtual_time: Duration) {
        if virtual_time <= self.longest_real_sleep() {
            self.patience = self.patience.max(virtual_time);
        }
    }

    /// The longest sleep that fits into the real time of one execution.
    pub fn longest_real_sleep(&self) -> Duration {
        self.execution_time(Duration::MAX).saturating_sub(EXECUTION_TIME_MIN)
    }

    /// The number, from 1, of the random incident that this shard takes after so many `earlier` ones. The shards take turns in an
    /// order that varies, so that each gets its part of the long incidents.
    pub(crate) fn incident_number(&self, earlier: u64) -> u64 {
        let shards = u64::from(self.shard.of());
        earlier * shards + (mix(0, earlier) % shards + u64::from(self.shard.number())) % shards + 1
    }

    /// The time of both passes. A number of samples alone has no time limit, so that its result is the same on every machine.
    pub(crate) fn total_time(&self) -> Duration {
        self.time.unwrap_or(if self.samples.is_some() { Duration::MAX } else { DEFAULT_TIME + self.extra })
    }

    /// The time of this pass.
    pub(crate) fn pass_time(&self) -> Duration {
        self.total_time().saturating_sub(self.spent).min(self.run_share).saturating_sub(self.reserved)
    }

    /// The time of this pass while the baseline is incomplete.
    pub fn baseline_time(&self) -> Duration {
        let overtime = match self.run_share {
            _ if !self.is_default() => return self.pass_time(),
            _ if self.is_cluster => CLUSTER_INCIDENT_TIME.saturating_sub(self.extra),
            Duration::MAX => BASELINE_OVERTIME,
            _ => BASELINE_OVERTIME_IN_RUN,
        };
        self.total_time().saturating_add(overtime).saturating_sub(self.spent).min(self.run_share)
    }

    /// Whether the user has left the length open. The search then ends once it has used its allowance (`search/allowance.rs`).
    pub fn is_default(&self) -> bool {
        self.time.is_none() && self.samples.is_none()
    }

    /// Whether neither the user nor the run has set a limit that more work would have to fit into.
    pub(crate) fn is_open_ended(&self) -> bool {
        self.is_default() && self.run_share == Duration::MAX
    }

    /// Whether the test's share of the run's time is less than it could use for its baseline.
    pub(crate) fn is_limited_by_run(&self) -> bool {
        self.baseline_time() == self.run_share && self.run_share != Duration::MAX
    }

    /// The option that would let the search complete its baseline.
    pub(crate) fn limiting_option(&self) -> Limit {
        match (self.time, self.samples) {
            _ if self.max_delays == Some(0) => Limit::MaxDelays,
            _ if self.is_limited_by_run() => Limit::RunBudget,
            (None, Some(_)) => Limit::Samples,
            (Some(_), Some(_)) => Limit::BudgetAndSamples,
            (_, None) => Limit::Budget,
        }
    }

    /// The real time that one execution may take, if the test has `time_left`.
    pub fn execution_time(&self, time_left: Duration) -> Duration {
        time_left.clamp(EXECUTION_TIME_MIN, self.time.unwrap_or_default().max(EXECUTION_TIME_MAX))
    }

    /// The limits of one execution, if the test has `time_left`.
    pub fn limits(&self, time_left: Duration) -> Limits {
        Limits {
            steps: self.max_steps,
            milliseconds: self.execution_time(time_left).as_millis().try_into().unwrap_or(u32::MAX),
            memory: self.memory,
            pace: self.pace,
            patience: self.patience.as_millis().try_into().unwrap_or(u32::MAX),
            ..Limits::default()
        }
    }
}

/// The options that end a search. Each is displayed as the user writes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Limit {
    MaxDelays,
    RunBudget,
    Samples,
    BudgetAndSamples,
    Budget,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::MaxDelays => "--max-delays",
            Self::RunBudget => "--run-budget",
            Self::Samples => "--samples",
            Self::BudgetAndSamples => "--budget and --samples",
            Self::Budget => "--budget",
        })
    }
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_incident_belongs_to_one_shard() {
        for shards in [1, 3, 8] {
            let budget = |number| Budget { shard: Shard::new(number, shards).unwrap(), ..Budget::default() };
            let mut numbers: Vec<u64> = (1..=shards)
                .flat_map(|shard| (0..20).map(move |earlier| budget(shard).incident_number(earlier)))
                .collect();
            numbers.sort_unstable();
            assert!(numbers.into_iter().eq(1..=20 * u64::from(shards)));
        }
    }
}
