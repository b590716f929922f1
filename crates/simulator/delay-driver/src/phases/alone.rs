//! Runs one strategy alone until a schedule fails, for `benches/evaluation/strategies`. Nothing is minimised or claimed.
//!
//! The phases that apply to the test take turns, with one schedule each. No clock ends the search.

use crate::{
    driver::{Driver, budget::Budget},
    need::Halt,
    phases::may_use_several_threads,
    risk::{Risk, Search},
    search::{
        allowance,
        random_incidents::{self, Incidents},
        strategies::Sampler,
    },
    survey::Survey,
};
use delay_sim::wire::{Limits, Settings, Switch};
use std::{collections::VecDeque, time::Duration};

/// What a strategy has spent.
#[derive(Default)]
struct Spent {
    schedules: u64,
    work: u64,
}

impl Spent {
    fn is_within(&self, budget: &Budget) -> bool {
        budget.samples.is_none_or(|most| self.schedules < most) && self.work < allowance::WORK_MAX
    }
}

/// The number of the first failing schedule of the strategy `name`, within the budget's samples and the work of a default search.
///
/// The strategy `none` runs only the default schedule of each phase.
pub fn first_failure(driver: &mut Driver, survey: &Survey, name: &str) -> Result<Option<u64>, Halt> {
    if name == "incidents" {
        return first_failing_incident(driver, survey);
    }
    let mut samplers: VecDeque<_> = phase_settings(survey).map(|it| Sampler::eager(it, &driver.budget)).collect();
    let mut spent = Spent::default();
    while let Some(mut sampler) = samplers.pop_front().filter(|_| spent.is_within(&driver.budget)) {
        let Some(schedule) = sampler.next_schedule_of(name)? else { continue };
        let limits = Limits { is_proving: sampler.needs_branches(), ..driver.budget.limits(Duration::MAX) };
        let execution = driver.run(&schedule, limits)?;
        spent.schedules += 1;
        spent.work += execution.work();
        if driver.is_new_failure(&schedule, &execution)? {
            return Ok(Some(spent.schedules));
        }
        sampler.learn(&schedule, &execution);
        samplers.push_back(sampler);
    }
    Ok(None)
}

fn first_failing_incident(driver: &mut Driver, survey: &Survey) -> Result<Option<u64>, Halt> {
    if !random_incidents::applies(&survey.first) {
        return Ok(None);
    }
    let Some(incidents) = Incidents::measure(driver, &survey.default.settings)? else { return Ok(None) };
    let mut spent = Spent::default();
    while spent.is_within(&driver.budget) {
        spent.schedules += 1;
        let schedule = incidents.sample(&driver.budget, spent.schedules);
        let execution = driver.run_to_end(&schedule)?;
        spent.work += execution.work();
        if driver.is_new_failure(&schedule, &execution)? {
            return Ok(Some(spent.schedules));
        }
    }
    Ok(None)
}

/// The test as it is written, on several threads, with a late task in both flavors, and with forced yields.
fn phase_settings(survey: &Survey) -> impl Iterator<Item = Settings> {
    let has_threads = may_use_several_threads(&survey.first);
    let phases = [
        Some(survey.default.settings.clone()),
        has_threads.then(|| Risk::excluded(Risk::of(Search::Side), &survey.requested)),
        survey.lateness_settings().map(|it| it.with(Switch::AsWritten)),
        survey.lateness_settings().filter(|_| has_threads),
        survey.yield_settings(),
    ];
    phases.into_iter().flatten()
}
