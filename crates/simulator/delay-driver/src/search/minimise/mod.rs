//! Makes a failing schedule as small as the time allows, and confirms that its failure repeats.
//! Start with this file. `incident.rs` does the shrinking for the faults of a random incident.

mod incident;

use crate::{
    driver::{Divergence, Driver, budget::Budget, shares::Work},
    execution::{Execution, Outcome},
    need::Halt,
    risk::{Risk, Search},
    search::{find_execution, strategies::Sampler},
};
use delay_formats::shrink::remove_unneeded;
use delay_sim::wire::{
    Branch, Deviation, Effect, End, Explorer, Fact, LATENESS, Pace, Schedule, Settings, Switch, Taken, delay,
};
use std::{collections::BTreeSet, rc::Rc, time::Duration};

/// The maximum number of schedules in one search for a simpler schedule with the same failure.
const SEARCH_SCHEDULES_MAX: u64 = 500;
/// Such searches get at least this much time.
const SEARCH_TIME_MIN: Duration = Duration::from_secs(2);

/// How long after the end of the budget deviations are still removed. After that, the schedule is reported as it is.
const OVERTIME: Duration = Duration::from_secs(10);

/// A server or a child process may have had a slow moment, so a failure that involves one gets more chances to repeat.
const RETRIES_WITH_REAL_PROCESSES: u32 = 2;

/// An explorer other than `rr` counts as this many delays, because a report cannot show which of its choices mattered.
const OTHER_EXPLORER_COST: u32 = 2;

/// A lateness of up to this many milliseconds is not worth a search for a smaller one.
const SMALL_LATENESS: u32 = 3;

/// How many steps on one thread are tried in place of a step on several.
const SAME_STEPS_MAX: usize = 8;

/// How many of the simplest states of the disk are tried in place of the one that a crash has left.
const SIMPLE_STATES: u32 = 32;

/// A failing schedule that is minimised and repeats.
#[derive(Debug)]
pub struct Finding {
    pub schedule: Schedule,
    /// The narrated execution of the schedule.
    pub execution: Rc<Execution>,
    /// How the search came upon the failure, such as "found after 12 schedules".
    pub origin: String,
    /// The harsher conditions that the failure needs.
    pub risks: BTreeSet<Risk>,
    /// A pin of the user has led to the failure.
    pub is_pinned: bool,
    /// `--accept-risks` has accepted it, so the search for its kind has gone on.
    pub(crate) is_accepted: bool,
}

impl Finding {
    /// A finding that needs no risk.
    pub fn new(schedule: Schedule, execution: Rc<Execution>, origin: &str) -> Self {
        Self {
            schedule,
            execution,
            origin: origin.to_owned(),
            risks: BTreeSet::new(),
            is_pinned: false,
            is_accepted: false,
        }
    }

    /// Whether the failure comes from a timeout that only `--time real` lets a task miss. That flag makes such a failure fail the
    /// test, even if only a runtime with several threads can fire the timer while the task waits.
    pub fn needs_real_time(&self) -> bool {
        let is_past_timer = |it: &Taken| it.effect == Effect::Delay && it.deviation.alternative == delay::PAST_TIMER;
        self.schedule.settings.has(Switch::RealTime) && self.execution.taken.iter().any(is_past_timer)
    }

    /// Whether the finding fails the test, because all the risks that it needs are `denied`, or were asked for.
    pub fn fails_test(&self, denied: &BTreeSet<Risk>) -> bool {
        self.risks.iter().all(|risk| denied.contains(risk) || *risk == Risk::Flavor && self.needs_real_time())
    }

    /// The failure of a pin's schedule.
    pub fn of_pin(schedule: Schedule, execution: Rc<Execution>) -> Self {
        Self { is_pinned: true, ..Self::new(schedule, execution, "found by a pin") }
    }

    /// The risk that the finding is named after. It is the one whose loss takes the least from the search.
    pub fn principal_risk(&self) -> Option<Risk> {
        self.risks.last().copied()
    }

    /// The risks, as `--deny` takes them.
    pub fn risk_names(&self) -> String {
        self.risks.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
}

/// Why a failing schedule is no finding.
#[derive(Debug)]
pub enum Unconfirmed {
    /// The failure does not repeat.
    Diverges(Divergence),
    /// The narrated execution has no verdict, for this reason. Recording the events can exceed a limit of time or memory.
    NoVerdict(String),
}

impl Unconfirmed {
    /// What has happened to the schedule, as the predicate of a sentence.
    pub fn explanation(&self) -> String {
        match self {
            Self::Diverges(_) => "failed once, but passed when it was repeated".to_owned(),
            Self::NoVerdict(why) => format!("failed, but could not be repeated for its report: {why}"),
        }
    }
}

/// Minimises a `schedule` that has ended in `failure`, and repeats the failure with all of its events.
pub fn confirm(
    driver: &mut Driver,
    schedule: &Schedule,
    failure: &Execution,
    origin: &str,
) -> Result<Result<Finding, Unconfirmed>, Halt> {
    let (now, schedule) = (driver.runner.elapsed(), &failure.up_to_failure(schedule.clone()));
    let mut minimiser = Minimiser {
        search_deadline: now.saturating_add(driver.time_for(Work::Minimising).max(SEARCH_TIME_MIN)),
        deadline: now.saturating_add(driver.time_left()).saturating_add(OVERTIME),
        driver: &mut *driver,
        failure,
    };
    let schedule = &minimiser.prefer_alone(schedule)?;
    let schedule = match &schedule.settings.incident {
        Some(_) => minimiser.reduce_incident(schedule)?,
        None => minimiser.reduce_delays(schedule)?,
    };
    let schedule = minimiser.prefer_usual_processors(schedule)?;
    let schedule = minimiser.simplify_crashes(schedule)?;
    let schedule = minimiser.reduce_lateness(schedule)?;
    let mut schedule = minimiser.prefer_one_thread(schedule)?;
    if driver.budget.pace != Pace::Virtual {
        schedule.settings = schedule.settings.with(Switch::RealSleeps);
    }
    // A replay does not know which panics are accepted.
    if !driver.accepted.panics.is_empty() && failure.unjoined_panic().is_none() {
        schedule.settings = schedule.settings.with(Switch::NoTaskPanics);
    }
    let mut execution = driver.narrate(&schedule)?;
    for _ in 0..RETRIES_WITH_REAL_PROCESSES {
        if execution.outcome != failure.outcome && failure.has(Fact::OutsideWork) {
            execution = driver.narrate(&schedule)?;
        }
    }
    // A test that is known to be nondeterministic has to fail once more.
    if execution.outcome == failure.outcome
        && (driver.divergence.is_none() || driver.run_to_end(&schedule)?.outcome == failure.outcome)
    {
        return Ok(Ok(Finding::new(schedule, execution, origin)));
    }
    Ok(Err(match &execution.outcome {
        Outcome::Unknown(why) => Unconfirmed::NoVerdict(why.clone()),
        _ => Unconfirmed::Diverges(driver.find_divergence(&schedule)?),
    }))
}

struct Minimiser<'a> {
    driver: &'a mut Driver,
    failure: &'a Execution,
    /// When searches for other schedules end, on the runner's clock.
    search_deadline: Duration,
    /// When the removal of deviations ends. That gets longer, because the deviations decide which risks a finding needs.
    deadline: Duration,
}

impl Minimiser<'_> {
    /// The time that is left for removing deviations, if any.
    fn time_left(&self) -> Option<Duration> {
        let left = self.deadline.saturating_sub(self.driver.runner.elapsed());
        (!left.is_zero() && !self.driver.runner.is_interrupted()).then_some(left)
    }

    fn search_time_left(&self) -> Option<Duration> {
        self.search_deadline.checked_sub(self.driver.runner.elapsed())
    }

    /// Whether `schedule` ends in the same failure before the deadline.
    fn still_fails(&mut self, schedule: &Schedule) -> Result<bool, Halt> {
        let Some(time_left) = self.time_left() else { return Ok(false) };
        let mut limits = self.driver.budget.limits(Duration::MAX);
        limits.milliseconds = limits.milliseconds.min(time_left.as_millis().try_into().unwrap_or(u32::MAX));
        let execution = self.driver.run(schedule, limits)?;
        Ok(execution.ends_like(self.failure, &self.driver.expected_panics())
            && self.driver.is_new_failure(schedule, &execution)?)
    }

    /// Removes the deviations that the failure does not need, and prefers `rr`, whose order is tokio's usual one.
    fn remove_deviations(&mut self, schedule: &Schedule) -> Result<Schedule, Halt> {
        let with =
            |deviations: &[Deviation]| Schedule::new(schedule.settings.clone(), schedule.seed, deviations.to_vec());
        let smallest = with(&remove_unneeded(schedule.deviations.clone(), |rest| self.still_fails(&with(rest)))?);
        let mut round_robin = smallest.clone();
        round_robin.settings.explorer = Explorer::Rr;
        if round_robin != smallest && self.still_fails(&round_robin)? {
            return self.remove_deviations(&round_robin);
        }
        Ok(smallest)
    }

    /// Removes deviations, and then searches for another schedule of `rr` that shows the failure with fewer delays.
    fn reduce_delays(&mut self, schedule: &Schedule) -> Result<Schedule, Halt> {
        let (schedule, failure) = (self.remove_deviations(schedule)?, self.failure);
        let explorer_cost = if schedule.settings.explorer == Explorer::Rr { 0 } else { OTHER_EXPLORER_COST };
        let cost = schedule.deviations.len() as u32 + explorer_cost;
        let Some(time) = self.search_time_left().filter(|_| cost > 1 && failure.end != End::Cut) else {
            return Ok(schedule);
        };
        let budget = Budget { explorer: Some(Explorer::Rr), max_delays: Some(cost - 1), ..self.driver.budget };
        let (sampler, expected_panics) =
            (Sampler::new(schedule.settings.clone(), &budget), self.driver.expected_panics());
        // A simpler schedule must not turn a failure into a risk.
        let is_wanted = |other: &Execution| {
            other.ends_like(failure, &expected_panics)
                && Risk::of(Search::Main)
                    .chain(&Risk::MEMORY)
                    .all(|risk| risk.occurs_in(failure) || !risk.occurs_in(other))
        };
        match find_execution(self.driver, sampler, SEARCH_SCHEDULES_MAX, time, is_wanted)?.found {
            Some((simpler, execution)) if self.driver.is_new_failure(&simpler, &execution)? => {
                self.reduce_delays(&simpler)
            }
            _ => Ok(schedule),
        }
    }

    /// Gives each crash the simplest state of the disk that shows the failure.
    fn simplify_crashes(&mut self, mut schedule: Schedule) -> Result<Schedule, Halt> {
        if !self.failure.has(Fact::Crashes) || self.time_left().is_none() {
            return Ok(schedule);
        }
        let execution = self.driver.run_to_end(&schedule)?;
        for Branch { after, .. } in execution.values(Fact::Crashes) {
            let taken = execution.taken.get(after).map(|taken| &taken.deviation);
            let Some(crash) = schedule.deviations.iter().position(|it| Some(it) == taken) else { continue };
            for alternative in 1..schedule.deviations[crash].alternative.min(SIMPLE_STATES) {
                let mut simpler = schedule.clone();
                simpler.deviations[crash].alternative = alternative;
                if self.still_fails(&simpler)? {
                    schedule = simpler;
                    break;
                }
            }
        }
        Ok(schedule)
    }

    /// A failure that does not need the test's partner is one of the test itself.
    fn prefer_alone(&mut self, schedule: &Schedule) -> Result<Schedule, Halt> {
        let alone = Schedule { settings: Settings { pair: None, ..schedule.settings.clone() }, ..schedule.clone() };
        Ok(if alone != *schedule && self.still_fails(&alone)? { alone } else { schedule.clone() })
    }

    /// A failure that does not need its unusual number of processors is no risk.
    fn prefer_usual_processors(&mut self, schedule: Schedule) -> Result<Schedule, Halt> {
        let usual = Schedule { settings: schedule.settings.with_usual_processors(), ..schedule.clone() };
        Ok(if usual != schedule && self.still_fails(&usual)? { usual } else { schedule })
    }

    /// Tries a lateness that was found on several threads at the same operation on the one thread that the test is written for.
    ///
    /// The search on one thread may not have tried that step, because steps of one thread do not race.
    fn prefer_one_thread(&mut self, schedule: Schedule) -> Result<Schedule, Halt> {
        let is_late_on_several = self.failure.has(Fact::IsConverted) && self.failure.has(Fact::IsLate);
        let ([late], true, Some(_)) = (&schedule.deviations[..], is_late_on_several, self.time_left()) else {
            return Ok(schedule);
        };
        let punctual = Schedule::new(schedule.settings.with(Switch::AsWritten), schedule.seed, Vec::new());
        let execution = self.driver.narrate(&punctual)?;
        for event in execution.events.iter().filter(|it| it.visit > 0 && it.label == late.label).take(SAME_STEPS_MAX) {
            let deviation = Deviation { process: event.process.clone(), nth: event.visit, ..*late };
            let one_thread = Schedule { deviations: vec![deviation], ..punctual.clone() };
            if execution.passes() && self.still_fails(&one_thread)? {
                return Ok(one_thread);
            }
        }
        Ok(schedule)
    }

    /// Looks for the least lateness that shows the failure: first at the same step, and then at other steps.
    fn reduce_lateness(&mut self, mut schedule: Schedule) -> Result<Schedule, Halt> {
        let Some(late) = schedule.deviations.iter().position(|it| it.alternative > delay::LATE) else {
            return Ok(schedule);
        };
        let (failure, expected_panics) = (self.failure, self.driver.expected_panics());
        let is_wanted = |other: &Execution| other.ends_like(failure, &expected_panics);
        let (mut passing, mut failing) = (0, schedule.deviations[late].alternative - delay::LATE);
        while passing + 1 < failing && self.time_left().is_some() {
            // Doubles from below before it bisects, because a schedule that hangs takes far longer than one that passes.
            let lateness = u32::midpoint(passing, failing).min(2 * passing + 1);
            schedule.deviations[late].alternative = delay::LATE + lateness;
            if is_wanted(&*self.driver.run_to_end(&schedule)?) {
                failing = lateness;
            } else {
                passing = lateness;
            }
        }
        schedule.deviations[late].alternative = delay::LATE + failing;
        let Some(time) = self.search_time_left().filter(|_| failing > SMALL_LATENESS) else { return Ok(schedule) };
        let sampler = Sampler::new(schedule.settings.without(Switch::Cancellation), &self.driver.budget)
            .with_lateness_max(LATENESS.min(failing / 2));
        let Some((sooner, _)) = find_execution(self.driver, sampler, SEARCH_SCHEDULES_MAX, time, is_wanted)?.found
        else {
            return Ok(schedule);
        };
        let sooner = self.remove_deviations(&sooner)?;
        self.reduce_lateness(sooner)
    }
}
