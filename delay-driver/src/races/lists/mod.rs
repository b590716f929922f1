//! Generates the scenarios of a list of operations, smallest first, and shrinks a failing one.
//!
//! The baseline is each ordered pair of calls on the new value, with every single delay, and the first pairs of `sizes.rs`. Then come
//! the pairs from each state that one call reaches. After that four kinds of scenario take turns: pairs from deeper states, races of
//! three calls, larger random ones with two delays, and further sizes. Two sequences of calls lead to the same state if the observers
//! cannot tell them apart.
//!
//! A wrong result may be harmless. So the pairs go on after one, and look for a failure of a higher [`Severity`].

mod ranges;
mod shrinking;
mod sizes;

use super::searches::{BOUNDED_SCHEDULES_MAX, check_serial_order, default_schedule, settings_for};
use crate::{
    budget::Budget,
    driver::{Driver, Runner},
    execution::Execution,
    minimise::confirm,
    mismatch::{Severity, operation_of},
    search::{Searched, find_bounded_failure},
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::{
    scenario::{Callable, Role, Scenario, Status},
    wire::{Schedule, mix},
};
use ranges::Series;
use shrinking::smaller;
use sizes::Sizes;
use std::{
    collections::{HashSet, VecDeque},
    io,
    rc::Rc,
    time::Duration,
};

/// The schedules that a default search runs after the baseline.
const DEFAULT_SCHEDULES: u64 = 10_000;

/// The most schedules of a random scenario, or of the single delays at a large size.
const SAMPLED_SCHEDULES_MAX: u64 = 40;

/// The most calls that lead to a state whose pairs are enumerated, and to one of a random scenario.
const STATE_CALLS_MAX: usize = 3;
const RANDOM_CALLS_BEFORE_MAX: usize = 5;

/// A failing scenario is reported as it is after this much time for shrinking.
const SHRINKING_TIME: Duration = Duration::from_secs(20);
/// Once the budget is spent, each failure after the first gets only this much.
const LATER_SHRINKING_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    EverySingleDelay,
    FirstSingleDelays,
    Samples,
}

/// How far the search of a scenario has got.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Incomplete,
    Baseline,
    EverySingleDelay,
}

/// A failing schedule of a scenario.
struct Found {
    scenario: Scenario,
    schedule: Schedule,
    execution: Rc<Execution>,
    /// How many scenarios had been searched.
    after: u64,
}

struct Generator<'a, R> {
    driver: &'a mut Driver<R>,
    survey: &'a mut Survey,
    calls: &'a [Callable],
    series: Vec<Series>,
    sizes: Sizes,
    found: Vec<Found>,
    /// The calls that may race from small states, and those among them that return in every state.
    racing: Vec<usize>,
    plain: Vec<usize>,
    /// The sequences of calls that observe a state.
    observers: Vec<Vec<usize>>,
    /// The results of all those calls in each known state.
    states: HashSet<Vec<String>>,
    /// Sequences of calls that may lead to new states, shortest first.
    unvisited: VecDeque<Vec<usize>>,
    /// The calls that lead to the present state, and how many of its pairs have been raced.
    state: (Vec<usize>, usize),
    complete_states: u64,
    triples: usize,
    scenarios: u64,
    /// Some pair has had too many single delays to try them all.
    has_cut_a_pair: bool,
}

impl<R: Runner> Generator<'_, R> {
    fn scenario(&self, before: Vec<usize>, callers: Vec<Vec<usize>>) -> Scenario {
        let after = self.observers[self.scenarios as usize % self.observers.len()].clone();
        Scenario { race: self.calls[0].race, before, callers, after, serial: None }
    }

    fn schedules(&self) -> u64 {
        self.survey.races.schedules + self.driver.oracle.serial_schedules
    }

    fn has_baseline_time(&self) -> bool {
        !self.driver.baseline_time_left().is_zero() && !self.driver.runner.is_interrupted()
    }

    /// Whether the one failure that the user wants has been found. Only a more severe one could take its place.
    fn has_enough(&self) -> bool {
        !self.found.is_empty() && !self.survey.wants_all_findings
    }

    /// The highest severity among the failures that make those of `scenario` old news. If the user wants all findings, those are the
    /// failures whose operations all race in `scenario`, with any arguments.
    fn known_severity(&self, scenario: &Scenario) -> Option<Severity> {
        let operation = |call: &usize| operation_of(&self.calls[*call].name.0);
        let times =
            |it: &Scenario, call| it.callers.iter().flatten().filter(|it| operation(it) == operation(&call)).count();
        let is_part =
            |part: &Scenario| part.callers.iter().flatten().all(|it| times(part, *it) <= times(scenario, *it));
        let known = self.found.iter().filter(|it| !self.survey.wants_all_findings || is_part(&it.scenario));
        known.map(|it| severity(&it.execution)).min()
    }

    fn search(&mut self, scenario: &Scenario, depth: Depth, counts: impl Fn(Severity) -> bool) -> io::Result<Searched> {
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
    fn race(&mut self, scenario: &Scenario, depth: Depth) -> Result<Reach, Stop> {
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
    fn shrink(&mut self, mut found: Found, depth: Depth) -> io::Result<Found> {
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
    fn run_in_turn(&mut self, before: Vec<usize>, after: Vec<usize>) -> io::Result<Rc<Execution>> {
        let settings = settings_for(self.survey, Scenario { after, ..self.scenario(before, vec![Vec::new()]) });
        self.driver.serial_run(&default_schedule(self.driver, &settings), &[])
    }

    /// The results of all observers after the calls `before`, unless some call does not return.
    fn observe(&mut self, before: &[usize]) -> io::Result<Option<Vec<String>>> {
        let mut results = Vec::new();
        for after in self.observers.clone() {
            let serial = self.run_in_turn(before.to_vec(), after)?;
            if let Some(stuck) = serial.calls.iter().find(|call| call.status != Status::Returned) {
                if before.is_empty() {
                    let name = operation_of(&stuck.name.0);
                    self.survey.races.doubt(format!("`{name}` does not return; should it be `#[blocking]`?"));
                }
                return Ok(None);
            }
            results.extend(
                self.driver
                    .oracle
                    .masks
                    .apply(serial.observations.calls.iter().skip(before.len()))
                    .iter()
                    .map(ToString::to_string),
            );
        }
        Ok(Some(results))
    }

    /// Goes on to the next state that differs from all before. Returns false if there is none with at most so many `calls`.
    fn enter_next_state(&mut self, calls: usize) -> io::Result<bool> {
        while let Some(before) = self.unvisited.pop_front_if(|before| before.len() <= calls) {
            if self.observe(&before)?.is_some_and(|results| self.states.insert(results)) {
                self.unvisited.extend(self.racing.iter().map(|call| [&before[..], &[*call]].concat()));
                self.state = (before, 0);
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The next pair from a state that at most so many `calls` reach.
    fn next_pair(&mut self, calls: usize) -> io::Result<Option<Scenario>> {
        let count = self.racing.len();
        if self.state.1 == count * count && !self.enter_next_state(calls)? {
            return Ok(None);
        }
        let (before, nth) = self.state.clone();
        self.state.1 += 1;
        self.complete_states += u64::from(self.state.1 == count * count);
        Ok(Some(self.scenario(before, vec![vec![self.racing[nth / count]], vec![self.racing[nth % count]]])))
    }

    /// The next race of three calls on the new value: one against two in turn, or three callers.
    fn next_triple(&mut self) -> Option<Scenario> {
        /// This is a prime, so steps of this length visit every triple once, in an order that favours no operation.
        const STRIDE: usize = 2_147_483_647;
        let count = self.racing.len();
        let all = 2 * count.pow(3);
        let nth = (self.triples < all).then(|| self.triples * STRIDE % all)?;
        self.triples += 1;
        let [a, b, c] = [1, count, count * count].map(|place| self.racing[nth / 2 / place % count]);
        Some(self.scenario(
            Vec::new(),
            if nth % 2 == 0 { vec![vec![a], vec![b, c]] } else { vec![vec![a], vec![b], vec![c]] },
        ))
    }

    /// Draws numbers below a limit, which differ for each scenario.
    fn draws(&self) -> impl FnMut(usize) -> usize + use<R> {
        let seed = mix(self.driver.budget.seed, self.scenarios);
        let mut draws = (0..).map(move |nth| mix(seed, nth));
        move |limit| draws.next().unwrap_or_default() as usize % limit.max(1)
    }

    fn random_scenario(&self) -> Scenario {
        let mut below = self.draws();
        let before = (0..below(RANDOM_CALLS_BEFORE_MAX + 1)).filter_map(|_| self.plain.get(below(self.plain.len())));
        let before = before.copied().collect();
        let shape = [&[1, 1][..], &[1, 1, 1], &[2, 1], &[2, 2], &[2, 1, 1]][below(5)];
        self.scenario(
            before,
            shape.iter().map(|calls| (0..*calls).map(|_| self.racing[below(self.racing.len())]).collect()).collect(),
        )
    }

    /// Returns whether the baseline is complete.
    fn race_baseline(&mut self) -> Result<bool, Stop> {
        let mut is_complete = true;
        while let Some(scenario) = self.next_pair(0)? {
            if !self.has_baseline_time() {
                return Ok(false);
            }
            is_complete &= self.race(&scenario, Depth::EverySingleDelay)? >= Reach::Baseline;
        }
        Ok(is_complete && (self.has_enough() || self.race_baseline_sizes()?))
    }

    /// Goes on after the baseline, for one of so many `parts` of the time that is left.
    fn race_larger_scenarios(&mut self, parts: u32) -> Result<(), Stop> {
        let budget = self.driver.budget;
        let allowed = budget.samples.unwrap_or(if budget.is_default() { DEFAULT_SCHEDULES } else { u64::MAX });
        let last_schedule = self.schedules().saturating_add(allowed);
        let end = self.driver.runner.elapsed().saturating_add(self.driver.time_left() / parts);
        let may_go_on = |it: &Self| {
            it.schedules() < last_schedule && it.driver.runner.elapsed() < end && !it.driver.runner.is_interrupted()
        };
        let has_worst = |it: &Self| it.known_severity(&Scenario::default()) == Some(Severity::HangOrPanic);
        while may_go_on(self)
            && !has_worst(self)
            && let Some(scenario) = self.next_pair(1)?
        {
            self.race(&scenario, Depth::EverySingleDelay)?;
        }
        // The schedules of each kind of scenario. The kind that has had the fewest is next.
        let mut spent = [0; 4];
        while may_go_on(self) && !self.has_enough() {
            let (kind, before) = ((0..4).min_by_key(|kind| spent[*kind]).unwrap_or_default(), self.schedules());
            let (scenario, depth) = match kind {
                0 => (self.next_pair(STATE_CALLS_MAX)?, Depth::EverySingleDelay),
                1 => (self.next_triple(), Depth::EverySingleDelay),
                2 => (Some(self.random_scenario()), Depth::Samples),
                _ => (None, Depth::Samples),
            };
            let was_raced = scenario.map(|scenario| self.race(&scenario, depth)).transpose()?.is_some()
                || kind == 3 && self.race_at_further_size()?;
            spent[kind] = if was_raced { spent[kind] + self.schedules() - before } else { u64::MAX };
        }
        Ok(())
    }

    fn add_claims(&mut self) {
        let races = &mut self.survey.races;
        let delays = if self.has_cut_a_pair { "" } else { ", complete up to 1 delay" };
        let (calls, states) = (count(self.racing.len() as u64, "call"), count(self.complete_states, "state"));
        races.claims.extend([count(self.scenarios, "scenario"), format!("each pair of {calls} from {states}{delays}")]);
        if self.series.iter().any(|series| series.len() > 1) {
            let names: Vec<&str> = self.sizes.raced.iter().map(|call| self.calls[*call].name.0.as_str()).collect();
            races.claims.push(format!("{} with a new path", count(names.len() as u64, "size")));
            races
                .lines
                .extend((!names.is_empty()).then(|| format!("raced where they take a new path: {}", names.join(", "))));
        }
    }
}

/// A failure without a mismatch is a crash, or the panic of a task.
fn severity(failure: &Execution) -> Severity {
    failure.severity().unwrap_or(Severity::HangOrPanic)
}

fn with_role(calls: &[Callable], among: &[usize], has_role: impl Fn(Role) -> bool) -> Vec<usize> {
    among.iter().copied().filter(|call| has_role(calls[*call].role)).collect()
}

/// Sequences of the `chosen` calls that observe a state. An earlier call can hide what a later one would show, so each has another
/// first call. A call that returns nothing could only hide what the race has done, so the others come both before and after those.
fn observers(calls: &[Callable], chosen: &[usize]) -> Vec<Vec<usize>> {
    let [observations, silent] =
        [Role::Observation, Role::Silent].map(|it| with_role(calls, chosen, |role| role == it));
    let telling = with_role(calls, chosen, |role| matches!(role, Role::Call | Role::Cancellable));
    let observer =
        |first| [&observations[..], &telling[first..], &telling[..first], &silent, &telling, &observations].concat();
    (0..telling.len().max(1)).map(observer).collect()
}

/// Searches a list, in one of so many `parts` of the time that is left.
fn find_failures<R: Runner>(
    driver: &mut Driver<R>,
    survey: &mut Survey,
    calls: &[Callable],
    parts: u32,
) -> Result<Vec<Found>, Stop> {
    let series = ranges::series(calls);
    let small = ranges::calls_at(&series, &[0, 1]);
    let racing = with_role(calls, &small, |role| role != Role::Observation);
    if racing.is_empty() {
        survey.races.doubt("its list has only observations".to_owned());
        return Ok(Vec::new());
    }
    let callers = vec![(0..calls.len()).filter(|call| !calls[*call].role.is_blocking()).collect()];
    let in_turn = Scenario { race: calls[0].race, callers, ..Scenario::default() };
    if let Some(problem) = check_serial_order(driver, &settings_for(survey, in_turn), calls)? {
        survey.races.doubt(problem);
        return Ok(Vec::new());
    }
    let mut generator = Generator {
        driver,
        survey,
        calls,
        series,
        sizes: Sizes::default(),
        found: Vec::new(),
        observers: observers(calls, &small),
        plain: with_role(calls, &racing, |role| !role.is_blocking()),
        states: HashSet::new(),
        unvisited: [Vec::new()].into(),
        state: (Vec::new(), racing.len() * racing.len()),
        racing,
        complete_states: 0,
        triples: 0,
        scenarios: 0,
        has_cut_a_pair: false,
    };
    if generator.race_baseline()? {
        generator.race_larger_scenarios(parts)?;
    } else {
        let option = generator.driver.budget.limiting_option();
        generator.survey.races.doubt(format!("some pairs of its operations were not raced (see {option})"));
    }
    generator.add_claims();
    Ok(generator.found)
}

/// Stops at the most severe failure of a list that has not been reported. Only the first call for a list searches.
pub(super) fn explore<R: Runner>(
    driver: &mut Driver<R>,
    survey: &mut Survey,
    calls: &[Callable],
    parts: u32,
) -> Result<(), Stop> {
    let race = calls[0].race;
    if !survey.races.unreported.contains_key(&race) {
        let mut found = find_failures(driver, survey, calls, parts)?;
        found.sort_by_key(|it| severity(&it.execution));
        let with_origin =
            |it: Found| (it.schedule, it.execution, format!("found after {}", count(it.after, "scenario")));
        survey.races.unreported.insert(race, found.into_iter().map(with_origin).collect());
    }
    let Some((schedule, execution, origin)) = survey.races.unreported.entry(race).or_default().pop_front() else {
        return Ok(());
    };
    Err(confirm(driver, &schedule, &execution, &origin)?
        .map_or_else(Stop::NotRepeatable, |it| Stop::Failed(Box::new(it))))
}
