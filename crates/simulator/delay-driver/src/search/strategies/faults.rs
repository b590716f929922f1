//! Runs the default schedule with each single crash and each single I/O error.
//!
//! A crash has many alternatives, one for each state of the disk, and the simulator numbers the simplest first. A point in a loop
//! repeats an earlier one, so the `nth` such point gets an `nth` of the turns. The first alternatives of each first point are part
//! of the baseline, and run before anything else.

use super::shared::{Shared, Strategy};
use crate::execution::Execution;
use delay_sim::wire::{Deviation, End, Fact, Fault, FaultPoint, Schedule};
use std::collections::BTreeSet;

/// How many alternatives of a point belong to the baseline.
const BASELINE_ALTERNATIVES: u32 = 6;

/// A default search stops trying faults after this much work, which is about its ten seconds.
const WORK_MAX: u64 = 20_000_000;

/// The next alternative of a point. The least runs first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Turn {
    is_beyond_baseline: bool,
    cost: u32,
    point: usize,
    alternative: u32,
}

#[derive(Default, Debug)]
pub(super) struct Faults {
    points: Vec<FaultPoint>,
    turns: BTreeSet<Turn>,
    running: Option<Turn>,
}

impl Faults {
    pub(super) fn has_work(&self, shared: &Shared) -> bool {
        !self.turns.is_empty() && shared.work < WORK_MAX
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.turns.is_empty()
    }

    fn add_turn(&mut self, point: usize, alternative: u32) {
        let FaultPoint { nth, deviation, .. } = &self.points[point];
        let is_beyond_baseline = *nth > 1 || alternative > BASELINE_ALTERNATIVES;
        let turn = Turn { is_beyond_baseline, cost: alternative * nth, point, alternative };
        self.turns.extend((alternative <= deviation.alternative).then_some(turn));
    }
}

impl Strategy for Faults {
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        let is_shared_turn = shared.coverage.schedules.is_multiple_of(2) && shared.coverage.has_all_calls();
        if self.turns.first()?.is_beyond_baseline && !is_shared_turn && !shared.is_sampling_done() {
            return None;
        }
        let turn = *self.running.insert(self.turns.pop_first()?);
        let deviation = Deviation { alternative: turn.alternative, ..self.points[turn.point].deviation.clone() };
        let schedule = shared.default_with(vec![deviation]);
        shared.seen.insert(&schedule);
        shared.bounded_schedules += 1;
        Some(schedule)
    }

    fn learn(&mut self, shared: &mut Shared, _: &Schedule, execution: &Execution) {
        if shared.coverage.schedules == 1 && shared.max_delays > 0 && !shared.is_side_search() {
            self.points = execution.values(Fact::FaultPoints).collect();
            shared.coverage.crash_points = execution.value(Fact::CrashPoints).unwrap_or(0);
            (0..self.points.len()).for_each(|point| self.add_turn(point, 1));
        }
        match self.running.take() {
            // An execution counts for the baseline only if it has run to its end.
            Some(turn) if execution.end == End::TimedOut && !turn.is_beyond_baseline => _ = self.turns.insert(turn),
            Some(Turn { point, alternative, .. }) => {
                let FaultPoint { fault, place, deviation, .. } = &mut self.points[point];
                if let Some(crash) = execution.values(Fact::Crashes).next() {
                    deviation.alternative = deviation.alternative.min(crash.deviation.alternative);
                }
                shared.coverage.tried.insert(*place);
                *shared.coverage.faults.entry(*fault).or_default() += 1;
                shared.coverage.tried_crash_points += u64::from(*fault == Fault::Crash && alternative == 1);
                self.add_turn(point, alternative + 1);
            }
            None => {}
        }
        shared.coverage.lacks_baseline_faults = self.turns.first().is_some_and(|turn| !turn.is_beyond_baseline);
        shared.coverage.has_untried_faults = !self.turns.is_empty();
    }
}
