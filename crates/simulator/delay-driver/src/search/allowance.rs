//! Computes the *allowance* of a default search: how much work the search does after its baseline.
//!
//! A quick test gets hundreds of schedules, which also find the races that lie within dependencies. A slow test could afford only a
//! few of the thousands that those races need. So the slower a schedule is, the more the allowance depends on the places in the
//! workspace's own code (`crates/simulator/delay-sim/src/history/places.rs` defines places).

use crate::execution::Execution;
use delay_sim::wire::{Fact, Relevance, Settings};
use std::time::Duration;

/// About how many steps the simulator takes in a second.
pub(crate) const WORK_PER_SECOND: u64 = 2_000_000;

/// Counted work misses what a test computes between its steps. So real time decides if it is this many times the expected time.
const SLOWNESS_FACTOR: u64 = 4;

/// The largest allowance, which takes about four of the ten seconds of a test.
pub(crate) const WORK_MAX: u64 = 4 * WORK_PER_SECOND;

/// A test is quick if its default schedule takes at most this much work.
const QUICK_WORK: u64 = 100_000;

/// The schedules that a slow test gets for each place in the workspace's code, if all its cost is in its own steps. A line then has
/// many steps to delay. A test that mostly waits for a server or computes gets fewer, and at least one.
const SCHEDULES_PER_PLACE_MAX: u64 = 16;

/// The allowance of a test in which only the seed can make a difference. That is enough for about 60 schedules of few steps.
const SEED_WORK: u64 = 250_000;

/// The first execution includes the start of the test's binary, which can take this long on a busy machine.
const START_TIME: Duration = Duration::from_millis(50);

/// The work that an execution is taken to have done at least, if it has taken this much `time`.
fn work_in(time: Duration) -> u64 {
    time.as_micros() as u64 * (WORK_PER_SECOND / 1_000_000) / SLOWNESS_FACTOR
}

/// What one search may spend, judging by its first execution.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Allowance {
    pub(crate) is_quick: bool,
    /// Real time has decided that the test is slow.
    pub(crate) is_from_clock: bool,
    /// The work after the baseline.
    pub(crate) work: u64,
    /// The work of one schedule, if the test is slow enough for that to matter.
    schedule_work: u64,
}

impl Allowance {
    pub(crate) const FULL: Self = Self { is_quick: true, is_from_clock: false, work: WORK_MAX, schedule_work: 0 };

    /// A search whose length the user has set gets the full allowance, and its order does not depend on the machine.
    pub(crate) fn new(first: &Execution, settings: &Settings, is_default: bool) -> Self {
        let counted = first.work();
        if !is_default {
            return Self { is_quick: counted <= QUICK_WORK, ..Self::FULL };
        }
        let cost = counted.max(work_in(first.time));
        let is_quick = cost <= QUICK_WORK;
        if !first.offers_choices() && first.candidates.is_empty() {
            let cost = counted.max(work_in(first.time.saturating_sub(START_TIME)));
            return Self {
                is_quick: true,
                is_from_clock: cost > counted,
                work: SEED_WORK * counted / cost,
                schedule_work: counted,
            };
        }
        let is_from_clock = !is_quick && cost > counted;
        // The user has asked for these faults, and a bug may need a race beside one of them.
        if is_quick || !settings.faults.is_empty() || first.has_any_nodes() || first.has(Fact::MayCrash) {
            return Self { is_quick, is_from_clock, ..Self::FULL };
        }
        let own_places = first.candidates.iter().filter(|it| it.relevance > Relevance::Dependency).count() as u64;
        let per_place = (SCHEDULES_PER_PLACE_MAX * u64::from(first.totals.steps) / cost).max(1);
        // This falls steeply: 80 schedules at the limit for quick tests, and 10 at twice that cost.
        // Even the slowest test gets one, for a sweep of the calls within dependencies.
        let for_dependencies = ((0..2).fold(WORK_MAX, |work, _| work * QUICK_WORK / cost) / cost).max(1);
        let work = ((for_dependencies + per_place * own_places) * counted).min(WORK_MAX.max(counted));
        Self { is_quick, is_from_clock, work, schedule_work: counted }
    }

    /// Whether one of so many `parts` of the allowance has no room for most of another schedule, after this much `work`.
    pub(crate) fn is_spent(self, work: u64, parts: u64) -> bool {
        work + self.schedule_work / 2 >= self.work / parts
    }
}
