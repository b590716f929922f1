//! Begins a survey with the default schedule, and finds out what the test needs for that schedule to pass.

use super::{Stop, Survey};
use crate::{
    driver::{Driver, shares::Work},
    execution::{Execution, Failure, Outcome},
    need::{Halt, Need},
    risk::{Risk, Search},
    search::{find_execution, minimise::Finding, strategies::Sampler},
};
use delay_sim::wire::{End, Fact, Limits, Settings, Switch};
use std::{collections::BTreeSet, rc::Rc};

/// In a test that is too long to explore, the check for data races runs this many schedules, each with this many steps.
const EARLY_SCHEDULES: u64 = 50;
const EARLY_STEPS: u32 = 100_000;

impl Survey {
    /// Runs the default schedule. The `denied` risks fail the test.
    pub fn begin(driver: &mut Driver, requested: Settings, denied: BTreeSet<Risk>) -> Result<Self, Stop> {
        let requested = driver.granted.iter().fold(driver.accepted.adapt(requested), |it, need| need.applied_to(it));
        let mut survey = Self { requested, denied, ..Self::default() };
        loop {
            let punctual = Risk::excluded(Risk::of(Search::Side), &survey.requested);
            let settings = survey.without_known_risks(&punctual).with(Switch::AsWritten);
            let default = Sampler::new(settings, &driver.budget).next_schedule();
            let first = driver.run(
                &default,
                Limits { is_proving: true, is_profiled: true, ..driver.budget.limits(driver.baseline_time_left()) },
            )?;
            if first.passes() && first.has(Fact::SharesThreads) && !survey.requested.has(Switch::DeferredCrash) {
                return Err(Need::DeferredCrash.into());
            }
            if first.passes() {
                driver.default = Some((default.clone(), Rc::clone(&first)));
                driver.faults.add(&first);
                driver.budget.adapt_steps(first.totals.steps);
                return Ok(Self { default, first, ..survey });
            }
            if first.end == End::TimedOut
                && driver.budget.is_first_pass
                && driver.budget.is_limited_by_run()
                && driver.outside.refusal.is_none()
            {
                return Err(Need::MoreTime.into());
            }
            if let Outcome::Unknown(why) = &first.outcome
                && let Some(finding) = survey.find_early_race(driver, &first)?
            {
                return Err(Stop::RacesEarly(Box::new(finding), why.clone()));
            }
            let fails_by_itself = matches!(first.failure(), Some(Failure::Test | Failure::Signal(_)));
            let mut passes_with = |switch| -> Result<bool, Halt> {
                let is_worth_trying =
                    fails_by_itself && !survey.requested.has(Switch::NoQuarantine) && !first.has(Fact::OutsideWork);
                Ok(is_worth_trying
                    && driver
                        .execute(&default.with(switch), driver.budget.limits(driver.baseline_time_left()))?
                        .passes())
            };
            let reads_freed_memory = first.end == End::FreedMemory || passes_with(Switch::NoPoison)?;
            if !reads_freed_memory && passes_with(Switch::NoQuarantine)? {
                return Err(Need::ReusedAddresses.into());
            }
            let may_compare_dates = first.has(Fact::ReadsDate) && first.has(Fact::HasChildren);
            if fails_by_itself && may_compare_dates && !survey.requested.has(Switch::RealDate) {
                let limits = driver.budget.limits(driver.baseline_time_left());
                if driver.run(&default.with(Switch::RealDate), limits)?.passes() {
                    return Err(Need::RealDate.into());
                }
            }
            // A task that panics for want of an outside server must not fail the run.
            let lacks_server = first.has(Fact::Unreachable) && survey.is_denied(Risk::TaskPanics);
            if first.unjoined_panic().is_none() && !reads_freed_memory || lacks_server {
                return Err(Stop::DefaultDoesNotPass(Box::new(default), first));
            }
            survey.classify(driver, &default, &first, "found in the first schedule")?;
        }
    }

    /// Searches the start of a test for a data race, if the user has asked for that check and the `first` execution has hit a limit.
    /// Stress tests repeat one round many times, so a race tends to show early.
    fn find_early_race(&mut self, driver: &mut Driver, first: &Execution) -> Result<Option<Finding>, Stop> {
        let is_too_long = matches!(first.end, End::Cut | End::TimedOut | End::OutOfMemory);
        if !is_too_long || !self.requested.has(Switch::DataRaces) || first.has(Fact::OutsideWork) {
            return Ok(None);
        }
        let (before, time) = (driver.budget.max_steps, driver.time_for(Work::Triage));
        driver.budget.max_steps = before.min(EARLY_STEPS);
        let sampler =
            Sampler::new(Risk::only(&[Risk::DataRace], &self.requested.with(Switch::AsWritten)), &driver.budget);
        let searched =
            find_execution(driver, sampler, EARLY_SCHEDULES, time, |it| it.failure() == Some(Failure::DataRace))?;
        if let Some((schedule, execution)) = &searched.found {
            self.classify(driver, schedule, execution, &searched.found_after())?;
            return Ok(self.risks.pop());
        }
        driver.budget.max_steps = before;
        Ok(None)
    }
}
