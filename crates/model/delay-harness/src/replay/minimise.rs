//! Makes a counterexample small: fewest deviations, then fewest delays, then fewest faults, then fewest steps. Every candidate is run live.
//!
//! The work is bounded by counts of states and candidates, so the result is the same on every machine unless the time
//! budget runs out first. A failure with many deviations, or a dead end, is first shrunk by `simplify.rs`,
//! which may add delays to remove a fault, or to include the repair of one.
//!
//! Source: delta debugging over the deviations, after a search that is exact where it fits its bound: SES below the
//! finding's number of delays.

use super::{interventions, simplify::simplify};
use delay_core::live::{Options, Status, has_ever_returned};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Program, Ran,
        budget::{Budget, Meter},
        execution::driven::Position,
        finding,
        liveness::dead_end::{Walks, is_tangled},
        run,
        saved::Keep,
        search,
    },
};
use delay_formats::{
    settings::{Algorithm, Cache, Limits, Settings},
    shrink::remove_unneeded,
    verdict::{Conclusion, Deviation, Finding, Goal, Stop, Violation},
};
use std::convert::Infallible;

/// States the exact search for fewer delays may visit; a count, so that the result is the same on every machine that has the time.
const STATES_MAX: u64 = 20_000;
/// Candidates tried for fewer steps.
const SHIFTS_MAX: u32 = 400;

/// Whether minimising includes the exhaustive search for a schedule with fewer delays.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExactSearch {
    /// The normal case.
    Run,
    /// For a failure that has been minimised before, from another schedule. The exhaustive search always starts from the default
    /// schedule, so a second search would mostly visit the same states again.
    Skip,
}

/// Looks for a simpler schedule with the same failure. Two kinds of liveness failure are returned unchanged:
///
/// - An endless loop (`Lasso`), because fewer delays would lead to a different loop.
/// - A monitor that has waited too long (`Temperature`), because a schedule with few delays can starve a task, so a long wait in
///   that schedule would not show a bug.
pub fn minimise(
    program: Program<'_>,
    explorer: &AnyExplorer,
    finding: &Finding,
    max_delays: Option<u32>,
    exact_search: ExactSearch,
    budget: &Budget<'_>,
) -> Finding {
    let finding = finding.clone();
    if matches!(finding.violation, Violation::Lasso { .. } | Violation::Temperature { .. }) {
        return finding;
    }
    let program = Program { options: Options { temperature: None, ..program.options }, ..program };
    if let Violation::DeadEnd { at, .. } = finding.violation {
        let finding = simplified(&program, explorer, &finding, budget)
            .or_else(|| first_dead_end(&program, explorer, &finding, at.goal, budget))
            .unwrap_or(finding);
        let unlimited = budget.unlimited();
        return Walks { live: &mut program.live(), explorer, meter: &mut unlimited.meter() }
            .until_the_body_waits(&finding)
            .unwrap_or(finding);
    }
    let exceeds_bound = |finding: &Finding| max_delays.is_some_and(|bound| finding.delays() > bound);
    let needs_simplifying = is_tangled(&finding.deviations) || exceeds_bound(&finding);
    let simpler = needs_simplifying.then(|| simplified(&program, explorer, &finding, budget));
    let simpler = simpler.flatten().unwrap_or(finding);
    let budget = &budget.allowance();
    let finding = match exact_search {
        ExactSearch::Run => fewer_delays(&program, explorer, simpler.clone(), budget),
        ExactSearch::Skip => simpler.clone(),
    };
    let mut smaller = Smaller { live: program.live(), explorer, meter: budget.meter(), best: finding };
    smaller.drop_deviations();
    smaller.spend_less();
    smaller.shift();
    // Saving a few delays must not cost a deviation, because deviations decide whether the failure is within the bound.
    let count = |finding| deviation_count(&program, explorer, finding);
    if exceeds_bound(&smaller.best) && count(&simpler) < count(&smaller.best) { simpler } else { smaller.best }
}

/// How many deviations a finding has. If the finding does not repeat, each of its delays counts as one.
pub fn deviation_count(program: &Program<'_>, explorer: &AnyExplorer, finding: &Finding) -> u64 {
    let mut live = program.live();
    live.set_recording(true);
    let all = interventions::read(&mut live, explorer, &Position::of(finding));
    all.map_or(finding.delays().into(), |all| interventions::count(&all))
}

fn simplified(
    program: &Program<'_>,
    explorer: &AnyExplorer,
    finding: &Finding,
    budget: &Budget<'_>,
) -> Option<Finding> {
    simplify(&mut program.live(), explorer, finding, &budget.second_round())
}

/// The first dead end of a tangled execution, for which the search has only confirmed some dead end. A hang has no first one.
fn first_dead_end(
    program: &Program<'_>,
    explorer: &AnyExplorer,
    finding: &Finding,
    goal: Goal,
    budget: &Budget<'_>,
) -> Option<Finding> {
    if !is_tangled(&finding.deviations) || goal == Goal::Body && !has_ever_returned() {
        return None;
    }
    let mut walks = Walks { live: &mut program.live(), explorer, meter: &mut budget.second_round().meter() };
    walks.locate_from(Some(0), &Position::of(finding), goal, &mut None)
}

/// The execution with the fewest delays, if an exhaustive search below the finding's number meets one in time.
fn fewer_delays(program: &Program<'_>, explorer: &AnyExplorer, finding: Finding, budget: &Budget<'_>) -> Finding {
    let Some(below) = finding.delays().checked_sub(1) else { return finding };
    let settings =
        Settings { mode: Algorithm::Ses, cache: Cache::State, max_delays: Some(below), ..Settings::default() };
    let limits = Limits { states: Some(STATES_MAX), ..budget.limits() };
    match search(*program, explorer, &settings, &budget.with_limits(limits), &Keep::nowhere()).stop {
        Conclusion::Finished(Stop::Found(found)) if found.violation.is_like(&finding.violation) => found,
        _ => finding,
    }
}

struct Smaller<'x, 'b> {
    live: delay_core::live::Live<'b>,
    explorer: &'x AnyExplorer,
    meter: Meter<'x>,
    best: Finding,
}

impl Smaller<'_, '_> {
    /// Runs a candidate. None if it does not show the same violation.
    fn attempt(&mut self, deviations: &[Deviation]) -> Option<Finding> {
        if self.meter.is_spent() {
            return None;
        }
        let ran = run(&mut self.live, self.explorer, deviations, None, &mut self.meter);
        let violation = self.live.violation().filter(|_| ran == Ran::Through(Status::Violated))?;
        violation.is_like(&self.best.violation).then(|| finding(&self.live, deviations.to_vec()))
    }

    /// Leaves out deviations, ever fewer at a time.
    fn drop_deviations(&mut self) {
        let Ok(_) = remove_unneeded(self.best.deviations.clone(), |fewer| {
            Ok::<_, Infallible>(self.attempt(fewer).map(|found| self.best = found).is_some())
        });
    }

    /// Spends fewer delays at each deviation.
    fn spend_less(&mut self) {
        for at in 0..self.best.deviations.len() {
            for delays in 1..self.best.deviations[at].delays {
                let mut less = self.best.deviations.clone();
                less[at].delays = delays;
                if let Some(found) = self.attempt(&less) {
                    self.best = found;
                    break;
                }
            }
        }
    }

    /// Moves deviations, last first, keeping what needs fewer faults, or makes the execution shorter.
    fn shift(&mut self) {
        let mut left = SHIFTS_MAX;
        for at in (0..self.best.deviations.len()).rev() {
            let from = at.checked_sub(1).map_or(0, |before| self.best.deviations[before].step + 1);
            let to = self.best.deviations.get(at + 1).map_or(self.best.steps as u32, |after| after.step);
            for step in from..to {
                if left == 0 || at >= self.best.deviations.len() {
                    return;
                }
                left -= 1;
                let mut moved = self.best.deviations.clone();
                moved[at].step = step;
                if let Some(found) = self
                    .attempt(&moved)
                    .filter(|found| (found.faults, found.steps) < (self.best.faults, self.best.steps))
                {
                    self.best = found;
                }
            }
        }
    }
}
