//! Runs all searches of one test, one *phase* after another. The first phase tries random incidents. The others search the test as
//! it is written, on several threads, with other numbers of processors, with the memory checks, with a late task, and with forced yields.
//!
//! Each phase decides from the default execution whether it applies. After a risk, a phase starts again without that risk.
//! All phases have their first pass, which completes the baseline, before any has its second. Generated races and the trials of
//! commands come between the passes.

pub mod alone;
pub(crate) mod incidents;
mod processors;

use crate::{
    driver::{
        Driver,
        shares::{SIDE_SEARCH_SHARE, Work},
    },
    execution::Execution,
    need::Halt,
    races,
    risk::{Risk, Search},
    search::{
        Pass, Searched, allowance::Allowance, find_execution, find_failure, random_incidents, strategies::Sampler,
    },
    suite,
    survey::{MultiThread, Stop, Survey},
};
use delay_sim::wire::{Fact, Schedule, Settings, Switch};
use std::{mem, time::Duration};

/// If this many schedules fail on several threads and none passes, the test is taken to depend on its flavor.
const FLAVOR_SCHEDULES: u64 = 32;

/// In a suite, the searches of a test take this many turns, so that those which end early leave their work to the others.
const FURTHER_TURNS: u64 = 16;

/// What a phase is given.
#[derive(Clone, Copy)]
struct Turn {
    pass: Pass,
    /// The time to leave for later phases.
    reserved: Duration,
}

type Phase = fn(&mut Driver, &mut Survey, Turn) -> Result<(), Stop>;

/// Runs all phases, and adds their results to `survey`.
pub fn explore(driver: &mut Driver, survey: &mut Survey) -> Result<(), Stop> {
    survey.check_surroundings(driver)?;
    // The user has written these tests for a search.
    let has_own_time = random_incidents::applies(&survey.first) || races::applies(survey);
    driver.budget.share.take_if(|_| has_own_time);
    run_phases(driver, survey, Pass::First)?;
    races::explore(driver, survey)?;
    driver.budget.share.take_if(|_| !driver.conditions.have_all_held());
    let may_wait = driver.budget.is_first_pass && survey.risks.is_empty() && !driver.has_known_failures();
    survey.is_postponed =
        may_wait && !races::applies(survey) && !survey.has_baseline() && driver.budget.is_limited_by_run();
    if survey.is_postponed || driver.runner.is_interrupted() {
        return Ok(());
    }
    races::commands::explore(driver, survey)?;
    let may_wait = may_wait && survey.risks.is_empty();
    match driver.budget.share {
        None => run_phases(driver, survey, Pass::Second)?,
        Some(_) if may_wait && survey.has_baseline() => {}
        Some(share) => return search_further(driver, survey, share.further),
    }
    let may_go_on = may_wait && survey.risks.is_empty() && driver.budget.is_default();
    if may_go_on && wants_more(driver, survey) {
        survey.further = Some(suite::request(driver, survey));
    }
    Ok(())
}

/// Whether another turn of the test would have something to search.
fn wants_more(driver: &Driver, survey: &Survey) -> bool {
    let has_skipped_lateness = survey.late.is_empty() && survey.lateness_settings().is_some();
    if driver.budget.is_deep {
        has_skipped_lateness || survey.incidents.is_some() || survey.searches().any(|it| !it.sampler.is_exhausted())
    } else {
        driver.budget.share.is_some() && (has_skipped_lateness || survey.searches().any(|it| it.is_unfinished))
    }
}

/// Lets the searches take turns until they have done about this much `work` together.
fn search_further(driver: &mut Driver, survey: &mut Survey, work: u64) -> Result<(), Stop> {
    let end = driver.work + work;
    for turn in 1..=FURTHER_TURNS {
        if driver.work < end && !driver.runner.is_interrupted() {
            run_phases(driver, survey, Pass::UpTo(work / FURTHER_TURNS * turn))?;
        }
    }
    Ok(())
}

/// Judges a `schedule` that has failed outside the phases as if they had found it. So its failure does not count if it needs a risk
/// that is accepted, turned off or reported already.
pub fn adopt(driver: &mut Driver, survey: &mut Survey, schedule: &Schedule, origin: &str) -> Result<(), Stop> {
    let schedule = Schedule { settings: schedule.settings.without(Switch::NoExcuses), ..schedule.clone() };
    let execution = driver.run_to_end(&schedule)?;
    if !driver.is_new_failure(&schedule, &execution)? {
        return Ok(());
    }
    let mut finding = survey.finding(driver, &schedule, &execution, origin)?;
    if let Some(pair) = races::pair_name(&finding) {
        let mut known = survey.risks.iter().filter_map(races::pair_name).chain(survey.accepted_races.iter().cloned());
        if known.any(|pattern| races::is_match(&pattern, &pair)) {
            return Ok(());
        }
        finding.risks = [Risk::Requests].into();
    }
    let searched = survey.without_known_risks(&survey.requested);
    if finding.risks.iter().all(|risk| risk.is_allowed_by(&searched)) { survey.keep(driver, finding) } else { Ok(()) }
}

fn run_phases(driver: &mut Driver, survey: &mut Survey, pass: Pass) -> Result<(), Stop> {
    incidents::explore(driver, survey, pass)?;
    let share = |settings: Option<Settings>, work| settings.map_or(Duration::ZERO, |_| driver.time_for(work));
    let for_lateness = share(survey.lateness_settings(), Work::SideSearch);
    let for_yields = share(survey.yield_settings(), Work::SideSearch);
    let for_memory = share(survey.memory_settings(), Work::MemoryChecks);
    let phases: [(Phase, Duration); 6] = [
        (as_written, for_memory + for_lateness + for_yields),
        (on_several_threads, for_memory + for_lateness + for_yields),
        (|driver, survey, turn| processors::explore(driver, survey, turn.pass), Duration::ZERO),
        (with_memory_checks, for_lateness + for_yields),
        (with_a_late_task, for_yields),
        (with_forced_yields, Duration::ZERO),
    ];
    phases.into_iter().try_for_each(|(phase, reserved)| phase(driver, survey, Turn { pass, reserved }))
}

/// Looks for a failure under `settings`, in one of so many `parts` of the turn's time. Continues the search of the first pass if that
/// is among the `earlier` ones.
fn search(
    driver: &mut Driver,
    earlier: &mut Vec<Searched>,
    settings: Settings,
    (turn, parts): (Turn, u32),
) -> Result<Searched, Halt> {
    let same = earlier.extract_if(.., |searched| *searched.sampler.settings() == settings).next();
    let searched = same.unwrap_or_else(|| Searched::for_failure(settings, &driver.budget));
    let time = driver.time_left().saturating_sub(turn.reserved) / parts;
    find_failure(driver, searched, turn.pass, time)
}

/// Whether the test leaves its flavor open, and has tasks that several threads could run. Nodes have runtimes of their own.
pub(crate) fn may_use_several_threads(first: &Execution) -> bool {
    let has_tasks = first.has(Fact::HasTasks) && (!first.has(Fact::HasNodes) || first.has(Fact::BodyRunsTasks));
    first.has(Fact::MayConvert) && has_tasks && !first.has(Fact::PausesTime)
}

fn as_written(driver: &mut Driver, survey: &mut Survey, turn: Turn) -> Result<(), Stop> {
    let first = &survey.first;
    if !first.offers_choices() && !first.depends_on_seed() {
        return Ok(());
    }
    let flavors = if may_use_several_threads(first) { 2 } else { 1 };
    let mut earlier = Vec::from_iter(survey.as_written.take());
    loop {
        let searched =
            search(driver, &mut earlier, survey.without_known_risks(&survey.default.settings), (turn, flavors))?;
        let Some((schedule, execution)) = &searched.found else {
            survey.as_written = Some(searched);
            return Ok(());
        };
        driver.check_default(&survey.default)?;
        survey.classify(driver, schedule, execution, &searched.found_after())?;
    }
}

fn on_several_threads(driver: &mut Driver, survey: &mut Survey, turn: Turn) -> Result<(), Stop> {
    if !may_use_several_threads(&survey.first) {
        return Ok(());
    }
    let mut earlier = match mem::replace(&mut survey.multi_thread, MultiThread::NotTried) {
        MultiThread::Searched(searched) => vec![*searched],
        MultiThread::NotTried => Vec::new(),
        result @ MultiThread::AlwaysFails(_) => {
            survey.multi_thread = result;
            return Ok(());
        }
    };
    let punctual = Risk::excluded(Risk::of(Search::Side), &survey.requested);
    while let settings = survey.without_known_risks(&punctual)
        && !settings.has(Switch::AsWritten)
    {
        let searched = search(driver, &mut earlier, settings.clone(), (turn, 1))?;
        let Some((schedule, execution)) = &searched.found else {
            survey.multi_thread = MultiThread::Searched(Box::new(searched));
            break;
        };
        // The seed alone may be the cause, and then the failure is no risk.
        let one_thread = Schedule::new(schedule.settings.with(Switch::AsWritten), schedule.seed, Vec::new());
        let on_one_thread = driver.run_to_end(&one_thread)?;
        if driver.is_new_failure(&one_thread, &on_one_thread)? {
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
fn unless_a_schedule_passes(
    driver: &mut Driver,
    settings: Settings,
    failing: &Schedule,
) -> Result<Option<MultiThread>, Halt> {
    let (sampler, time) = (Sampler::new(settings, &driver.budget), driver.baseline_time_left());
    let mut searched = find_execution(driver, sampler, FLAVOR_SCHEDULES, time, Execution::passes)?;
    if searched.found.is_some() {
        return Ok(None);
    }
    if searched.schedules() >= FLAVOR_SCHEDULES || searched.sampler.has_done_enough() {
        // With this evidence, the schedule is set aside when it runs again.
        driver.fails_for_its_flavor = Some(failing.clone());
        driver.run_to_end(failing)?;
        return Ok(Some(MultiThread::AlwaysFails(Box::new(failing.with(Switch::NoExcuses)))));
    }
    searched.unknown.insert("it fails, and the time ran out before a passing schedule was found".to_owned());
    Ok(Some(MultiThread::Searched(Box::new(searched))))
}

/// One task is late, for another task's timer or for its own.
fn with_a_late_task(driver: &mut Driver, survey: &mut Survey, turn: Turn) -> Result<(), Stop> {
    let earlier = mem::take(&mut survey.late);
    let Some(requested) = survey.lateness_settings() else { return Ok(()) };
    // The timers of dependencies are not part of the baseline.
    let can_afford = || {
        let allowance = Allowance::new(&survey.first, &requested, true).work / u64::from(SIDE_SEARCH_SHARE);
        let is_allowed = allowance > 2 * survey.first.work() || !driver.budget.is_default();
        turn.pass != Pass::First && is_allowed && !driver.time_left().is_zero()
    };
    if !survey.first.has(Fact::HasOwnTimer) && !can_afford() {
        return Ok(());
    }
    search_each_flavor(driver, survey, turn, (&requested, earlier), Settings::has_lateness, |survey| &mut survey.late)
}

/// Plain accesses are checked for data races, and atomic loads may be stale.
fn with_memory_checks(driver: &mut Driver, survey: &mut Survey, turn: Turn) -> Result<(), Stop> {
    let earlier = mem::take(&mut survey.memory);
    let Some(requested) = survey.memory_settings() else { return Ok(()) };
    search_each_flavor(driver, survey, turn, (&requested, earlier), Settings::checks_memory, |survey| {
        &mut survey.memory
    })
}

/// Searches with the `requested` settings as the test is written, and then on several threads. Stops once the known risks have left no
/// settings that are `worth` a search. Adds the searches without a finding to the `results`.
fn search_each_flavor(
    driver: &mut Driver,
    survey: &mut Survey,
    turn: Turn,
    (requested, mut earlier): (&Settings, Vec<Searched>),
    worth: fn(&Settings) -> bool,
    results: fn(&mut Survey) -> &mut Vec<Searched>,
) -> Result<(), Stop> {
    let mut flavors = Vec::from_iter(survey.works_on_several_threads().then(|| requested.clone()));
    flavors.push(requested.with(Switch::AsWritten));
    while let Some(settings) = flavors.last().map(|it| survey.without_known_risks(it)).filter(worth) {
        let searched = search(driver, &mut earlier, settings, (turn, flavors.len() as u32))?;
        if let Some((schedule, execution)) = &searched.found {
            survey.classify(driver, schedule, execution, &searched.found_after())?;
        } else {
            results(survey).push(searched);
            flavors.pop();
        }
    }
    Ok(())
}

/// Tasks use up their cooperative budgets.
fn with_forced_yields(driver: &mut Driver, survey: &mut Survey, turn: Turn) -> Result<(), Stop> {
    let mut earlier = Vec::from_iter(survey.yields.take());
    while let Some(settings) = survey.yield_settings().map(|it| survey.without_known_risks(&it))
        && settings.has(Switch::Yields)
    {
        let searched = search(driver, &mut earlier, settings, (turn, 1))?;
        let Some((schedule, execution)) = &searched.found else {
            survey.yields = Some(searched);
            break;
        };
        survey.classify(driver, schedule, execution, &searched.found_after())?;
    }
    Ok(())
}
