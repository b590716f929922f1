//! Decides whether a failing schedule is a failure or a risk.
//!
//! A failing schedule is minimised first, and is a `RISK` if it still needs a harsher condition. The search then goes on without that
//! condition, so that the risk hides no failure. After a finding that is accepted at once, the search goes on with the condition.

use super::{Stop, Survey};
use crate::{
    driver::Driver,
    execution::{Execution, Failure},
    need::Halt,
    risk::Risk,
    search::minimise::{Finding, confirm},
};
use delay_sim::wire::{End, Explorer, Fact, Schedule, Settings, Switch};

/// A task's panic counts as intended if this many schedules without delays have it too.
const INTENDED_PANIC_SEEDS: u64 = 8;

impl Survey {
    /// Minimises a failing schedule. Keeps the finding if it is a risk, and stops the exploration otherwise.
    pub(crate) fn classify(
        &mut self,
        driver: &mut Driver,
        schedule: &Schedule,
        failure: &Execution,
        origin: &str,
    ) -> Result<(), Stop> {
        let finding = self.finding(driver, schedule, failure, origin)?;
        self.keep(driver, finding)
    }

    /// Minimises a failing schedule, and works out which risks it needs.
    pub(crate) fn finding(
        &self,
        driver: &mut Driver,
        schedule: &Schedule,
        failure: &Execution,
        origin: &str,
    ) -> Result<Finding, Stop> {
        let mut finding = confirm(driver, schedule, failure, origin)?.map_err(Stop::Unconfirmed)?;
        // A broken server makes every schedule fail, and so can the data or the files that earlier schedules have left.
        if self.first.has(Fact::UsesServer) || self.first.has(Fact::LeavesFiles) {
            driver.check_default(&self.default)?;
        }
        if self.requested.has(Switch::DataRaces) {
            explain_by_memory(driver, &mut finding)?;
        }
        let is_intended = finding.execution.has(Fact::IgnoresJoin) || is_intended_panic(driver, &finding)?;
        let is_needed = |risk: &Risk| risk.occurs_in(&finding.execution) && (*risk != Risk::TaskPanics || is_intended);
        finding.risks = Risk::ALL.into_iter().filter(is_needed).collect();
        Ok(finding)
    }

    /// Keeps a finding that is a risk, and stops the exploration at any other.
    pub(crate) fn keep(&mut self, driver: &mut Driver, mut finding: Finding) -> Result<(), Stop> {
        if finding.fails_test(&self.denied) {
            return Err(Stop::Failed(Box::new(finding)));
        }
        let name = driver.name(finding.principal_risk(), &finding.schedule, &finding.execution)?;
        finding.is_accepted = name.is_some_and(|name| driver.accepted.add(&name));
        self.risks.push(finding);
        Ok(())
    }
}

/// Repeats a `finding` of another search with the check for data races. If the new execution fails after a race or a use of freed
/// memory, the finding takes that execution, because its report shows both accesses.
fn explain_by_memory(driver: &mut Driver, finding: &mut Finding) -> Result<(), Halt> {
    let Settings { scenario: None, trial: None, pair: None, incident: None, .. } = finding.schedule.settings else {
        return Ok(());
    };
    if finding.execution.culprit().is_none() {
        let schedule = finding.schedule.with(Switch::DataRaces);
        let execution = driver.narrate(&schedule)?;
        if execution.culprit().is_some() && execution.failure().is_some_and(|failure| failure != Failure::DataRace) {
            (finding.schedule, finding.execution) = (schedule, execution);
        }
    }
    Ok(())
}

/// Whether the failure is a task's panic that also occurs without any delay or fault, once the tasks are left to finish.
fn is_intended_panic(driver: &mut Driver, finding: &Finding) -> Result<bool, Halt> {
    let Some(panic) = finding.execution.unjoined_panic() else { return Ok(false) };
    let lingering = Settings { incident: None, ..finding.schedule.settings.with(Switch::Lingers) };
    for (offset, explorer) in (0..INTENDED_PANIC_SEEDS).zip(Explorer::ALL.iter().cycle()) {
        let settings = Settings { explorer: *explorer, ..lingering.clone() };
        let execution = driver.run_to_end(&Schedule::new(settings, finding.schedule.seed + offset, Vec::new()))?;
        if execution.end != End::TimedOut && !execution.panics().contains(&panic) {
            return Ok(false);
        }
    }
    Ok(true)
}
