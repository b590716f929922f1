//! Searches single scenarios of a list, and keeps their distinct failures in shrunk form.

use super::{ranges::Series, shrinking::smaller};
use crate::{
    driver::{Driver, budget::Budget},
    execution::{
        Execution,
        mismatch::{Severity, operation_of},
    },
    need::Halt,
    races::searches::{BOUNDED_SCHEDULES_MAX, default_schedule, settings_for},
    search::{Searched, find_bounded_failure},
    survey::{Stop, Survey},
};
use delay_sim::{
    scenario::{Callable, Scenario},
    wire::{Schedule, mix},
};
use std::{rc::Rc, time::Duration};

/// The maximum number of schedules for a random scenario, or for the single delays at a large size.
const SAMPLED_SCHEDULES_MAX: u64 = 40;

/// A failing scenario is reported as it is after this much time for shrinking.
const SHRINKING_TIME: Duration = Duration::from_secs(20);
/// Once the budget is spent, each failure after the first gets only this much.
const LATER_SHRINKING_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    EverySingleDelay,
    FirstSingleDelays,
    Samples,
}

/// How far the search of a scenario has got.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reach {
    Incomplete,
    Baseline,
    EverySingleDelay,
}

/// A failing schedule of a scenario.
pub(super) struct Found {
    scenario: Scenario,
    pub(super) schedule: Schedule,
    pub(super) execution: Rc<Execution>,
    /// How many scenarios had been searched.
    pub(super) after: u64,
}

pub(super) struct Racer<'a> {
    pub(super) driver: &'a mut Driver,
    pub(super) survey: &'a mut Survey,
    pub(super) calls: &'a [Callable],
    pub(super) series: Vec<Series>,
    pub(super) found: Vec<Found>,
    pub(super) scenarios: u64,
    /// Some pair has had too many single delays to try them all.
    pub(super) has_cut_a_pair: bool,
}

impl Racer<'_> {
    /// A scenario without observations.
    pub(super) fn scenario(&self, before: Vec<usize>, callers: Vec<Vec<usize>>) -> Scenario {
        Scenario { race: self.calls[0].race, before, callers, ..Scenario::default() }
    }

    pub(super) fn schedules(&self) -> u64 {
        self.survey.races.schedules + self.driver.oracle.serial_schedules
    }

    pub(super) fn has_baseline_time(&self) -> bool {
        !self.driver.baseline_time_left().is_zero() && !self.driver.runner.is_interrupted()
    }

    /// Whether the one failure that the user wants has been found. Only a more severe one could take its place.
    pub(super) fn has_enough(&self) -> bool {
        !self.found.is_empty() && !self.survey.wants_all_findings
    }

    /// The highest severity among the failures that make those of `scenario` old news. If the user wants all findings, those are the
    /// failures whose operations all race in `scenario`, with any arguments.
    pub(super) fn known_severity(&self, scenario: &Scenario) -> Option<Severity> {
        let operation = |call: &usize| operation_of(&self.calls[*call].name.0);
        let times =
            |it: &Scenario, call| it.callers.iter().flatten().filter(|it| operation(it) == operation(&call)).count();
        let is_part =
            |part: &Scenario| part.callers.iter().flatten().all(|it| times(part, *it) <= times(scenario, *it));
        let known = self.found.iter().filter(|it| !self.survey.wants_all_findings || is_part(&it.scenario));
        known.map(|it| severity(&it.execution)).min()
    }

    fn search(
        &mut self,
        scenario: &Scenario,
        depth: Depth,
        counts: impl Fn(Severity) -> bool,
    ) -> Result<Searched, Halt> {
        let (delays, schedules) = match depth {
            Depth::EverySingleDelay => (Some(1), BOUNDED_SCHEDULES_MAX),
            Depth::FirstSingleDelays => (Some(1), SAMPLED_SCHEDULES_MAX),
            Depth::Samples => (None, SAMPLED_SCHEDULES_MAX),
        };
        let max_delays = self.driver.budget.max_delays.into_iter().chain(delays).min();
        let (settings, budget) =
            (settings_for(self.survey, scenario.clone()), Budget { max_delays, ..self.driver.budget });
        find_bounded_failure(self.driver, settings, &budget, schedules, |it| counts(severity(it)))
    }

    /// Searches a scenario, and keeps its new failures.
    pub(super) fn race(&mut self, scenario: &Scenario, depth: Depth) -> Result<Reach, Stop> {
        self.scenarios += 1;
        while let known = self.known_severity(scenario)
            && known != Some(Severity::HangOrPanic)
        {
            let searched = self.search(scenario, depth, |it| known.is_none_or(|known| it < known))?;
            self.survey.races.add(&searched, "its operations");
            if let Some((schedule, execution)) = searched.found {
                let smallest = self
                    .shrink(Found { scenario: scenario.clone(), schedule, execution, after: self.scenarios }, depth)?;
                self.found.push(smallest);
                continue;
            }
            let coverage = searched.sampler.coverage();
            if coverage.complete.is_some_and(|bound| bound.delays >= 1) {
                return Ok(Reach::EverySingleDelay);
            }
            self.has_cut_a_pair |= scenario.racing_slots().len() == 2 && depth == Depth::EverySingleDelay;
            return Ok(if coverage.has_baseline() && !coverage.allows_no_delay {
                Reach::Baseline
            } else {
                Reach::Incomplete
            });
        }
        // A scenario that is passed over has to count, or a search whose scenarios are all known would never end.
        self.survey.races.schedules += 1;
        Ok(Reach::EverySingleDelay)
    }

    /// Removes calls, and moves racing calls before the race, for as long as a search still finds a failure that is as severe.
    fn shrink(&mut self, mut found: Found, depth: Depth) -> Result<Found, Halt> {
        let time = if self.found.is_empty() {
            SHRINKING_TIME
        } else {
            self.driver.time_left().clamp(LATER_SHRINKING_TIME, SHRINKING_TIME)
        };
        let (deadline, least) = (self.driver.runner.elapsed() + time, severity(&found.execution));
        let mut candidates = smaller(&found.scenario, &found.execution);
        while let Some(scenario) = candidates.pop_front()
            && self.driver.runner.elapsed() < deadline
            && !self.driver.runner.is_interrupted()
        {
            // The same delays mostly do, which saves a search.
            let mut same = found.schedule.clone();
            same.settings.scenario = Some(scenario.clone());
            let execution = self.driver.run_to_end(&same)?;
            let fails = severity(&execution) <= least && self.driver.is_new_failure(&same, &execution)?;
            let mut failure = fails.then_some((same, execution));
            for depth in [Depth::EverySingleDelay].into_iter().chain((depth == Depth::Samples).then_some(depth)) {
                if failure.is_none() {
                    failure = self.search(&scenario, depth, |it| it <= least)?.found;
                }
            }
            if let Some((schedule, execution)) = failure {
                candidates = smaller(&scenario, &execution);
                found = Found { scenario, schedule, execution, ..found };
            }
        }
        Ok(found)
    }

    /// Runs a scenario without racing calls.
    pub(super) fn run_in_turn(&mut self, before: Vec<usize>, after: Vec<usize>) -> Result<Rc<Execution>, Halt> {
        let settings = settings_for(self.survey, Scenario { after, ..self.scenario(before, vec![Vec::new()]) });
        self.driver.serial_run(&default_schedule(self.driver, &settings), &[])
    }

    /// Draws numbers below a limit, which differ for each scenario.
    pub(super) fn draws(&self) -> impl FnMut(usize) -> usize + use<> {
        let seed = mix(self.driver.budget.seed, self.scenarios);
        let mut draws = (0..).map(move |nth| mix(seed, nth));
        move |limit| draws.next().unwrap_or_default() as usize % limit.max(1)
    }
}

/// A failure without a mismatch is a crash, or the panic of a task.
pub(super) fn severity(failure: &Execution) -> Severity {
    failure.severity().unwrap_or(Severity::HangOrPanic)
}
