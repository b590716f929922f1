//! Searches the schedules of one pair of tests.
//!
//! A pair has room for only a dozen schedules in a large suite, and the simulator offers only the places at which the two tests race with each other. So
//! this search draws no samples. It runs each way to start the pair, and then adds delays in the order of their cost, cheapest first.

use crate::{
    driver::Driver,
    execution::{Execution, Outcome},
    need::Halt,
    pins::Run,
};
use delay_sim::wire::{Candidate, Deviation, Fact, Limits, Pair, Schedule, Settings, Start, WITHIN_CALL, delay};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};

/// Two delays let each test stop once for the other.
const DELAYS_MAX: u32 = 2;

/// The cost of a delay in the middle of a call. A delay before a line of the user's code costs 2, and one before another call 3.
const STEP_COST: u32 = 4;

/// Another test, and how to run beside it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partner {
    pub name: String,
    /// The test also runs after this partner has ended.
    pub runs_in_turn: bool,
    /// For each overlap: whether the test starts first, and the milliseconds until the other one starts.
    pub overlaps: Vec<(bool, u32)>,
    /// The work of the partner's default schedule.
    pub work: u64,
    /// The work that the search may take, once each way to start the pair has run.
    pub search_work: u64,
}

impl Partner {
    fn pairs(&self) -> impl Iterator<Item = Pair> {
        let start = |&(is_first, gap): &(bool, u32)| (if is_first { Start::First } else { Start::Second }, gap);
        let starts = self.runs_in_turn.then_some((Start::InTurn, 0)).into_iter().chain(self.overlaps.iter().map(start));
        starts.map(|(start, gap)| Pair { start, gap, partner: self.name.clone() })
    }
}

pub(super) struct Searched {
    pub(super) failure: Option<Run>,
    /// Each schedule has passed or failed.
    pub(super) has_verdict: bool,
}

/// The delays that can follow those of an `execution`, each with its cost.
fn further_delays(execution: &Execution) -> impl Iterator<Item = (u32, Deviation)> {
    let candidates = execution.candidates.iter().filter(|it| !it.is_choice && it.after == execution.taken.len());
    let highest = candidates.clone().map(|it| it.weight).max();
    // Delays late in the schedule are tried first, because a test usually checks its result or undoes its change near its end.
    let at_places = candidates.rev().flat_map(move |Candidate { weight, deviation, .. }| {
        let cost = match *weight {
            WITHIN_CALL => STEP_COST,
            weight if Some(weight) == highest => 2,
            _ => 3,
        };
        let long = if deviation.alternative == delay::AFTER { delay::AFTER } else { delay::LONG };
        // Each place also gets a short delay, after which this test resumes while the other test is still running.
        [(cost, long), (cost + 1, delay::UNTIL_PASSED)]
            .map(|(cost, alternative)| (cost, Deviation { alternative, ..deviation.clone() }))
    });
    // One call can contain several steps that race with the other test, and the candidates above include only one of them.
    // `Fact::Branches` lists them all. They are tried in the order in which they ran, because two tests usually collide
    // inside a call while they initialise a shared value, which happens early.
    let branches = execution.values(Fact::Branches).filter(|it| it.after == execution.taken.len());
    branches.map(|it| (STEP_COST, it.deviation)).chain(at_places)
}

/// Runs the test beside its `partner` under these `settings`, until a schedule fails or the work is done.
pub(super) fn search(driver: &mut Driver, settings: &Settings, partner: &Partner) -> Result<Searched, Halt> {
    let (seed, end) = (driver.budget.seed, driver.work.saturating_add(partner.search_work));
    let delays_max = driver.budget.max_delays.map_or(DELAYS_MAX, |most| most.min(DELAYS_MAX)) as usize;
    let start = |pair| Schedule::new(Settings { pair: Some(pair), ..settings.clone() }, seed, Vec::new());
    // The schedules that are still to run, keyed by cost, turn and order of insertion. The turn numbers a schedule's many
    // delays inside calls, so that each way to start the pair tries its first such delay before any tries its second.
    let mut open: BTreeMap<_, _> = partner.pairs().enumerate().map(|(nth, pair)| ((0, 0, nth), start(pair))).collect();
    let (mut seen, mut has_verdict) = (open.values().cloned().collect::<HashSet<_>>(), true);
    while let Some(((cost, ..), schedule)) = open.pop_first().filter(|((cost, ..), _)| *cost == 0 || driver.work < end)
    {
        let time = driver.baseline_time_left();
        if time.is_zero() || driver.runner.is_interrupted() {
            return Ok(Searched { failure: None, has_verdict: has_verdict && cost > 0 });
        }
        let execution = driver
            .run(&schedule, Limits { is_proving: schedule.deviations.is_empty(), ..driver.budget.limits(time) })?;
        match execution.outcome {
            Outcome::Failed(_) => return Ok(Searched { failure: Some((schedule, execution)), has_verdict }),
            // Further schedules would probably meet the same obstacle.
            Outcome::Unknown(_) => has_verdict = false,
            _ if schedule.settings.pair.as_ref().is_some_and(|pair| pair.start == Start::InTurn) => {}
            _ => {
                let delays = further_delays(&execution).filter(|_| schedule.deviations.len() < delays_max);
                let mut turn = 0;
                for (more, deviation) in delays {
                    let mut longer = schedule.clone();
                    longer.deviations.push(deviation);
                    // Doubling the earlier cost puts all single delays before the second ones.
                    if seen.insert(longer.clone()) {
                        turn += u32::from(more == STEP_COST);
                        open.insert((2 * cost + more, if more < STEP_COST { 0 } else { turn }, seen.len()), longer);
                    }
                }
            }
        }
    }
    Ok(Searched { failure: None, has_verdict })
}
