//! The searches of one test, in order: as the test is written, on several threads, with a late task, and with forced yields.
//!
//! Each phase decides from the default execution whether it applies. After a risk, a phase starts again without that risk.

use crate::{
    budget::SIDE_SEARCH_SHARE,
    driver::{Driver, Runner},
    execution::Execution,
    risk::Risk,
    search::{find_execution, find_failure},
    strategies::Sampler,
    survey::{MultiThread, Stop, Survey, may_postpone},
};
use delay_sim::wire::{Fact, Schedule, Settings, Switch};
use std::{io, time::Duration};

/// If this many schedules fail on several threads and none passes, the test is taken to depend on its flavor.
const FLAVOR_SCHEDULES: u64 = 32;

/// The search with a late task is sure of this much time, including overtime, but of no more than half of the test's.
const LATENESS_BASELINE_TIME: Duration = Duration::from_secs(5);

/// The last argument is the time to leave for later phases.
type Phase<R> = fn(&mut Driver<R>, &mut Survey, Duration) -> Result<(), Stop>;

/// Runs all phases, and adds their results to `survey`.
pub fn explore<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey) -> Result<(), Stop> {
    loop {
        let for_lateness = survey.lateness_settings().map_or(Duration::ZERO, |_| time_for_lateness(driver));
        let for_yields = survey.yield_settings().map_or(Duration::ZERO, |_| driver.time_left() / SIDE_SEARCH_SHARE);
        let phases: [(Phase<R>, Duration); 4] = [
            (as_written, for_lateness + for_yields),
            (on_several_threads, for_lateness + for_yields),
            (with_a_late_task, for_yields),
            (with_forced_yields, Duration::ZERO),
        ];
        for (phase, reserved) in phases {
            phase(driver, survey, reserved)?;
        }
        if !survey.is_postponed() || survey.risks.is_empty() && may_postpone(driver) {
            return Ok(());
        }
        // The second pass follows at once if there is a risk to report, or if the test would get no further later.
        driver.budget.is_first_pass = false;
        survey.multi_thread = MultiThread::NotTried;
    }
}

/// The time that earlier phases leave for the one with a late task, so that their samples do not crowd out its baseline.
fn time_for_lateness<R: Runner>(driver: &Driver<R>) -> Duration {
    let time_left = driver.time_left();
    let overtime = driver.baseline_time_left().saturating_sub(time_left);
    (time_left / 2).min(LATENESS_BASELINE_TIME).saturating_sub(overtime).max(time_left / SIDE_SEARCH_SHARE)
}

/// Whether the test leaves its flavor open, and has tasks that several threads could run.
fn may_use_several_threads(first: &Execution) -> bool {
    first.has(Fact::MayConvert) && first.has(Fact::HasTasks) && !first.has(Fact::PausesTime)
}

fn as_written<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey, reserved: Duration) -> Result<(), Stop> {
    // Without races or `select!`, a seed changes only hash orders and random numbers. Those are for a user who asks for a longer search.
    let first = &survey.first;
    let wants_seeds = first.has(Fact::Selects) || first.has(Fact::HasRuntime) && !driver.budget.is_default();
    if !first.has(Fact::HasOrders) && !wants_seeds {
        return Ok(());
    }
    let flavors = if may_use_several_threads(first) { 2 } else { 1 };
    loop {
        let time = driver.time_left().saturating_sub(reserved) / flavors;
        let searched = find_failure(driver, &survey.without_known_risks(&survey.default.settings), time)?;
        let Some((schedule, execution)) = &searched.found else {
            survey.as_written = Some(searched);
            return Ok(());
        };
        driver.check_default(&survey.default)?;
        survey.classify(driver, schedule, execution, &searched.found_after())?;
    }
}

fn on_several_threads<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey, reserved: Duration) -> Result<(), Stop> {
    if !may_use_several_threads(&survey.first) {
        return Ok(());
    }
    let punctual = Risk::excluded(&Risk::SIDE_SEARCHES, &survey.requested);
    while let settings = survey.without_known_risks(&punctual)
        && !settings.has(Switch::AsWritten)
    {
        let searched = find_failure(driver, &settings, driver.time_left().saturating_sub(reserved))?;
        let Some((schedule, execution)) = &searched.found else {
            survey.multi_thread = MultiThread::Searched(Box::new(searched));
            break;
        };
        // The seed alone may be the cause, and then the failure is no risk.
        let one_thread = Schedule::new(schedule.settings.with(Switch::AsWritten), schedule.seed, Vec::new());
        let on_one_thread = driver.run_to_end(&one_thread)?;
        if on_one_thread.failure().is_some() {
            survey.classify(driver, &one_thread, &on_one_thread, &searched.found_after())?;
            continue;
        }
        if searched.schedules() == 1
            && let Some(result) = unless_a_schedule_passes(driver, settings, schedule)?
        {
            survey.multi_thread = result;
            break;
        }
        survey.classify(driver, schedule, execution, &searched.found_after())?;
    }
    Ok(())
}

/// The result of a phase whose first schedule on several threads is `failing`, or `None` if another schedule passes there.
fn unless_a_schedule_passes<R: Runner>(
    driver: &mut Driver<R>,
    settings: Settings,
    failing: &Schedule,
) -> io::Result<Option<MultiThread>> {
    let (sampler, time) = (Sampler::new(settings, &driver.budget), driver.time_left());
    let mut searched = find_execution(driver, sampler, FLAVOR_SCHEDULES, time, Execution::passes)?;
    if searched.found.is_some() {
        return Ok(None);
    }
    if searched.schedules() >= FLAVOR_SCHEDULES || searched.sampler.has_done_enough() {
        return Ok(Some(MultiThread::AlwaysFails(failing.clone())));
    }
    searched.unknown.insert("it fails, and the time ran out before a passing schedule was found".to_owned());
    searched.is_postponed = driver.budget.is_first_pass;
    Ok(Some(MultiThread::Searched(Box::new(searched))))
}

/// One task is late, for another task's timer or for its own.
fn with_a_late_task<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey, reserved: Duration) -> Result<(), Stop> {
    survey.late.clear();
    // A second pass begins anew, so a first pass that has more to do can skip this phase.
    let Some(requested) = survey.lateness_settings().filter(|_| !survey.is_postponed()) else { return Ok(()) };
    let works_on_several_threads = survey.multi_thread_search().is_some_and(|searched| searched.unknown.is_empty());
    let mut flavors = Vec::from_iter(works_on_several_threads.then(|| requested.clone()));
    flavors.push(requested.with(Switch::AsWritten));
    while let Some(settings) = flavors.last().map(|it| remaining_lateness(survey, it)).filter(Settings::has_lateness) {
        let time = driver.time_left().saturating_sub(reserved) / flavors.len() as u32;
        let searched = find_failure(driver, &settings, time)?;
        if let Some((schedule, execution)) = &searched.found {
            survey.classify(driver, schedule, execution, &searched.found_after())?;
        } else {
            survey.late.push(searched);
            flavors.pop();
        }
    }
    Ok(())
}

/// A slow task and a cancellation often show the same bug. So once either is found, the other is searched only if it is denied.
fn remaining_lateness(survey: &Survey, settings: &Settings) -> Settings {
    let is_found = survey.risks.iter().any(|finding| finding.execution.has(Fact::IsLate));
    let skipped = Risk::LATE.iter().filter(|risk| is_found && !survey.is_denied(**risk));
    Risk::excluded(skipped, &survey.without_known_risks(settings))
}

/// Tasks use up their cooperative budgets. That often shows the same bug as another risk, so after a risk this search runs
/// only if `yields` is denied.
fn with_forced_yields<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey, _: Duration) -> Result<(), Stop> {
    survey.yields = None;
    let Some(settings) = survey.yield_settings().filter(|_| !survey.is_postponed()) else { return Ok(()) };
    while survey.risks.is_empty() || survey.is_denied(Risk::Yields) {
        let searched = find_failure(driver, &survey.without_known_risks(&settings), driver.time_left())?;
        let Some((schedule, execution)) = &searched.found else {
            survey.yields = Some(searched);
            break;
        };
        survey.classify(driver, schedule, execution, &searched.found_after())?;
    }
    Ok(())
}
