//! Chooses which schedule a search runs next, from a list of strategies. Start with [`Sampler`] in this file.
//! `crates/simulator/delay-sim/src/history/places.rs` defines places, and `sweeps.rs` defines sweeps.
//!
//! | strategy | what it runs |
//! |---|---|
//! | `faults.rs` | each single crash and I/O error, with the simplest states of the disk first |
//! | `sweeps.rs` | the untried places of a long test, many places in one schedule |
//! | `baseline.rs` | the untried places where sweeps do not apply, one place in each schedule |
//! | `bounded.rs` | every schedule with up to two delays, if there are few enough |
//! | `guided.rs` | further deviations after the step at which a `sometimes!` condition has held |
//! | `stratified.rs` | samples with up to three delays, and other seeds and explorers |
//!
//! For each schedule the strategies are asked in this order, and the first that wants the turn gets it. All of them learn from
//! every execution. The first schedule is always the default one. Each strategy has its own random numbers.
//!
//! Turns are counted in schedules and steps. Real time matters in two ways: after an eighth of the test's time the untried
//! places come first, and a default search takes a test for slow if its first schedule was (`allowance.rs`).

mod alone;
mod baseline;
mod bounded;
mod faults;
mod guided;
mod shared;
mod stratified;
mod sweeps;
#[cfg(test)]
mod tests;

use crate::{driver::budget::Budget, execution::Execution};
use baseline::Baseline;
use bounded::{Bounded, Priority};
use delay_sim::wire::{Explorer, Schedule, Settings, delay};
use faults::Faults;
use guided::Guided;
pub(crate) use shared::Coverage;
use shared::{Shared, Strategy};
use stratified::Stratified;
use sweeps::Sweeps;

/// The work of a first pass, which is about an eighth of a second.
pub(crate) const FIRST_PASS_WORK: u64 = 250_000;

/// The strategies of one search.
#[derive(Debug)]
pub struct Sampler {
    shared: Shared,
    faults: Faults,
    sweeps: Sweeps,
    baseline: Baseline,
    bounded: Bounded,
    guided: Guided,
    stratified: Stratified,
}

impl Sampler {
    /// A sampler that completes no bound.
    pub fn new(settings: Settings, budget: &Budget) -> Self {
        let sweeps = Sweeps::new(budget.seed, budget.max_delays.is_none() && !settings.has_lateness());
        let shared = Shared::new(settings, budget);
        let bounded = Bounded::new(shared.max_delays);
        Self {
            shared,
            faults: Faults::default(),
            sweeps,
            baseline: Baseline::default(),
            bounded,
            guided: Guided::new(budget.seed, budget.max_delays),
            stratified: Stratified::new(budget.seed),
        }
    }

    /// A sampler that also completes the bounds that it can afford, and whose allowance depends on the test.
    pub(crate) fn with_bounds(settings: Settings, budget: &Budget) -> Self {
        let priority = match budget.max_delays {
            _ if settings.has_lateness() => Priority::Never,
            // A user who names a bound that can be completed wants that before any samples.
            Some(..=shared::BOUND_MAX) => Priority::BeforeSamples,
            _ => Priority::BetweenSamples,
        };
        let mut sampler = Self::new(settings, budget);
        (sampler.bounded.priority, sampler.shared.adapts_allowance) = (priority, true);
        sampler
    }

    /// Makes no task later than this.
    pub(crate) fn with_lateness_max(mut self, milliseconds: u32) -> Self {
        self.shared.alternative_max = delay::LATE + milliseconds;
        self
    }

    fn strategies(&mut self) -> ([&mut dyn Strategy; 6], &mut Shared) {
        (
            [
                &mut self.faults,
                &mut self.sweeps,
                &mut self.baseline,
                &mut self.bounded,
                &mut self.guided,
                &mut self.stratified,
            ],
            &mut self.shared,
        )
    }

    /// A schedule that has not run yet.
    pub(crate) fn next_schedule(&mut self) -> Schedule {
        let (strategies, shared) = self.strategies();
        let schedule = strategies.into_iter().find_map(|strategy| strategy.next(shared));
        shared.coverage.schedules += 1;
        schedule.expect("the last strategy always has a schedule")
    }

    /// Whether the execution of the latest schedule has to report its branches.
    pub(crate) fn needs_branches(&self) -> bool {
        self.bounded.needs_branches
    }

    /// Learns from the execution of the latest schedule.
    pub(crate) fn learn(&mut self, schedule: &Schedule, execution: &Execution) {
        let (strategies, shared) = self.strategies();
        let had_baseline = shared.coverage.schedules > 1 && shared.coverage.has_baseline();
        shared.record(schedule, execution);
        for strategy in strategies {
            strategy.learn(shared, schedule, execution);
        }
        shared.end_turn(had_baseline);
    }

    /// Puts the untried places before all samples.
    pub(crate) fn hurry(&mut self) {
        self.shared.is_short_of_time |= !self.shared.is_in_a_hurry();
    }

    /// Puts the untried places of the baseline first, because the search has no work left for samples.
    pub(crate) fn finish_baseline(&mut self) {
        self.shared.is_short_of_work = true;
    }

    /// Whether real time has changed the order or the number of the schedules.
    pub(crate) fn has_followed_clock(&self) -> bool {
        self.shared.is_short_of_time || self.shared.allowance.is_from_clock
    }

    /// Withdraws the claim of a complete bound, which means nothing for a nondeterministic test.
    pub(crate) fn withdraw_bound(&mut self) {
        self.shared.coverage.complete = None;
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    pub(crate) fn coverage(&self) -> &Coverage {
        &self.shared.coverage
    }

    /// Whether no further delay can make a difference, and other seeds have had their chance.
    pub(crate) fn is_exhausted(&self) -> bool {
        let Self { shared, bounded, .. } = self;
        let offers_no_delay = shared.coverage.places.is_empty() && !bounded.has_work(shared);
        if shared.settings.has_lateness() {
            return offers_no_delay && shared.seeds_tried >= Explorer::ALL.len() as u64;
        }
        // Samples also try other kinds of delay than the bounds do.
        let has_run_all =
            bounded.is_exhausted() && !shared.depends_on_seed && (shared.is_sampling_done() || !shared.has_delays);
        shared.has_tried_seeds() && (offers_no_delay || has_run_all) && self.faults.is_exhausted()
    }

    /// Whether a search with the default budget may end.
    pub(crate) fn has_done_enough(&self) -> bool {
        let Self { shared, bounded, .. } = self;
        shared.is_sampling_done()
            && !bounded.has_work(shared)
            && !self.faults.has_work(shared)
            && !self.guided.has_work(shared)
            && shared.coverage.has_baseline()
            && !shared.owes_calls()
    }

    pub(crate) fn is_first_pass_done(&self) -> bool {
        self.shared.work >= FIRST_PASS_WORK
    }
}
