//! Makes calls run concurrently that a test only runs one after another, and searches those *generated races*. The calls come from
//! `delay_testkit::race`, from a list of operations, or from `--race-requests`. Start with `functions.rs`, the simplest of the three.
//!
//! The default schedule of a test runs all calls serially, and reports what can be called. From that, this module makes
//! *scenarios*, and gives each a search of its own. `judge/serial.rs` judges every execution of a scenario.
//!
//! `commands.rs` does the same for the commands of a test, which it also interrupts.

pub(crate) mod commands;
mod dependence;
mod functions;
mod lists;
mod obstacles;
mod requests;
mod searches;

use crate::{
    driver::Driver,
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::{
    scenario::{Callable, Form, REQUESTS},
    wire::Switch,
};
pub(crate) use functions::scenario_of_functions;
pub(crate) use requests::is_match;
pub use requests::{pair_key, pair_name};
pub(crate) use searches::undisturbed_settings;
use std::collections::BTreeMap;

/// Whether the test has anything that [`explore`] would race.
pub(crate) fn applies(survey: &Survey) -> bool {
    !survey.first.callables.is_empty()
}

/// The calls of each race, in the order by which scenarios name them.
pub(crate) fn by_race(callables: &[Callable]) -> BTreeMap<u32, Vec<Callable>> {
    let mut races = BTreeMap::<u32, Vec<Callable>>::new();
    for callable in callables.iter().filter(|callable| !callable.role.is_set_up()) {
        races.entry(callable.race).or_default().push(callable.clone());
    }
    races
}

/// Searches all races of a test, and adds the results to `survey`.
pub(crate) fn explore(driver: &mut Driver, survey: &mut Survey) -> Result<(), Stop> {
    let mut races = by_race(&survey.first.callables);
    let requests = races.remove(&REQUESTS).unwrap_or_default();
    driver.oracle.requests = Some(requests.clone());
    for (calls, parts) in races.values().zip((1..=races.len() as u32).rev()) {
        match calls[0].form {
            Form::Operations => lists::explore(driver, survey, calls, parts)?,
            Form::Functions | Form::Requests => functions::explore(driver, survey, calls, parts)?,
        }
    }
    if survey.requested.has(Switch::RaceRequests) {
        requests::explore(driver, survey, &requests)?;
    }
    let (races, masked) = (&mut survey.races, driver.oracle.masks.describe(|_| true));
    races.schedules += driver.oracle.serial_schedules;
    for name in &driver.oracle.serial_panics {
        races.claims.push(format!("{name} can panic, also in a serial order"));
    }
    races.claims.extend(driver.oracle.oversized.iter().cloned());
    if !masked.is_empty() {
        races.claims.push(format!("varying fields ignored in {}", count(masked.len() as u64, "call")));
        races
            .lines
            .push(format!("masked, because they differ between runs of one serial order: {}", masked.join("; ")));
    }
    Ok(())
}
