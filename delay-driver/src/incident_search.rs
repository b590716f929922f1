//! The first search of a test that allows faults on its network or its nodes, or states their latency: random incidents.

use crate::{
    driver::{Driver, Runner},
    execution::Outcome,
    random_incidents::{Incidents, applies},
    risk::Risk,
    search::Pass,
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::wire::Fact;
use std::time::Duration;

/// With the default budget, incidents get up to this much time on top of it. In a test with nodes they may also use half of the budget.
const DEFAULT_TIME: Duration = Duration::from_secs(10);

/// Searches random incidents. Of a budget that the user has set, they get a quarter before the baseline and most of the rest after it.
pub(crate) fn explore<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey, pass: Pass) -> Result<(), Stop> {
    let is_default = driver.budget.is_default();
    let is_over = is_default && pass == Pass::Second || survey.has_outage_risk();
    if is_over || !applies(&survey.first) || driver.budget.max_delays == Some(0) {
        return Ok(());
    }
    if survey.incidents.is_none() {
        survey.incidents = Incidents::measure(driver, &survey.default.settings)?;
    }
    let Some(mut incidents) = survey.incidents.take() else { return Ok(()) };
    let (before, began) = (driver.budget.extra, driver.runner.elapsed());
    driver.budget.extra += DEFAULT_TIME;
    let quarters = match pass {
        // Nodes have more kinds of faults and environments, so their incidents need more samples to meet each combination.
        Pass::First if is_default && survey.first.has(Fact::HasNodes) => 3,
        Pass::First if is_default => 2,
        Pass::First => 1,
        Pass::Second => 3,
    };
    let share = driver.time_left() / 4 * quarters;
    let result = search(&mut incidents, driver, survey, began.saturating_add(share));
    // The other searches get back the time of the incidents and of minimising, except for the part that came from their budget.
    let used = driver.runner.elapsed().saturating_sub(began);
    driver.budget.extra = before + used.saturating_sub(used.min(share).saturating_sub(DEFAULT_TIME));
    driver.runner.renew_deadline();
    survey.incidents = Some(incidents);
    result
}

/// Takes samples until the runner's clock reaches the `deadline`.
fn search<R: Runner>(
    incidents: &mut Incidents,
    driver: &mut Driver<R>,
    survey: &mut Survey,
    deadline: Duration,
) -> Result<(), Stop> {
    while !incidents.is_done(driver) && driver.runner.elapsed() < deadline && !driver.runner.is_interrupted() {
        incidents.settings = survey.without_known_risks(&incidents.settings);
        let (budget, limits) = (driver.budget, driver.budget.limits(driver.time_left()));
        let upcoming = |ahead| incidents.sample(&budget, budget.incident_number(incidents.samples + ahead));
        driver.runner.run_ahead(&upcoming, limits);
        let requested = upcoming(0);
        let execution = driver.run(&requested, limits)?;
        incidents.samples += 1;
        driver.faults.add(&execution);
        if driver.is_new_failure(&requested, &execution)? {
            driver.check_default(&survey.default)?;
            let origin = format!("found after {}", count(incidents.samples, "random incident"));
            survey.classify(driver, &execution.resolved(&requested), &execution, &origin)?;
            // The other searches go on with the milder faults.
            if survey.has_outage_risk() {
                break;
            }
        // The end of the budget may cut the last sample short.
        } else if let Outcome::Unknown(why) = &execution.outcome
            && !(execution.has(Fact::TimedOut) && driver.time_left().is_zero())
        {
            let can_fail_the_run = !execution.has(Fact::HasUnstatedOutage) || survey.is_denied(Risk::Outages);
            *incidents.unknown.entry(why.clone()).or_default() |= can_fail_the_run;
        }
    }
    Ok(())
}
