//! Tries the places of a long test, which cannot afford a schedule for each.
//! `crates/simulator/delay-sim/src/history/places.rs` defines places.
//!
//! A *sweep* is one schedule that deviates once at every place that has had no deviation yet. Its delays can reveal
//! further races, such as those with a task that the test otherwise aborts before it runs. The next sweep includes those places.

use super::shared::{Shared, Strategy};
use crate::execution::{Execution, Outcome};
use delay_sim::wire::{Candidate, Fact, REQUEST, Schedule, Stream, Switch, Visit};

#[derive(Debug)]
pub(super) struct Sweeps {
    is_enabled: bool,
    completed: u64,
    random: Stream,
}

impl Sweeps {
    pub(super) fn new(seed: u64, is_enabled: bool) -> Self {
        Self { is_enabled, completed: 0, random: Stream::new(seed, "sweeps") }
    }

    /// Among how many of the first visits to a place this sweep picks one.
    ///
    /// Delays change how often a place is visited, so a late visit may never come. The first sweep picks from the first half of
    /// the visits, and each further sweep from a sixteenth of the range before.
    fn visits_to_pick_from(&self, visits: u32) -> u32 {
        (visits >> (1 + 4 * self.completed).min(31)).max(1)
    }
}

impl Strategy for Sweeps {
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        // The search with forced yields has too few schedules to try its places one by one.
        let is_due = shared.is_in_a_hurry() || shared.settings.has(Switch::Yields);
        // To delay all requests at once would mostly keep their order.
        let untried = shared.coverage.untried_calls().filter(|candidate| candidate.weight != REQUEST);
        // The requests of the baseline come before a sweep that has only calls within dependencies.
        let mut baseline = shared.coverage.untried().peekable();
        if baseline.peek().is_some() && baseline.all(|candidate| candidate.weight == REQUEST) {
            return None;
        }
        if !self.is_enabled || !is_due || untried.clone().next().is_none() {
            return None;
        }
        let visit = |candidate: &Candidate| Visit {
            place: candidate.place,
            nth: 1 + self.random.draw() as u32 % self.visits_to_pick_from(candidate.steps),
        };
        // Short reads and faults get the last sweep to themselves. Otherwise a race might seem to need one of them.
        let only_choices = untried.clone().all(|candidate| candidate.is_choice);
        let sweep = untried.filter(|candidate| candidate.is_choice == only_choices).map(visit).collect();
        Some(Schedule { sweep, ..shared.default_with(Vec::new()) })
    }

    fn learn(&mut self, _: &mut Shared, schedule: &Schedule, execution: &Execution) {
        if !schedule.sweep.is_empty() {
            self.completed += 1;
            // The next sweep would end in the same accepted finding.
            self.is_enabled &= execution.outcome != Outcome::Accepted;
            // If a sweep of first visits has reached no place, the next one would do the same.
            self.is_enabled &= !execution.swept.is_empty() || schedule.sweep.iter().any(|visit| visit.nth > 1);
        }
        // A sweep would spend its delays on the set-up that the test wants to skip.
        self.is_enabled &= !execution.has(Fact::SkipsSetUp);
    }
}
