//! Races that no test exercises: those of `delay_testkit::race`, of a list of operations, and of `--race-requests`.
//!
//! The default schedule of a test runs all calls serially, and reports what can be called. From that, this module makes
//! *scenarios*, and gives each a search of its own. `oracle.rs` judges every execution of a scenario.

mod lists;
mod masks;
mod oracle;
mod orders;
mod requests;
mod values;

#[cfg(test)]
mod tests;

use crate::{
    driver::{Driver, Runner},
    minimise::{Finding, confirm},
    risk::Risk,
    search::{Pass, Searched, find_failure},
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::{
    scenario::{Callable, Form, PANICS, REQUESTS, Scenario, Status},
    wire::{Fact, Schedule, Settings, Switch},
};
pub(crate) use oracle::Oracle;
pub use oracle::{Mismatch, Row};
pub use requests::{PAIR_SEPARATOR, pair_name};
use std::{collections::BTreeMap, io};

/// A search of every single delay in one scenario ends after this many schedules.
const BOUNDED_SCHEDULES_MAX: u64 = 400;

/// What the races of a test have covered.
#[derive(Default, Debug)]
pub(crate) struct Races {
    /// The concurrent and the serial ones.
    pub(crate) schedules: u64,
    /// For the summary of a pass.
    pub(crate) claims: Vec<String>,
    /// For the details.
    pub(crate) lines: Vec<String>,
    /// The reasons why the baseline is incomplete.
    pub(crate) doubts: Vec<String>,
}

impl Races {
    fn doubt(&mut self, text: String) {
        self.doubts.extend((!self.doubts.contains(&text)).then_some(text));
    }

    /// Counts a search that has found nothing. `name` says what it has raced.
    fn add(&mut self, searched: &Searched, name: &str) {
        self.schedules += searched.schedules();
        for why in &searched.unknown {
            self.doubt(format!("under some schedules of {name}, {why}"));
        }
    }
}

/// The settings of a search of a `scenario`. Nothing happens in it that could not happen to the serial orders.
fn settings_for(survey: &Survey, scenario: Scenario) -> Settings {
    let harsher = [Risk::Flavor, Risk::ShortIo, Risk::SlowTasks, Risk::Cancellation, Risk::Yields];
    let settings = Risk::excluded(&harsher, &survey.default.settings).without(Switch::RealTime);
    Settings { scenario: Some(scenario), faults: Vec::new(), ..settings }
}

fn default_schedule<R: Runner>(driver: &Driver<R>, settings: &Settings) -> Schedule {
    Schedule::new(settings.clone(), driver.budget.seed, Vec::new())
}

/// Minimises the schedule that a search has found.
fn confirmed<R: Runner>(driver: &mut Driver<R>, searched: &Searched, origin: &str) -> Result<Option<Finding>, Stop> {
    let Some((schedule, execution)) = &searched.found else { return Ok(None) };
    confirm(driver, schedule, execution, origin)?.map(Some).map_err(Stop::NotRepeatable)
}

/// Runs the calls of a scenario in their own order. Says what is wrong if those that should return do not.
fn check_serial_order<R: Runner>(
    driver: &mut Driver<R>,
    settings: &Settings,
    calls: &[Callable],
) -> io::Result<Option<String>> {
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

/// Searches the one scenario of `delay_testkit::race`, in one of so many `parts` of the time that is left.
fn race_functions<R: Runner>(
    driver: &mut Driver<R>,
    survey: &mut Survey,
    calls: &[Callable],
    parts: u32,
) -> Result<(), Stop> {
    let of = |caller| (0..calls.len()).filter(|call| calls[*call].caller == caller).collect::<Vec<_>>();
    let callers = (1..=calls.iter().map(|call| call.caller).max().unwrap_or(0)).map(of).collect();
    let scenario = Scenario { race: calls[0].race, callers, after: of(0), ..Scenario::default() };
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
    survey.races.claims.extend(delays.map(|delays| format!("one seed complete up to {}", count(delays, "delay"))));
    Ok(())
}

/// Whether the test has anything that [`explore`] would race.
pub(crate) fn applies(survey: &Survey) -> bool {
    !survey.first.callables.is_empty()
}

/// Searches all races of a test, and adds the results to `survey`.
pub(crate) fn explore<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey) -> Result<(), Stop> {
    let mut races = BTreeMap::<u32, Vec<Callable>>::new();
    for callable in survey.first.callables.iter().filter(|callable| !callable.role.is_set_up()) {
        races.entry(callable.race).or_default().push(callable.clone());
    }
    let requests = races.remove(&REQUESTS).unwrap_or_default();
    driver.oracle.requests = Some(requests.clone());
    for (calls, parts) in races.values().zip((1..=races.len() as u32).rev()) {
        match calls[0].form {
            Form::Operations => lists::explore(driver, survey, calls, parts)?,
            Form::Functions | Form::Requests => race_functions(driver, survey, calls, parts)?,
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
    if !masked.is_empty() {
        races.claims.push(format!("masks on the results of {}", count(masked.len() as u64, "call")));
        races
            .lines
            .push(format!("masked, because they differ between runs of one serial order: {}", masked.join("; ")));
    }
    Ok(())
}
