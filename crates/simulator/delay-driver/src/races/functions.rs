//! Searches the race of the functions that a test names with `delay_testkit::race`.

use super::searches::{check_serial_order, confirmed, settings_for};
use crate::{
    driver::Driver,
    search::{Pass, Searched, find_failure},
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::scenario::{Callable, Scenario};

/// The scenario in which each of the `calls` has the caller that the test has given it.
pub(crate) fn scenario_of_functions(calls: &[Callable]) -> Scenario {
    let of = |caller| (0..calls.len()).filter(|call| calls[*call].caller == caller).collect::<Vec<_>>();
    let callers = (1..=calls.iter().map(|call| call.caller).max().unwrap_or(0)).map(of).collect();
    Scenario { race: calls[0].race, callers, after: of(0), ..Scenario::default() }
}

/// Searches the one scenario of the `calls`, in one of so many `parts` of the time that is left.
pub(super) fn explore(driver: &mut Driver, survey: &mut Survey, calls: &[Callable], parts: u32) -> Result<(), Stop> {
    let scenario = scenario_of_functions(calls);
    let (name, settings) =
        (format!("a race of {}", count(scenario.racing_slots().len() as u64, "call")), settings_for(survey, scenario));
    if let Some(problem) = check_serial_order(driver, &settings, calls)? {
        survey.races.doubt(problem);
        return Ok(());
    }
    let (searched, time) = (Searched::for_failure(settings, &driver.budget), driver.time_left() / parts);
    let searched = find_failure(driver, searched, Pass::Second, time)?;
    if let Some(finding) = confirmed(driver, &searched, &searched.found_after())? {
        return Err(Stop::Failed(Box::new(finding)));
    }
    survey.races.add(&searched, &name);
    let coverage = searched.sampler.coverage();
    if !coverage.has_baseline() {
        survey.races.doubt(format!("the baseline of {name} is incomplete (see {})", driver.budget.limiting_option()));
    }
    let delays = coverage.complete.map(|bound| bound.delays as u64).filter(|delays| *delays > 0);
    survey.races.claims.push(name);
    survey
        .races
        .claims
        .extend(delays.map(|delays| format!("exhaustive up to {} for one seed", count(delays, "delay"))));
    Ok(())
}
