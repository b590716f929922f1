//! Tries the places that sweeps (`sweeps.rs`) cannot: runs the default schedule with one deviation, for each place that is left.
//!
//! Sweeps cannot hold back requests or make a task late, and they do not apply if the user limits the delays.
//! The places of the baseline come first, then the others in the workspace's code, and then those within dependencies.
//! `crates/simulator/delay-sim/src/history/places.rs` defines places.

use super::shared::{Shared, Strategy};
use crate::execution::Execution;
use delay_sim::wire::{End, Relevance, Schedule};
use std::cmp::Reverse;

#[derive(Default, Debug)]
pub(super) struct Baseline {
    /// The place whose schedule is running.
    running: Option<u64>,
    /// The places whose schedules have run out of time. They are not tried again.
    failed: Vec<u64>,
}

impl Strategy for Baseline {
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        loop {
            let untried = shared.coverage.untried_calls().filter(|it| !self.failed.contains(&it.place));
            let candidate = untried.min_by_key(|it| Reverse(it.relevance))?.clone();
            // Samples try the untried places first, so the search of a quick test seldom gets here.
            let is_urgent = candidate.relevance > Relevance::Dependency && shared.is_in_a_hurry();
            if !is_urgent && !shared.is_sampling_done() {
                return None;
            }
            let schedule = shared.default_with(vec![shared.capped(candidate.deviation)]);
            shared.coverage.tried.insert(candidate.place);
            if shared.seen.insert(&schedule) {
                self.running = Some(candidate.place);
                return Some(schedule);
            }
        }
    }

    fn learn(&mut self, shared: &mut Shared, _: &Schedule, execution: &Execution) {
        // An execution counts for the baseline only if it has run to its end.
        if let Some(place) = self.running.take().filter(|_| execution.end == End::TimedOut) {
            shared.coverage.tried.remove(&place);
            self.failed.push(place);
        }
    }
}
