//! Runs one search: executes the schedules that the strategies choose, until an execution is what the caller looks for (usually a
//! failure), the strategies have no more schedules, or the time is up.
//!
//! A default search ends by counted work (`allowance.rs`). Its schedules are therefore the same on every machine that completes the
//! baselines in an eighth of the test's time and the rest of the work within the budget, unless real time makes the test count as
//! slow. While a `sometimes!` condition has not
//! held, the search goes on until it is exhausted or its time is up.

pub(crate) mod allowance;
pub mod contrast;
pub(crate) mod distinct;
pub mod minimise;
pub mod neighbour;
pub mod random_incidents;
pub mod strategies;

use crate::{
    driver::{Driver, budget::Budget},
    execution::{Execution, Outcome},
    need::Halt,
    search::strategies::Sampler,
};
use delay_formats::numbers::count;
use delay_sim::wire::{End, Fact, Limits, Schedule, Settings, Switch};
use std::{collections::BTreeSet, rc::Rc, time::Duration};

/// One in this many schedules runs twice, to notice a nondeterministic test. The second schedule is the first of those.
const DETERMINISM_CHECK_PERIOD: u64 = 64;
/// That check is left out unless there is time for this many more executions.
const DETERMINISM_CHECK_EXECUTIONS: u32 = 10;

/// The baseline becomes urgent after one part in this many of the test's time.
const HURRY_DIVISOR: u32 = 8;

/// An execution is an outlier if it takes this many times the average.
const OUTLIER_FACTOR: u32 = 10;

/// A first pass is measured in work, which misses what a test computes between its steps. So with its baseline, it also ends after this time.
const FIRST_PASS_TIME_MAX: Duration = Duration::from_millis(500);

/// How far a search goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Pass {
    /// The search completes its baseline, and a quick test gets a few samples too.
    First,
    /// The search uses its allowance, or the budget that the user has set.
    Second,
    /// The same in a suite, until the search has done this much work. A side search does half as much.
    UpTo(u64),
}

impl Pass {
    /// The work after which a search under these `settings` takes no more samples in this pass.
    fn work_max(self, budget: &Budget, settings: &Settings) -> u64 {
        let is_side_search = settings.has_lateness()
            || settings.has(Switch::Yields)
            || settings.processors() != Settings::USUAL_PROCESSORS;
        match self {
            Self::First => budget.share.map_or(u64::MAX, |share| share.first_pass),
            Self::Second => u64::MAX,
            Self::UpTo(work) if is_side_search => work / 2,
            Self::UpTo(work) => work,
        }
    }
}

/// One search, as far as it has got.
#[derive(Debug)]
pub struct Searched {
    pub(crate) sampler: Sampler,
    /// The schedule that the search was looking for.
    pub found: Option<(Schedule, Rc<Execution>)>,
    /// The reasons why some executions had no verdict.
    pub(crate) unknown: BTreeSet<String>,
    /// The search looks for a failure, and has more to do than its time or its pass has allowed.
    pub(crate) is_unfinished: bool,
    /// How many plain accesses the checks of memory have seen in its executions.
    pub(crate) checked_accesses: u64,
    /// The place of the assembly at which those checks have stopped in some execution.
    pub(crate) assembly: Option<String>,
    /// The search has stopped because its time was up.
    pub(crate) is_out_of_time: bool,
    /// The real time of its schedules.
    time: Duration,
    /// The price of its executions, and the price after which it only completes its baseline.
    work: u64,
    work_max: u64,
}

impl Searched {
    fn new(sampler: Sampler) -> Self {
        Self {
            sampler,
            found: None,
            unknown: BTreeSet::new(),
            is_unfinished: false,
            checked_accesses: 0,
            assembly: None,
            is_out_of_time: false,
            time: Duration::ZERO,
            work: 0,
            work_max: u64::MAX,
        }
    }

    /// A search for a failure under `settings` that has not begun.
    pub(crate) fn for_failure(settings: Settings, budget: &Budget) -> Self {
        Self { is_unfinished: true, ..Self::new(Sampler::with_bounds(settings, budget)) }
    }

    /// The same for [`sample_for_failure`].
    pub(crate) fn for_samples(settings: Settings, budget: &Budget) -> Self {
        Self::new(Sampler::new(settings, budget))
    }

    pub(crate) fn schedules(&self) -> u64 {
        self.sampler.coverage().schedules
    }

    fn has_used_its_work(&self) -> bool {
        self.work >= self.work_max && self.schedules() > 0
    }

    /// Whether so many `executions` of the usual length fit into the time that is `left`.
    fn has_time_for(&self, left: Duration, executions: u32) -> bool {
        self.time / self.schedules().max(1) as u32 * executions < left
    }

    /// How long one schedule of the usual length for each untried place of the baseline would take.
    pub(crate) fn time_for_untried_places(&self) -> Duration {
        let coverage = self.sampler.coverage();
        let untried = if coverage.has_baseline() { 0 } else { coverage.untried().count() as u32 };
        self.time / self.schedules().max(1) as u32 * untried
    }

    /// Whether the baseline is incomplete, and the overtime for baselines has room for one more schedule.
    fn may_overrun(&self, driver: &Driver) -> bool {
        let coverage = self.sampler.coverage();
        !coverage.has_baseline() && !coverage.lacks_default && self.has_time_for(driver.baseline_time_left(), 1)
    }

    pub(crate) fn found_after(&self) -> String {
        format!("found after {}", count(self.schedules(), "schedule"))
    }
}

/// What a search does when its time is up and its baseline is incomplete.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Overtime {
    Refused,
    /// The search goes on for as long as the budget allows for a baseline.
    ForBaseline,
}

/// Continues a search for a failing schedule to the end of a `pass`, and for about `time` at most.
pub(crate) fn find_failure(
    driver: &mut Driver,
    mut searched: Searched,
    pass: Pass,
    time: Duration,
) -> Result<Searched, Halt> {
    let budget = driver.budget;
    let is_done = |driver: &Driver, sampler: &Sampler| match budget.samples {
        Some(samples) => sampler.coverage().schedules == samples,
        None => {
            sampler.is_exhausted()
                || budget.is_default() && sampler.has_done_enough() && driver.conditions.have_all_held()
        }
    };
    let stops = |driver: &Driver, it @ Searched { sampler, time, .. }: &Searched| {
        let has_first_pass = pass == Pass::First && (sampler.is_first_pass_done() || *time > FIRST_PASS_TIME_MAX);
        is_done(driver, sampler) || sampler.coverage().has_baseline() && (has_first_pass || it.has_used_its_work())
    };
    searched.work_max = pass.work_max(&budget, searched.sampler.settings());
    let has_time = searched.schedules() == 0 || searched.has_time_for(time, 1) || searched.may_overrun(driver);
    let has_work = !searched.has_used_its_work() || !searched.sampler.coverage().has_baseline();
    if searched.is_unfinished && has_time && has_work {
        search(driver, &mut searched, time, Overtime::ForBaseline, Driver::is_new_failure, stops)?;
        searched.is_unfinished = searched.found.is_none() && !is_done(driver, &searched.sampler);
    }
    searched.is_out_of_time = searched.is_unfinished && !stops(driver, &searched);
    Ok(searched)
}

/// Continues a search that has no baseline, for about `time` at most. Its first pass is one schedule. By default, its second is as long as
/// the first pass of other searches.
pub(crate) fn sample_for_failure(
    driver: &mut Driver,
    mut searched: Searched,
    pass: Pass,
    time: Duration,
) -> Result<Searched, Halt> {
    let budget = driver.budget;
    let stops = |_: &Driver, it @ Searched { sampler, .. }: &Searched| match budget.samples {
        _ if pass == Pass::First || it.has_used_its_work() => true,
        Some(samples) => it.schedules() >= samples,
        None => sampler.is_exhausted() || budget.is_default() && sampler.is_first_pass_done(),
    };
    searched.work_max = pass.work_max(&budget, searched.sampler.settings());
    if searched.schedules() == 0 || !stops(driver, &searched) && searched.has_time_for(time, 1) {
        search(driver, &mut searched, time, Overtime::Refused, Driver::is_new_failure, stops)?;
    }
    Ok(searched)
}

/// Looks for a failure that `counts` until the bound of `budget` is complete, or until it has its baseline and this many `schedules`.
pub(crate) fn find_bounded_failure(
    driver: &mut Driver,
    settings: Settings,
    budget: &Budget,
    schedules: u64,
    counts: impl Fn(&Execution) -> bool,
) -> Result<Searched, Halt> {
    let stops = |driver: &Driver, it: &Searched| {
        let coverage = it.sampler.coverage();
        let is_complete =
            coverage.complete.is_some_and(|bound| Some(bound.delays as u32) >= budget.max_delays.or(Some(2)));
        is_complete || it.schedules() >= schedules && coverage.has_baseline() || driver.baseline_time_left().is_zero()
    };
    let mut searched = Searched::for_failure(settings, budget);
    let is_wanted = |driver: &mut Driver, schedule: &Schedule, execution: &Execution| {
        Ok(counts(execution) && driver.is_new_failure(schedule, execution)?)
    };
    search(driver, &mut searched, Duration::MAX, Overtime::ForBaseline, is_wanted, stops)?;
    Ok(searched)
}

/// Looks for a failure until the bound of `budget` is complete, or until it has done this much `work` and has its baseline. The baseline
/// may take as much work again.
pub(crate) fn find_failure_within(
    driver: &mut Driver,
    settings: Settings,
    budget: &Budget,
    work: u64,
) -> Result<Searched, Halt> {
    let stops = |_: &Driver, it: &Searched| {
        let coverage = it.sampler.coverage();
        coverage.complete.is_some_and(|bound| Some(bound.delays as u32) >= budget.max_delays)
            || it.has_used_its_work() && (coverage.has_baseline() || it.work / 2 >= work)
    };
    let mut searched = Searched { work_max: work, ..Searched::for_failure(settings, budget) };
    let time = driver.baseline_time_left();
    search(driver, &mut searched, time, Overtime::Refused, Driver::is_new_failure, stops)?;
    Ok(searched)
}

/// Looks for an execution that `is_wanted`, in at most this many `schedules`.
pub fn find_execution(
    driver: &mut Driver,
    sampler: Sampler,
    schedules: u64,
    time: Duration,
    is_wanted: impl Fn(&Execution) -> bool,
) -> Result<Searched, Halt> {
    let stops = |_: &Driver, it: &Searched| it.schedules() >= schedules || it.sampler.has_done_enough();
    let mut searched = Searched::new(sampler);
    search(driver, &mut searched, time, Overtime::Refused, |_, _, execution| Ok(is_wanted(execution)), stops)
        .map(|()| searched)
}

/// Runs at least one schedule.
fn search(
    driver: &mut Driver,
    searched: &mut Searched,
    time: Duration,
    overtime: Overtime,
    is_wanted: impl Fn(&mut Driver, &Schedule, &Execution) -> Result<bool, Halt>,
    stops: impl Fn(&Driver, &Searched) -> bool,
) -> Result<(), Halt> {
    let end = driver.runner.elapsed().saturating_add(time);
    let left = |driver: &Driver| end.saturating_sub(driver.runner.elapsed());
    loop {
        // The first schedule shows what the baseline is, so that schedule may need the overtime too.
        let is_for_baseline = searched.schedules() == 0 || !searched.sampler.coverage().has_baseline();
        let has_overtime = overtime == Overtime::ForBaseline && is_for_baseline;
        let time_left = if has_overtime { driver.baseline_time_left() } else { driver.time_left() };
        let (requested, began) = (searched.sampler.next_schedule(), driver.runner.elapsed());
        let limits = Limits { is_proving: searched.sampler.needs_branches(), ..driver.budget.limits(time_left) };
        let execution = match &driver.default {
            Some((default, execution)) if *default == requested => Rc::clone(execution),
            _ => driver.run(&requested, limits)?,
        };
        if overtime == Overtime::ForBaseline {
            driver.faults.add(&execution);
            searched.checked_accesses += execution.value(Fact::CheckedAccesses).unwrap_or(0);
            searched.assembly = execution.value(Fact::RunsAssembly).or(searched.assembly.take());
        }
        if is_wanted(driver, &requested, &execution)? {
            searched.found = Some((execution.resolved(&requested), execution));
            return Ok(());
        }
        let (schedules, took) = (searched.schedules(), driver.runner.elapsed().saturating_sub(began));
        // The end of the budget may cut the last schedule short. That is no fault of the test, unless the others were far quicker.
        let is_cut_by_budget =
            execution.end == End::TimedOut && searched.time / schedules as u32 * OUTLIER_FACTOR > took;
        if let Outcome::Unknown(why) = &execution.outcome
            && !is_cut_by_budget
        {
            searched.unknown.insert(why.clone());
        }
        searched.time += took.max(execution.time);
        searched.work += execution.price();
        if searched.has_used_its_work() {
            searched.sampler.finish_baseline();
        }
        // A test may have thousands of scenarios with a few schedules each.
        let is_checked = schedules % DETERMINISM_CHECK_PERIOD == 2
            && (schedules > 2 || requested.settings.scenario.is_none())
            && !requested.settings.is_confined();
        if is_checked
            && !searched.has_used_its_work()
            && searched.has_time_for(left(driver), DETERMINISM_CHECK_EXECUTIONS)
        {
            driver.check_determinism(&execution.resolved(&requested), &execution)?;
        }
        searched.sampler.learn(&requested, &execution);
        if driver.divergence.is_some() {
            searched.sampler.withdraw_bound();
        }
        let is_overtime = !searched.has_time_for(left(driver), 1);
        if is_overtime || driver.runner.elapsed() > driver.budget.pass_time() / HURRY_DIVISOR {
            searched.sampler.hurry();
        }
        let may_overrun = || overtime == Overtime::ForBaseline && searched.may_overrun(driver);
        if stops(driver, searched) || is_overtime && !may_overrun() || driver.runner.is_interrupted() {
            return Ok(());
        }
    }
}
