//! Searches a test with random incidents, which are combinations of faults and their timing. This is the first search of a test
//! that allows faults on its network or its nodes, or states their latency.
//!
//! Incidents find most bugs of a *cluster*, which is such a test with nodes. So they get most of its time, and its other searches
//! stop when their part is used up, even if their baseline is incomplete.

use crate::{
    driver::{Driver, budget::Budget, shares::Work},
    execution::Outcome,
    need::Need,
    risk::Risk,
    search::{
        Pass,
        random_incidents::{Incidents, applies, is_cluster},
    },
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::wire::{End, Fact};
use std::time::Duration;

/// Incidents do this much work in the ordinary build, which takes a few seconds, before the test asks for a fast build.
const TRIAL_WORK: u64 = 4_000_000;

/// A fast build is worth its compile time if the required incidents cost this many steps, or if the user's budget is this long.
const FAST_BUILD_WORK_MIN: u64 = 30_000_000;
const FAST_BUILD_TIME_MIN: Duration = Duration::from_secs(10);

/// Searches random incidents. With a budget that the user has set, they run both before and after the baseline.
pub(crate) fn explore(driver: &mut Driver, survey: &mut Survey, pass: Pass) -> Result<(), Stop> {
    let is_over = driver.budget.is_default() && pass != Pass::First || survey.has_outage_risk();
    if !applies(&survey.first) || driver.budget.max_delays == Some(0) {
        return Ok(());
    }
    if survey.incidents.is_none() && !is_over {
        survey.incidents = Incidents::measure(driver, &survey.default.settings)?;
    }
    let Some(mut incidents) = survey.incidents.take() else { return Ok(()) };
    driver.budget.is_cluster = is_cluster(&survey.first);
    let work = if pass == Pass::First { Work::FirstIncidents } else { Work::LaterIncidents };
    let result = driver.with_incident_time(work, |driver, time| {
        search(&mut incidents, driver, survey, if is_over { Duration::ZERO } else { time })?;
        Ok(!survey.has_outage_risk() && !incidents.is_done(driver))
    });
    survey.incidents = Some(incidents);
    result
}

/// Whether the rest of the `incidents` would take so long that a fast build of the test is worth its compile time.
fn fast_build_pays(incidents: &Incidents, budget: &Budget) -> bool {
    let work_each = incidents.work / incidents.samples.max(1);
    let has_much_work = budget.time.is_some() && budget.samples.is_none()
        || work_each.saturating_mul(incidents.required(budget)) >= FAST_BUILD_WORK_MIN;
    incidents.work >= TRIAL_WORK && has_much_work && budget.time.is_none_or(|time| time >= FAST_BUILD_TIME_MIN)
}

/// Takes samples for at most this much `time`.
fn search(incidents: &mut Incidents, driver: &mut Driver, survey: &mut Survey, time: Duration) -> Result<(), Stop> {
    let deadline = driver.runner.elapsed().saturating_add(time);
    while driver.runner.elapsed() < deadline && !incidents.is_done(driver) && !driver.runner.is_interrupted() {
        // The test begins anew after the build, and would lose its findings.
        let may_ask = driver.budget.may_ask_for_fast_build && survey.risks.is_empty() && !driver.has_known_failures();
        if may_ask && driver.budget.is_cluster && fast_build_pays(incidents, &driver.budget) {
            return Err(Need::FastBuild.into());
        }
        incidents.settings = survey.without_known_risks(&incidents.settings);
        let (budget, limits) = (driver.budget, driver.budget.limits(driver.time_left()));
        let upcoming = |ahead| incidents.sample(&budget, budget.incident_number(incidents.samples + ahead));
        driver.runner.run_ahead(&upcoming, limits, &driver.shortcuts.allowed());
        let requested = upcoming(0);
        let execution = driver.run(&requested, limits)?;
        // The end of the budget may cut the last sample short.
        if execution.end == End::TimedOut && driver.time_left().is_zero() {
            break;
        }
        incidents.samples += 1;
        incidents.work += execution.work();
        driver.faults.add(&execution);
        if driver.is_new_failure(&requested, &execution)? {
            let origin = format!("found after {}", count(incidents.samples, "random incident"));
            driver.runner.announce_failure(&execution, execution.first_panic(&driver.expected_panics()), &origin)?;
            driver.check_default(&survey.default)?;
            survey.classify(driver, &execution.resolved(&requested), &execution, &origin)?;
            // The other searches go on with the milder faults.
            if survey.has_outage_risk() {
                break;
            }
        } else if let Outcome::Unknown(why) = &execution.outcome {
            let can_fail_the_run = !execution.has(Fact::HasUnstatedOutage) || survey.is_denied(Risk::Outages);
            let undecided = incidents.unknown.entry(why.clone()).or_default();
            undecided.incidents += 1;
            undecided.can_fail_the_run |= can_fail_the_run;
            if execution.end == End::Cut || execution.fails_after_leaps() {
                incidents.first_cut.get_or_insert_with(|| execution.resolved(&requested));
            }
        }
    }
    Ok(())
}
