//! Runs the extra executions that the report of a cluster's failure needs: the failing execution again with the program's log
//! events, and some passing executions to compare it with.
//!
//! The closest passing executions each lack one of the faults. Those alone would make every election look suspicious, so a few
//! other random incidents show what the cluster does when it survives its faults.

use crate::{
    driver::{Driver, budget::Budget},
    execution::Execution,
    need::Halt,
    search::{minimise::Finding, random_incidents::Incidents},
};
use delay_sim::wire::{Limits, Schedule};
use std::time::Duration;

/// No further passing execution is narrated after this many steps, which take a few seconds.
const STEPS_MAX: u32 = 6_000_000;
/// How many other incidents are tried.
const OTHER_INCIDENTS: u64 = 6;

/// How a schedule ends without one of its faults or delays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Without {
    Passes,
    FailsAlike,
    /// The execution has another failure, or no verdict.
    FailsOtherwise,
}

/// What a report compares.
#[derive(Default, Debug)]
pub struct Contrast {
    /// The failing execution with its log events. There is none if recording those has changed the outcome.
    pub logged: Option<Execution>,
    /// These executions have only their timelines and stacks.
    pub passing: Vec<Execution>,
    /// For each fault of the incident, or else for each deviation.
    pub without: Vec<Without>,
}

/// The `schedule` without each of its faults, or else without each of its deviations.
fn with_one_less(schedule: &Schedule) -> Vec<Schedule> {
    let (faults, deviations) = (schedule.injections(), &schedule.deviations);
    let without_fault = |at| schedule.with_injections(&[&faults[..at], &faults[at + 1..]].concat());
    let without_deviation =
        |at| Schedule { deviations: [&deviations[..at], &deviations[at + 1..]].concat(), ..schedule.clone() };
    (0..faults.len()).map(without_fault).chain((0..deviations.len()).map(without_deviation)).collect()
}

impl Driver {
    /// Records log events up to the `log_level` of [`Limits`]. The result is empty for a `finding` without a timeline, and depends
    /// only on that finding, so a replay gets the same report.
    pub fn contrast(&mut self, Finding { schedule, execution, .. }: &Finding, log_level: u8) -> Result<Contrast, Halt> {
        let (mut contrast, quick) = (Contrast::default(), self.budget.limits(Duration::MAX));
        if execution.timeline.is_empty() || self.runner.is_interrupted() {
            return Ok(contrast);
        }
        self.runner.renew_deadline();
        let (expected, mut narrated) = (self.expected_panics(), Limits { is_narrated: true, log_level, ..quick });
        let is_same = |it: &Execution| {
            it.ends_like(execution, &expected)
                && it.injections().len() == execution.injections().len()
                && it.taken.len() == execution.taken.len()
        };
        if execution.totals.steps <= STEPS_MAX {
            contrast.logged = Some(self.execute(schedule, narrated)?).filter(is_same);
        }
        if execution.failure().is_none() {
            return Ok(contrast);
        }
        if contrast.logged.is_none() {
            narrated.log_level = 0;
        }
        let mut candidates = with_one_less(schedule);
        let closest = candidates.len();
        if schedule.settings.incident.is_some()
            && let Some(incidents) = Incidents::measure(self, &schedule.settings)?
        {
            let budget = Budget { seed: schedule.seed, ..self.budget };
            candidates.extend((1..=OTHER_INCIDENTS).map(|nth| incidents.sample(&budget, nth)));
        }
        let mut steps = 0;
        for (at, candidate) in candidates.iter().enumerate() {
            if self.runner.is_interrupted() || at >= closest && steps > STEPS_MAX {
                break;
            }
            let other = self.execute(candidate, quick)?;
            contrast.without.extend((at < closest).then(|| match other.passes() {
                true => Without::Passes,
                false if other.ends_like(execution, &expected) => Without::FailsAlike,
                false => Without::FailsOtherwise,
            }));
            steps = steps.saturating_add(other.totals.steps);
            if other.passes() && steps <= STEPS_MAX {
                let Execution { timeline, stacks, outcome, .. } = self.execute(&other.resolved(candidate), narrated)?;
                contrast.passing.extend(
                    Some(Execution { outcome, stacks, timeline, ..Execution::default() }).filter(Execution::passes),
                );
            }
        }
        Ok(contrast)
    }
}
