//! Runs all schedules with no delay, then all with one, then all with two, for the default explorer and seed.
//!
//! The simulator says which deviations make a difference (`delay-sim/src/model/branches.rs`). An execution can show
//! one that belongs to a lower bound, so the lowest that waits is always next.

use super::execution::Execution;
use delay_sim::wire::{Branch, Deviation, Fact, Schedule};
use std::collections::{HashSet, VecDeque};

/// With a third, two delays of one task can differ from one although it does nothing that races between them.
pub(super) const DELAYS_MAX: u32 = 2;

/// A bound with more schedules is given up.
const SCHEDULES_MAX: usize = 100_000;

pub(super) struct Bound {
    /// By their number, for the bounds that can still be reached.
    waiting: Vec<VecDeque<Vec<Deviation>>>,
    seen: HashSet<Vec<Deviation>>,
    /// Some schedule lies beyond these bounds.
    has_more: bool,
    schedules: u64,
    /// The highest bound that is complete, and how many schedules that took.
    pub(super) complete: Option<(usize, u64)>,
}

impl Bound {
    pub(super) fn new(max_delays: u32) -> Self {
        let waiting = vec![VecDeque::new(); DELAYS_MAX.min(max_delays) as usize + 1];
        Self { waiting, seen: HashSet::new(), has_more: false, schedules: 0, complete: None }
    }

    /// How many schedules are known to be left of the next bound, if there is one.
    pub(super) fn left(&self) -> Option<u64> {
        self.waiting.iter().map(|level| level.len() as u64).find(|left| *left > 0)
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.left().is_none() && !self.has_more
    }

    pub(super) fn next(&mut self) -> Option<Vec<Deviation>> {
        self.waiting.iter_mut().find_map(VecDeque::pop_front)
    }

    /// Takes the execution of the default schedule, or of the last that [`Self::next`] has given.
    pub(super) fn learn(&mut self, Schedule { deviations, .. }: &Schedule, execution: &Execution) {
        self.schedules += 1;
        let is_followed = execution.passes() && execution.taken.len() == deviations.len();
        let text = execution.facts.get(&Fact::Branches).filter(|_| is_followed && self.seen.len() < SCHEDULES_MAX);
        let branches: Option<Vec<Branch>> =
            text.and_then(|text| text.split_terminator('\t').map(|branch| branch.parse().ok()).collect());
        let Some(branches) = branches else {
            self.complete = self.complete.or(is_followed.then_some((0, 1)));
            (self.waiting, self.has_more) = (Vec::new(), true);
            return;
        };
        for Branch { after, deviation } in branches {
            let Some(level) = self.waiting.get_mut(after + 1) else {
                self.has_more = true;
                continue;
            };
            let longer = [&deviations[..after], &[deviation]].concat();
            level.extend(self.seen.insert(longer.clone()).then_some(longer));
        }
        let delays = self.waiting.iter().take_while(|level| level.is_empty()).count() - 1;
        if self.complete.is_none_or(|(before, _)| delays > before) {
            self.complete = Some((delays, self.schedules));
        }
    }
}
