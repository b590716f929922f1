//! Runs all schedules with no delay, then all with one, then all with two, for the default explorer and seed.
//!
//! The simulator says which deviations make a difference (`crates/simulator/delay-sim/src/report/branches.rs`). An execution can reveal a
//! deviation that belongs to a lower bound, so the next schedule always comes from the lowest bound that has any left.

use super::shared::{BOUND_MAX, CompleteBound, Shared, Strategy};
use crate::execution::Execution;
use delay_sim::wire::{Branch, Deviation, Fact, Schedule};
use std::{
    collections::{HashSet, VecDeque},
    mem,
};

/// The strategy gives up if it has to remember more schedules than this.
const SCHEDULES_MAX: usize = 100_000;

/// A bound is worth completing if the rest of it takes at most this much work, which is under two seconds.
const AFFORDABLE_WORK: u64 = 3_000_000;
/// A long search can afford more: the work so far, divided by this.
const AFFORDABLE_WORK_DIVISOR: u64 = 4;

/// Samples find most bugs sooner, so this many schedules come before the first turn.
const SCHEDULES_BEFORE_FIRST_TURN: u64 = 32;
/// While sampling goes on, this strategy chooses one schedule in so many.
const TURN_PERIOD: u64 = 3;

/// When the schedules of this strategy run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Priority {
    Never,
    BetweenSamples,
    BeforeSamples,
}

#[derive(Debug)]
pub(super) struct Bounded {
    pub(super) priority: Priority,
    /// The schedules that are still to run, by their number of delays. Empty once the strategy has given up.
    pending: Vec<VecDeque<Vec<Deviation>>>,
    known: HashSet<Vec<Deviation>>,
    /// Some schedule lies beyond the highest bound.
    is_truncated: bool,
    schedules: u64,
    /// The running schedule belongs to a bound, so its execution has to report its branches. This holds for the first schedule too.
    pub(super) needs_branches: bool,
}

impl Bounded {
    pub(super) fn new(max_delays: u32) -> Self {
        Self {
            priority: Priority::Never,
            pending: vec![VecDeque::new(); BOUND_MAX.min(max_delays) as usize + 1],
            known: HashSet::new(),
            is_truncated: false,
            schedules: 0,
            needs_branches: true,
        }
    }

    /// How many schedules are known to be left of the lowest incomplete bound.
    fn remaining(&self) -> Option<u64> {
        self.pending.iter().map(|bound| bound.len() as u64).find(|remaining| *remaining > 0)
    }

    /// Whether every schedule of the default seed has run, with any number of delays.
    pub(super) fn is_exhausted(&self) -> bool {
        self.remaining().is_none() && !self.is_truncated
    }

    /// Whether there is an incomplete bound that the search can afford.
    pub(super) fn has_work(&self, shared: &Shared) -> bool {
        self.remaining().is_some_and(|remaining| match self.priority {
            Priority::Never => false,
            Priority::BetweenSamples => {
                let work_per_schedule = shared.work / shared.coverage.schedules;
                let allowed = AFFORDABLE_WORK.min(shared.allowance.work) / shared.divisor();
                let affordable = allowed.max(shared.work / AFFORDABLE_WORK_DIVISOR);
                remaining * work_per_schedule <= affordable
            }
            Priority::BeforeSamples => true,
        })
    }
}

impl Strategy for Bounded {
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        let schedules = shared.coverage.schedules;
        let is_regular_turn = schedules >= SCHEDULES_BEFORE_FIRST_TURN
            && schedules.is_multiple_of(TURN_PERIOD)
            && shared.coverage.has_all_calls();
        // Samples of choices alone would be schedules of a bound anyway.
        let is_first =
            self.priority == Priority::BeforeSamples || !shared.has_delays && shared.coverage.has_all_calls();
        let has_turn = is_first || is_regular_turn || shared.is_sampling_done();
        if !has_turn || !self.has_work(shared) {
            return None;
        }
        let schedule = shared.default_with(self.pending.iter_mut().find_map(VecDeque::pop_front)?);
        self.needs_branches = true;
        shared.bounded_schedules += 1;
        shared.seen.insert(&schedule);
        Some(schedule)
    }

    fn learn(&mut self, shared: &mut Shared, Schedule { deviations, .. }: &Schedule, execution: &Execution) {
        if !mem::take(&mut self.needs_branches) {
            return;
        }
        self.schedules += 1;
        let complete = &mut shared.coverage.complete;
        // A search goes on after a mismatch that is known.
        let was_followed = (execution.passes() || execution.is_compared()) && execution.taken.len() == deviations.len();
        let Some(branches) =
            execution.value(Fact::Branches).filter(|_| was_followed && self.known.len() < SCHEDULES_MAX)
        else {
            // No higher bound can be completed without the branches of this schedule.
            *complete = complete.or(was_followed.then_some(CompleteBound { delays: 0, schedules: 1 }));
            (self.pending, self.is_truncated) = (Vec::new(), true);
            return;
        };
        for Branch { after, deviation } in branches {
            let Some(bound) = self.pending.get_mut(after + 1) else {
                self.is_truncated = true;
                continue;
            };
            let extended = [&deviations[..after], &[deviation]].concat();
            bound.extend(self.known.insert(extended.clone()).then_some(extended));
        }
        let delays = self.pending.iter().take_while(|bound| bound.is_empty()).count() - 1;
        if complete.is_none_or(|before| delays > before.delays) {
            *complete = Some(CompleteBound { delays, schedules: self.schedules });
        }
    }
}
