//! Generates races from a test's list of operations on one value, smallest first, and shrinks a failing one. Read this file first, then
//! `racer.rs`, which runs one scenario.
//!
//! The baseline races each ordered pair of calls on a new value, with every single delay. It also races the first pairs of `sizes.rs`,
//! which finds the sizes at which a call takes a new path. Then come the pairs from each state that one call reaches. After that, four
//! kinds of scenario take turns: pairs from deeper states, races of three calls, larger random races with two delays, and further sizes.
//! Two sequences of calls count as reaching the same state if the calls that observe the value return the same after both.
//!
//! A wrong result may be harmless. So after finding one, the search goes on with the pairs, and looks for a failure of a higher
//! [`Severity`].

mod racer;
mod ranges;
mod shrinking;
mod sizes;

use super::searches::{check_serial_order, settings_for};
use crate::{
    driver::Driver,
    execution::mismatch::{Severity, operation_of},
    need::Halt,
    search::minimise::confirm,
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::scenario::{Callable, Role, Scenario, Status};
use racer::{Depth, Found, Racer, Reach, severity};
use ranges::{observers, with_role};
use sizes::Sizes;
use std::collections::{HashSet, VecDeque};

/// The schedules that a default search runs after the baseline.
const DEFAULT_SCHEDULES: u64 = 10_000;

/// The maximum number of calls that lead to a state whose pairs are enumerated, and to the state of a random scenario.
const STATE_CALLS_MAX: usize = 3;
const RANDOM_CALLS_BEFORE_MAX: usize = 5;

struct Generator<'a> {
    racer: Racer<'a>,
    sizes: Sizes,
    /// The calls that may race from small states.
    racing: Vec<usize>,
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
}

impl Generator<'_> {
    fn scenario(&self, before: Vec<usize>, callers: Vec<Vec<usize>>) -> Scenario {
        self.observed_by(&self.observers, self.racer.scenario(before, callers))
    }

    /// The `observers` take turns from one scenario to the next.
    fn observed_by(&self, observers: &[Vec<usize>], scenario: Scenario) -> Scenario {
        Scenario { after: observers[self.racer.scenarios as usize % observers.len()].clone(), ..scenario }
    }

    /// The results of all observers after the calls `before`, unless some call does not return.
    fn observe(&mut self, before: &[usize]) -> Result<Option<Vec<String>>, Halt> {
        let mut results = Vec::new();
        for after in self.observers.clone() {
            let serial = self.racer.run_in_turn(before.to_vec(), after)?;
            if let Some(stuck) = serial.calls.iter().find(|call| call.status != Status::Returned) {
                if before.is_empty() {
                    let name = operation_of(&stuck.name.0);
                    self.racer.survey.races.doubt(format!("`{name}` does not return; should it be `#[blocking]`?"));
                }
                return Ok(None);
            }
            results.extend(
                self.racer
                    .driver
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
    fn enter_next_state(&mut self, calls: usize) -> Result<bool, Halt> {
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
    fn next_pair(&mut self, calls: usize) -> Result<Option<Scenario>, Halt> {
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

    /// Takes three random values of each large range, which may hold amounts instead of keys.
    fn random_scenario(&self) -> Scenario {
        let (mut below, Racer { calls, series, .. }) = (self.racer.draws(), &self.racer);
        let positions = match series.iter().map(Vec::len).max() {
            Some(longest @ 2..) => [longest; 3].map(&mut below),
            _ => [0; 3],
        };
        let chosen = ranges::calls_at(series, &positions);
        let racing = with_role(calls, &chosen, |role| role != Role::Observation);
        let plain = with_role(calls, &racing, |role| !role.is_blocking());
        let before = (0..below(RANDOM_CALLS_BEFORE_MAX + 1)).filter_map(|_| plain.get(below(plain.len())));
        let before = before.copied().collect();
        let shape = [&[1, 1][..], &[1, 1, 1], &[2, 1], &[2, 2], &[2, 1, 1]][below(5)];
        let callers = shape.iter().map(|count| (0..*count).map(|_| racing[below(racing.len())]).collect()).collect();
        self.observed_by(&observers(calls, &chosen), self.racer.scenario(before, callers))
    }

    /// Returns whether the baseline is complete.
    fn race_baseline(&mut self) -> Result<bool, Stop> {
        let mut is_complete = true;
        while let Some(scenario) = self.next_pair(0)? {
            if !self.racer.has_baseline_time() {
                return Ok(false);
            }
            is_complete &= self.racer.race(&scenario, Depth::EverySingleDelay)? >= Reach::Baseline;
        }
        Ok(is_complete && (self.racer.has_enough() || self.sizes.race_baseline_sizes(&mut self.racer)?))
    }

    /// Goes on after the baseline, for one of so many `parts` of the time that is left.
    fn race_larger_scenarios(&mut self, parts: u32) -> Result<(), Stop> {
        let budget = self.racer.driver.budget;
        let allowed = budget.samples.unwrap_or(if budget.is_default() { DEFAULT_SCHEDULES } else { u64::MAX });
        let last_schedule = self.racer.schedules().saturating_add(allowed);
        let end = self.racer.driver.runner.elapsed().saturating_add(self.racer.driver.time_left() / parts);
        let may_go_on = |it: &Self| {
            it.racer.schedules() < last_schedule
                && it.racer.driver.runner.elapsed() < end
                && !it.racer.driver.runner.is_interrupted()
        };
        let has_worst = |it: &Self| it.racer.known_severity(&Scenario::default()) == Some(Severity::HangOrPanic);
        while may_go_on(self)
            && !has_worst(self)
            && let Some(scenario) = self.next_pair(1)?
        {
            self.racer.race(&scenario, Depth::EverySingleDelay)?;
        }
        // The schedules of each kind of scenario. The kind that has had the fewest is next.
        let mut spent = [0; 4];
        while may_go_on(self) && !self.racer.has_enough() {
            let (kind, before) = ((0..4).min_by_key(|kind| spent[*kind]).unwrap_or_default(), self.racer.schedules());
            let (scenario, depth) = match kind {
                0 => (self.next_pair(STATE_CALLS_MAX)?, Depth::EverySingleDelay),
                1 => (self.next_triple(), Depth::EverySingleDelay),
                2 => (Some(self.random_scenario()), Depth::Samples),
                _ => (None, Depth::Samples),
            };
            let was_raced = scenario.map(|scenario| self.racer.race(&scenario, depth)).transpose()?.is_some()
                || kind == 3 && self.sizes.race_at_further_size(&mut self.racer)?;
            spent[kind] = if was_raced { spent[kind] + self.racer.schedules() - before } else { u64::MAX };
        }
        Ok(())
    }

    fn add_claims(&mut self) {
        let races = &mut self.racer.survey.races;
        let delays = if self.racer.has_cut_a_pair { "" } else { ", complete up to 1 delay" };
        let (calls, states) = (count(self.racing.len() as u64, "call"), count(self.complete_states, "state"));
        races
            .claims
            .extend([count(self.racer.scenarios, "scenario"), format!("each pair of {calls} from {states}{delays}")]);
        if self.racer.series.iter().any(|series| series.len() > 1) {
            let names: Vec<&str> =
                self.sizes.raced.iter().map(|call| self.racer.calls[*call].name.0.as_str()).collect();
            races.claims.push(format!("{} with a new path", count(names.len() as u64, "size")));
            races
                .lines
                .extend((!names.is_empty()).then(|| format!("raced where they take a new path: {}", names.join(", "))));
        }
    }
}

/// Searches a list, in one of so many `parts` of the time that is left.
fn find_failures(driver: &mut Driver, survey: &mut Survey, calls: &[Callable], parts: u32) -> Result<Vec<Found>, Stop> {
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
        racer: Racer { driver, survey, calls, series, found: Vec::new(), scenarios: 0, has_cut_a_pair: false },
        sizes: Sizes::default(),
        observers: observers(calls, &small),
        states: HashSet::new(),
        unvisited: [Vec::new()].into(),
        state: (Vec::new(), racing.len() * racing.len()),
        racing,
        complete_states: 0,
        triples: 0,
    };
    if generator.race_baseline()? {
        generator.race_larger_scenarios(parts)?;
    } else {
        let option = generator.racer.driver.budget.limiting_option();
        generator.racer.survey.races.doubt(format!("some pairs of its operations were not raced (see {option})"));
    }
    generator.add_claims();
    Ok(generator.racer.found)
}

/// Stops at the most severe failure of a list that has not been reported. Only the first call for a list searches.
pub(super) fn explore(driver: &mut Driver, survey: &mut Survey, calls: &[Callable], parts: u32) -> Result<(), Stop> {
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
        .map_or_else(Stop::Unconfirmed, |it| Stop::Failed(Box::new(it))))
}
