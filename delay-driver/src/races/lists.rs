//! Generates the scenarios of a list of operations, smallest first, and shrinks a failing one.
//!
//! The baseline is each ordered pair of calls on the new value, with every single delay. Then come the pairs from each state that one
//! call reaches. After that three kinds of scenario take turns: pairs from deeper states, races of three calls, and larger random
//! ones with two delays. Two sequences of calls lead to the same state if the observers cannot tell them apart.

use super::searches::{BOUNDED_SCHEDULES_MAX, check_serial_order, confirmed, default_schedule, settings_for};
use crate::{
    budget::Budget,
    driver::{Driver, Runner},
    search::{Searched, find_bounded_failure},
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::{
    scenario::{Callable, Role, Scenario, Status},
    wire::mix,
};
use std::{
    collections::{HashSet, VecDeque},
    io,
    time::Duration,
};

/// The schedules that a default search runs after the baseline.
const DEFAULT_SCHEDULES: u64 = 10_000;

/// The most schedules of a random scenario.
const SAMPLED_SCHEDULES_MAX: u64 = 40;

/// The most calls that lead to a state whose pairs are enumerated, and to one of a random scenario.
const STATE_CALLS_MAX: usize = 3;
const RANDOM_CALLS_BEFORE_MAX: u64 = 5;

/// A failing scenario is reported as it is after this much time for shrinking.
const SHRINKING_TIME: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    EverySingleDelay,
    Samples,
}

struct Generator<'a, R> {
    driver: &'a mut Driver<R>,
    survey: &'a mut Survey,
    calls: &'a [Callable],
    /// The calls that may race, and those among them that return in every state.
    racing: Vec<usize>,
    plain: Vec<usize>,
    /// The sequences of calls that observe a state. An earlier call can hide what a later one would show, so each has another first call.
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

    fn search(&mut self, scenario: &Scenario, depth: Depth) -> io::Result<Searched> {
        let (delays, schedules) = match depth {
            Depth::EverySingleDelay => (Some(1), BOUNDED_SCHEDULES_MAX),
            Depth::Samples => (None, SAMPLED_SCHEDULES_MAX),
        };
        let max_delays = self.driver.budget.max_delays.into_iter().chain(delays).min();
        let budget = Budget { max_delays, ..self.driver.budget };
        find_bounded_failure(self.driver, settings_for(self.survey, scenario.clone()), &budget, schedules)
    }

    /// Searches a scenario, and stops the exploration at a finding. Returns whether the search has had its baseline.
    fn race(&mut self, scenario: &Scenario, depth: Depth) -> Result<bool, Stop> {
        let searched = self.search(scenario, depth)?;
        self.survey.races.add(&searched, "its operations");
        self.scenarios += 1;
        if searched.found.is_some() {
            let origin = format!("found after {}", count(self.scenarios, "scenario"));
            let smallest = self.shrink(scenario.clone(), searched, depth)?;
            if let Some(finding) = confirmed(self.driver, &smallest, &origin)? {
                return Err(Stop::Failed(Box::new(finding)));
            }
            return Ok(false);
        }
        let coverage = searched.sampler.coverage();
        let is_complete = coverage.complete.is_some_and(|bound| bound.delays >= 1);
        self.has_cut_a_pair |= !is_complete && scenario.racing_slots().len() == 2 && depth == Depth::EverySingleDelay;
        Ok(is_complete || coverage.has_baseline() && !coverage.allows_no_delay)
    }

    /// Removes calls, and moves racing calls before the race, for as long as a search still finds a failure.
    fn shrink(&mut self, mut scenario: Scenario, mut found: Searched, depth: Depth) -> io::Result<Searched> {
        let deadline = self.driver.runner.elapsed() + SHRINKING_TIME;
        let mut candidates = smaller(&scenario);
        while let Some(candidate) = candidates.pop_front()
            && self.driver.runner.elapsed() < deadline
            && !self.driver.runner.is_interrupted()
        {
            let mut searched = self.search(&candidate, Depth::EverySingleDelay)?;
            if searched.found.is_none() && depth == Depth::Samples {
                searched = self.search(&candidate, depth)?;
            }
            if searched.found.is_some() {
                (scenario, found) = (candidate, searched);
                candidates = smaller(&scenario);
            }
        }
        Ok(found)
    }

    /// The results of all observers after the calls `before`, unless some call does not return.
    fn observe(&mut self, before: &[usize]) -> io::Result<Option<Vec<String>>> {
        let mut results = Vec::new();
        for after in self.observers.clone() {
            let settings =
                settings_for(self.survey, Scenario { after, ..self.scenario(before.to_vec(), vec![Vec::new()]) });
            let serial = self.driver.serial_run(&default_schedule(self.driver, &settings), &[])?;
            if serial.calls.iter().any(|call| call.status != Status::Returned) {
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

    fn random_scenario(&self) -> Scenario {
        let mut draws = (0..).map(|nth| mix(mix(self.driver.budget.seed, self.scenarios), nth));
        let mut below = |limit: u64| (draws.next().unwrap_or_default() % limit.max(1)) as usize;
        let before =
            (0..below(RANDOM_CALLS_BEFORE_MAX + 1)).filter_map(|_| self.plain.get(below(self.plain.len() as u64)));
        let before = before.copied().collect();
        let shape = [&[1, 1][..], &[1, 1, 1], &[2, 1], &[2, 2], &[2, 1, 1]][below(5)];
        self.scenario(
            before,
            shape
                .iter()
                .map(|calls| (0..*calls).map(|_| self.racing[below(self.racing.len() as u64)]).collect())
                .collect(),
        )
    }

    /// Returns whether the baseline is complete.
    fn race_baseline(&mut self) -> Result<bool, Stop> {
        let mut is_complete = true;
        while let Some(scenario) = self.next_pair(0)? {
            if self.driver.baseline_time_left().is_zero() || self.driver.runner.is_interrupted() {
                return Ok(false);
            }
            is_complete &= self.race(&scenario, Depth::EverySingleDelay)?;
        }
        Ok(is_complete)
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
        while may_go_on(self)
            && let Some(scenario) = self.next_pair(1)?
        {
            self.race(&scenario, Depth::EverySingleDelay)?;
        }
        // The schedules of pairs, triples and random scenarios. The kind that has had the fewest is next.
        let mut spent = [0; 3];
        while may_go_on(self) {
            let (kind, before) = ((0..3).min_by_key(|kind| spent[*kind]).unwrap_or_default(), self.schedules());
            let (scenario, depth) = match kind {
                0 => (self.next_pair(STATE_CALLS_MAX)?, Depth::EverySingleDelay),
                1 => (self.next_triple(), Depth::EverySingleDelay),
                _ => (Some(self.random_scenario()), Depth::Samples),
            };
            let was_raced = scenario.map(|scenario| self.race(&scenario, depth)).transpose()?.is_some();
            spent[kind] = if was_raced { spent[kind] + self.schedules() - before } else { u64::MAX };
        }
        Ok(())
    }
}

/// The scenarios that have fewer calls, or fewer racing ones. Those that lose the most come first.
fn smaller(scenario: &Scenario) -> VecDeque<Scenario> {
    let mut candidates = VecDeque::new();
    let mut add = |change: &dyn Fn(&mut Scenario)| {
        let mut candidate = scenario.clone();
        change(&mut candidate);
        candidate.callers.retain(|calls| !calls.is_empty());
        if candidate != *scenario && !candidate.callers.is_empty() && !candidates.contains(&candidate) {
            candidates.push_back(candidate);
        }
    };
    add(&|it| it.after.clear());
    add(&|it| it.before.clear());
    for (caller, racing) in scenario.callers.iter().enumerate() {
        (0..racing.len()).for_each(|nth| add(&|it| _ = it.callers[caller].remove(nth)));
        add(&|it| it.before.push(it.callers[caller].remove(0)));
    }
    (0..scenario.before.len()).for_each(|nth| add(&|it| _ = it.before.remove(nth)));
    scenario.after.iter().for_each(|call| add(&|it| it.after = vec![*call]));
    (0..scenario.after.len()).rev().for_each(|nth| add(&|it| _ = it.after.remove(nth)));
    candidates
}

/// Races the `calls` of one list, in one of so many `parts` of the time that is left.
pub(super) fn explore<R: Runner>(
    driver: &mut Driver<R>,
    survey: &mut Survey,
    calls: &[Callable],
    parts: u32,
) -> Result<(), Stop> {
    let with = |has_role: &dyn Fn(Role) -> bool| {
        (0..calls.len()).filter(|call| has_role(calls[*call].role)).collect::<Vec<_>>()
    };
    let racing = with(&|role| role != Role::Observation);
    if racing.is_empty() {
        survey.races.doubt("its list has only observations".to_owned());
        return Ok(());
    }
    // A call that returns nothing could only hide what the race has done, so the others come both before and after those.
    let (observations, silent) = (with(&|role| role == Role::Observation), with(&|role| role == Role::Silent));
    let telling = with(&|role| matches!(role, Role::Call | Role::Cancellable));
    let observer =
        |first| [&observations[..], &telling[first..], &telling[..first], &silent, &telling, &observations].concat();
    let mut generator = Generator {
        driver,
        survey,
        calls,
        observers: (0..telling.len().max(1)).map(observer).collect(),
        plain: with(&|role| role != Role::Observation && !role.is_blocking()),
        states: HashSet::new(),
        unvisited: [Vec::new()].into(),
        state: (Vec::new(), racing.len() * racing.len()),
        racing,
        complete_states: 0,
        triples: 0,
        scenarios: 0,
        has_cut_a_pair: false,
    };
    let in_turn =
        Scenario { after: Vec::new(), ..generator.scenario(Vec::new(), vec![with(&|role| !role.is_blocking())]) };
    if let Some(problem) = check_serial_order(generator.driver, &settings_for(generator.survey, in_turn), calls)? {
        generator.survey.races.doubt(problem);
        return Ok(());
    }
    if generator.race_baseline()? {
        generator.race_larger_scenarios(parts)?;
    } else {
        let option = generator.driver.budget.limiting_option();
        generator.survey.races.doubt(format!("some pairs of its operations were not raced (see {option})"));
    }
    let Generator { survey, racing, states, scenarios, complete_states, has_cut_a_pair, .. } = generator;
    if states.is_empty() {
        survey.races.doubt("one of its operations does not return; should it be `#[blocking]`?".to_owned());
    }
    let delays = if has_cut_a_pair { "" } else { ", complete up to 1 delay" };
    let (calls, states) = (count(racing.len() as u64, "call"), count(complete_states, "state"));
    survey.races.claims.extend([count(scenarios, "scenario"), format!("each pair of {calls} from {states}{delays}")]);
    Ok(())
}
