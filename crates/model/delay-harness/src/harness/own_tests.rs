//! Keeps this repository's tests from depending on the machine's speed or on one seed. Only the feature `test-hooks` has this.
//!
//! A search without a `budget` has to end by itself or at a count, such as `max_states` or `samples`. It decides as it does for a user,
//! but the default ten seconds do not stop it. A `Checker` with the default seed follows `DELAY_SEED`, as a `#[delay_test]` does.

use super::{config::Config, report::Report};
use delay_explorers::search::budget::Budget;
use delay_formats::{
    overrides::{Overrides, variable},
    verdict::Stop,
};
use std::time::Duration;

/// Ends a search that lacks a count. No passing test comes near it.
const PATIENCE: Duration = Duration::from_mins(3);

impl Config {
    /// The budget and the baseline's time, in the place of those that a user would get.
    pub(super) fn patient<'a>(
        &self,
        budget: &Budget<'a>,
        baseline: Option<Duration>,
    ) -> (Budget<'a>, Option<Duration>) {
        if self.is_timed() {
            return (budget.with_clock(self.clock), baseline);
        }
        let time = PATIENCE.max(self.budget);
        (budget.lasting(time), Some(time))
    }

    /// Refuses a report that would be another on a faster machine.
    pub(super) fn assert_untimed(&self, report: &Report) {
        let is_out_of_time = report.stop == Stop::Time;
        assert!(self.is_timed() || !is_out_of_time, "the clock has ended this search: set `max_states` or `samples`");
    }

    /// The same with the seed of `DELAY_SEED`, unless the test has changed the default seed.
    pub(super) fn reseeded(self) -> Self {
        let own = Overrides { seed: (self.seed != Self::DEFAULT.seed).then_some(self.seed), ..Overrides::default() };
        Self {
            seed: own.or_variables(variable).unwrap_or_else(|error| panic!("{error}")).seed.unwrap_or(self.seed),
            ..self
        }
    }

    fn is_timed(&self) -> bool {
        self.has_own_budget || self.clock.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::config::Resolved;
    use std::sync::atomic::AtomicBool;

    #[test]
    fn only_the_default_budget_on_the_real_clock_is_replaced() {
        let time = |config: Config| {
            let (limits, interrupted) =
                (Resolved::as_written("rtc", config).unwrap().settings().limits, AtomicBool::new(false));
            config.patient(&Budget::start(limits, &interrupted, &|_, _| ()), None).0.limits().time
        };
        let default = Config::DEFAULT;
        assert_eq!(time(default), Some(PATIENCE));
        assert_eq!(time(Config { has_own_budget: true, ..default }), Some(default.budget));
        assert_eq!(time(Config { clock: Some(|| Duration::ZERO), ..default }), Some(default.budget));
    }
}
