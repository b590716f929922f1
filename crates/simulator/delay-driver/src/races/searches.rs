//! What the searches of all three kinds of race have in common.

use crate::{
    driver::Driver,
    need::Halt,
    risk::Risk,
    search::{
        Searched,
        minimise::{Finding, confirm},
    },
    survey::{Stop, Survey},
};
use delay_sim::{
    scenario::{Callable, PANICS, Scenario, Status},
    wire::{Fact, Schedule, Settings, Switch},
};

/// A search of every single delay in one scenario ends after this many schedules.
pub(super) const BOUNDED_SCHEDULES_MAX: u64 = 400;

/// The settings of the default schedule without any fault or risk, so that nothing happens that could not happen to a serial order.
pub(crate) fn undisturbed_settings(survey: &Survey) -> Settings {
    let settings = Risk::only(&[], &survey.default.settings.with(Switch::AsWritten)).without(Switch::RealTime);
    Settings { faults: Vec::new(), ..settings }
}

/// The settings of a search of a `scenario`.
pub(super) fn settings_for(survey: &Survey, scenario: Scenario) -> Settings {
    Settings { scenario: Some(scenario), ..undisturbed_settings(survey) }
}

pub(super) fn default_schedule(driver: &Driver, settings: &Settings) -> Schedule {
    Schedule::new(settings.clone(), driver.budget.seed, Vec::new())
}

/// Minimises the schedule that a search has found.
pub(super) fn confirmed(driver: &mut Driver, searched: &Searched, origin: &str) -> Result<Option<Finding>, Stop> {
    let Some((schedule, execution)) = &searched.found else { return Ok(None) };
    confirm(driver, schedule, execution, origin)?.map(Some).map_err(Stop::Unconfirmed)
}

/// Runs the calls of a scenario in their own order. Says what is wrong if those that should return do not.
pub(super) fn check_serial_order(
    driver: &mut Driver,
    settings: &Settings,
    calls: &[Callable],
) -> Result<Option<String>, Halt> {
    let scenario = settings.scenario.clone().unwrap_or_default();
    let callables: Vec<&Callable> = scenario.slots().map(|(_, call)| &calls[call]).collect();
    let order: Vec<usize> = scenario.racing_slots().filter(|slot| !callables[*slot].role.is_blocking()).collect();
    let serial = driver.serial_run(&default_schedule(driver, settings), &order)?;
    if !serial.has(Fact::Raced) {
        return Ok(Some("the test does not always get as far as its race".to_owned()));
    }
    // The default schedule has run the same calls in the same order, on the test's own thread.
    let failed = serial.calls.iter().find(|call| call.status == Status::Pending || call.result.0.starts_with(PANICS));
    Ok(failed.map(|call| {
        let problem = if call.status == Status::Pending { "does not return" } else { &call.result.0 };
        format!("on a thread of its own, {} {problem}", call.name.0)
    }))
}
