//! Completes the baseline where sweeps cannot: runs the default schedule with one deviation, for each place that is left.
//!
//! Sweeps cannot if a task is to be late, because an execution has only one late task, or if the user limits the delays.

use super::shared::{Shared, Strategy};
use crate::execution::Execution;
use delay_sim::wire::{Fact, Schedule};

#[derive(Default, Debug)]
pub(super) struct Baseline {
    /// The index of the next place of the baseline to look at.
    position: usize,
    /// The place whose schedule is running.
    running: Option<u64>,
}

impl Strategy for Baseline {
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        // Samples try the untried places first, so most searches never get here.
        let is_due = shared.is_short_of_time || shared.settings.has_lateness() && shared.is_sampling_done();
        if !is_due || shared.coverage.has_baseline() {
            return None;
        }
        loop {
            let candidate = shared.coverage.baseline.get(self.position)?.clone();
            self.position += 1;
            let schedule = shared.default_with(vec![shared.capped(candidate.deviation)]);
            if shared.coverage.tried.insert(candidate.place) && shared.seen.insert(schedule.clone()) {
                self.running = Some(candidate.place);
                return Some(schedule);
            }
        }
    }

    fn learn(&mut self, shared: &mut Shared, _: &Schedule, execution: &Execution) {
        // An execution counts for the baseline only if it has run to its end.
        if let Some(place) = self.running.take().filter(|_| execution.has(Fact::TimedOut)) {
            shared.coverage.tried.remove(&place);
        }
    }
}
