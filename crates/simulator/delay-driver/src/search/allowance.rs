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

/// A busy machine can hold up a short execution for this long. Below this time, a test gets a second seed, whose time may correct the first.
const BUSY_TIME_MAX: Duration = Duration::from_millis(500);

/// The work that an execution is taken to have done at least, if it has taken this much `time`.
fn work_in(time: Duration) -> u64 {
    time.as_micros() as u64 * (WORK_PER_SECOND / 1_000_000) / SLOWNESS_FACTOR
}

/// What the first execution of a search has shown, apart from its real time.
#[derive(Clone, Copy, Debug)]
struct Counts {
    work: u64,
    steps: u64,
    /// The number of places in the workspace's code.
    own_places: u64,
    /// Only the seed can make a difference.
    has_no_choice: bool,
    has_faults: bool,
}

/// What one search may spend, judging by the counts of its first execution and the time of its fastest one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Allowance {
    pub(crate) is_quick: bool,
    /// Real time has decided that the test is slow.
    pub(crate) is_from_clock: bool,
    /// The work after the baseline.
    pub(crate) work: u64,
    /// The work of one schedule, if the test is slow enough for that to matter.
    schedule_work: u64,
    first: Option<Counts>,
}

impl Allowance {
    pub(crate) const FULL: Self =
        Self { is_quick: true, is_from_clock: false, work: WORK_MAX, schedule_work: 0, first: None };

    /// A search whose length the user has set gets the full allowance, and its order does not depend on the machine.
    pub(crate) fn new(first: &Execution, settings: &Settings, is_default: bool) -> Self {
        if !is_default {
            return Self { is_quick: first.work() <= QUICK_WORK, ..Self::FULL };
        }
        let counts = Counts {
            work: first.work(),
            steps: first.totals.steps.into(),
            own_places: first.candidates.iter().filter(|it| it.relevance > Relevance::Dependency).count() as u64,
            has_no_choice: !first.offers_choices() && first.candidates.is_empty(),
            has_faults: !settings.faults.is_empty() || first.has_any_nodes() || first.has(Fact::MayCrash),
        };
        Self::with_time(counts, first.time)
    }

    fn with_time(counts: Counts, time: Duration) -> Self {
        let (counted, first) = (counts.work, Some(counts));
        if counts.has_no_choice {
            let cost = counted.max(work_in(time.saturating_sub(START_TIME)));
            let least = if time < BUSY_TIME_MAX { (2 * counted).min(SEED_WORK) } else { 0 };
            let work = (SEED_WORK * counted / cost).max(least);
            return Self { is_quick: true, is_from_clock: cost > counted, work, schedule_work: counted, first };
        }
        let cost = counted.max(work_in(time));
        let is_quick = cost <= QUICK_WORK;
        let is_from_clock = !is_quick && cost > counted;
        // The user has asked for faults, and a bug may need a race beside one of them.
        if is_quick || counts.has_faults {
            return Self { is_quick, is_from_clock, first, ..Self::FULL };
        }
        let per_place = (SCHEDULES_PER_PLACE_MAX * counts.steps / cost).max(1);
        // This falls steeply: 80 schedules at the limit for quick tests, and 10 at twice that cost.
        // Even the slowest test gets one, for a sweep of the calls within dependencies.
        let for_dependencies = ((0..2).fold(WORK_MAX, |work, _| work * QUICK_WORK / cost) / cost).max(1);
        let work = ((for_dependencies + per_place * counts.own_places) * counted).min(WORK_MAX.max(counted));
        Self { is_quick, is_from_clock, work, schedule_work: counted, first }
    }

    /// Raises the allowance if a `later` execution shows that the machine was busy during the first one, and the test is not that slow.
    pub(crate) fn revise(&mut self, later: &Execution) {
        // An execution that has ended early says nothing about the time of a whole one.
        if let Some(first) = self.first.filter(|first| self.is_from_clock && 2 * later.work() >= first.work) {
            let revised = Self::with_time(first, later.time);
            if revised.work >= self.work {
                *self = revised;
            }
        }
    }

    /// Whether one of so many `parts` of the allowance has no room for most of another schedule, after this much `work`.
    pub(crate) fn is_spent(self, work: u64, parts: u64) -> bool {
        work + self.schedule_work / 2 >= self.work / parts
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::{Learned, Totals};

    fn execution(facts: &[Fact], steps: u32, milliseconds: u64) -> Execution {
        Execution {
            facts: facts.iter().copied().map(Learned::from).collect(),
            totals: Totals { steps, nanoseconds: 0, digest: 0 },
            time: Duration::from_millis(milliseconds),
            ..Execution::default()
        }
    }

    fn allowance(first: &Execution) -> Allowance {
        Allowance::new(first, &Settings::new(Vec::new(), Vec::new()), true)
    }

    #[test]
    fn a_first_execution_on_a_busy_machine_does_not_shorten_the_search() {
        for facts in [Fact::DrawsHashKeys, Fact::HasOrders].map(|fact| [fact]) {
            let (quick, held_up) = (execution(&facts, 10, 1), execution(&facts, 10, 450));
            let mut busy = allowance(&held_up);
            assert!(busy.work < allowance(&quick).work && !busy.is_spent(held_up.work(), 1), "{busy:?}");
            busy.revise(&quick);
            assert_eq!((busy.work, busy.is_quick, busy.is_from_clock), (allowance(&quick).work, true, false));
        }
    }

    #[test]
    fn a_test_that_computes_stays_slow_when_an_execution_ends_early() {
        let facts = [Fact::HasOrders];
        let slow = allowance(&execution(&facts, 50_000, 2_000));
        let mut revised = slow;
        revised.revise(&execution(&facts, 10, 1));
        revised.revise(&execution(&facts, 50_000, 3_000));
        assert_eq!((revised.work, revised.is_from_clock), (slow.work, true));
    }
}
