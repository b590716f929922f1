//! Compares the oracle with an independent check of linearizability, on a queue whose calls are interleaved without processes.

use crate::{
    driver::{Driver, Runner, budget::Budget},
    execution::{Execution, Failure},
    need::Halt,
    oracle::{RUNS_MAX, SerialRun},
};
use delay_sim::{
    scenario::{Call, Scenario, Source, Status, Tempo, Text},
    wire::{Fact, Limits, RacingSteps, Schedule, Settings, mix},
};
use std::{collections::VecDeque, rc::Rc, time::Duration};

/// The calls: 0 and 1 push that number, 2 pops, 3 gives the length, and 4 pops but waits while the queue is empty.
const CALLS: u64 = 5;

/// The result of a call on a correct queue, or `None` while the call has to wait.
fn apply(queue: &mut VecDeque<usize>, call: usize) -> Option<String> {
    match call {
        0 | 1 => queue.push_back(call),
        2 => return Some(format!("{:?}", queue.pop_front())),
        3 => return Some(queue.len().to_string()),
        _ => return queue.pop_front().map(|item| item.to_string()),
    }
    Some("()".to_owned())
}

/// Runs the calls of a scenario in steps. A racing call begins, copies the queue, stores its changed copy, and ends.
struct Interleaver {
    queue: VecDeque<usize>,
    slots: Vec<(usize, usize)>,
    calls: Vec<Call>,
    rank: u32,
    /// Each result also has a number that differs in every run.
    noise: u64,
}

impl Interleaver {
    fn begin(&mut self, slot: usize) {
        self.rank += 1;
        (self.calls[slot].status, self.calls[slot].began) = (Status::Pending, self.rank);
    }

    fn end(&mut self, slot: usize, result: &str) {
        self.rank += 1;
        let call = &mut self.calls[slot];
        (call.status, call.ended) = (Status::Returned, self.rank);
        call.result = Text(format!("Reply {{ at: {}, value: {result} }}", mix(self.noise, slot as u64)));
    }

    /// Runs the calls in `slots` one at a time. Those that wait go on when they can.
    fn run_serially(&mut self, slots: impl Iterator<Item = usize>) {
        let mut open: Vec<usize> = Vec::new();
        for slot in slots {
            open.push(slot);
            let mut at = 0;
            while let Some(&slot) = open.get(at) {
                at += 1;
                if open[..at - 1].iter().all(|other| self.slots[*other].0 != self.slots[slot].0) {
                    self.begin(slot);
                    if let Some(result) = apply(&mut self.queue, self.slots[slot].1) {
                        self.end(slot, &result);
                        open.remove(at - 1);
                        at = 0;
                    }
                }
            }
        }
    }

    /// A call that finds the queue empty never looks again, which may lose a wake-up.
    fn race(&mut self, scenario: &Scenario, seed: u64) {
        let mut callers: Vec<(VecDeque<usize>, u32, VecDeque<usize>, String)> = (1..=scenario.callers.len())
            .map(|caller| {
                (
                    (0..self.slots.len()).filter(|slot| self.slots[*slot].0 == caller).collect(),
                    0,
                    VecDeque::new(),
                    String::new(),
                )
            })
            .collect();
        for turn in 0.. {
            callers.retain(|caller| !caller.0.is_empty());
            let Some(index) = (mix(seed, turn / 2) as usize).checked_rem(callers.len()) else { break };
            let (slots, step, copy, result) = &mut callers[index];
            match *step % 4 {
                0 => self.begin(slots[0]),
                1 => copy.clone_from(&self.queue),
                2 if let Some(text) = apply(copy, self.slots[slots[0]].1) => {
                    (self.queue, *result) = (copy.clone(), text);
                }
                2 => slots.clear(),
                _ => self.end(slots.pop_front().unwrap(), result),
            }
            *step += 1;
        }
    }
}

struct Queue;

impl Runner for Queue {
    fn run(&mut self, schedule: &Schedule, _: Limits) -> Result<Execution, Halt> {
        let scenario = schedule.settings.scenario.as_ref().unwrap();
        let call = |(_, call): (usize, usize)| Call {
            status: Status::NotBegun,
            ..Call::returned(Source::Function, &call.to_string(), String::new())
        };
        let (slots, calls) = (scenario.slots().collect(), scenario.slots().map(call).collect());
        let noise = mix(schedule.seed, scenario.serial.is_some().into());
        let mut run = Interleaver { queue: VecDeque::new(), slots, calls, rank: 0, noise };
        run.run_serially(0..scenario.before.len());
        match &scenario.serial {
            Some((order, _)) => run.run_serially(order.iter().copied()),
            None => run.race(scenario, schedule.seed),
        }
        if run.calls.iter().all(|call| call.status != Status::Pending) {
            run.run_serially(scenario.racing_slots().end..run.slots.len());
        }
        let facts = [Fact::HasBody.into(), Fact::Raced.with(&RacingSteps { first: 0, last: 0 })].into_iter().collect();
        Ok(Execution { facts, calls: run.calls, ..Execution::default() })
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

/// Wing and Gong's search: whether the calls that have returned can take effect one at a time, each between its beginning and its
/// end, so that all pending calls have to wait afterwards.
fn is_linearizable(queue: &VecDeque<usize>, left: &[&Call]) -> bool {
    let result_of = |call: &Call, queue: &mut VecDeque<usize>| apply(queue, call.name.0.parse().unwrap());
    if left.iter().all(|call| call.status == Status::Pending) {
        return left.iter().all(|call| result_of(call, &mut queue.clone()).is_none());
    }
    (0..left.len()).filter(|next| left[*next].status == Status::Returned).any(|next| {
        let (mut queue, mut rest) = (queue.clone(), left.to_vec());
        let call = rest.remove(next);
        rest.iter().all(|other| other.status == Status::Pending || other.ended > call.began)
            && result_of(call, &mut queue).is_some_and(|result| call.result.0.ends_with(&format!("value: {result} }}")))
            && is_linearizable(&queue, &rest)
    })
}

#[test]
#[ignore = "long tier"]
fn the_oracle_rejects_exactly_the_outcomes_that_are_not_linearizable() {
    let mut verdicts = [[0; 2]; 2];
    for seed in 0..1_000 {
        let mut draws = (0..).map(|nth| mix(seed, 1_000 + nth));
        let mut below = |limit| (draws.next().unwrap() % limit) as usize;
        let before = (0..below(3)).map(|_| below(CALLS - 1)).collect();
        let callers =
            (0..2 + below(2)).map(|caller| (0..=below(2).min(2 - caller)).map(|_| below(CALLS)).collect()).collect();
        let scenario = Scenario { race: 1, before, callers, after: vec![3, 2, 2], serial: None };
        let settings = Settings { scenario: Some(scenario.clone()), ..Settings::new(Vec::new(), Vec::new()) };
        let execution =
            Driver::new(Queue, Budget::default()).run_to_end(&Schedule::new(settings, seed, Vec::new())).unwrap();
        let begun: Vec<&Call> = execution.calls.iter().filter(|call| call.status != Status::NotBegun).collect();
        let is_correct = is_linearizable(&VecDeque::new(), &begun);
        assert_eq!(execution.failure(), (!is_correct).then_some(Failure::NotSerial), "{seed}: {scenario} {begun:#?}");
        verdicts[usize::from(is_correct)][usize::from(begun.iter().any(|call| call.status == Status::Pending))] += 1;
    }
    assert!(verdicts.as_flattened().iter().all(|count| *count > 30), "{verdicts:?}");
}

#[test]
fn serial_runs_beyond_the_limit_are_dropped_and_the_verdict_stays() {
    let scenario = Scenario { race: 1, callers: vec![vec![3], vec![3]], ..Scenario::default() };
    let settings = Settings { scenario: Some(scenario), ..Settings::new(Vec::new(), Vec::new()) };
    let (schedule, mut driver) = (Schedule::new(settings, 0, Vec::new()), Driver::new(Queue, Budget::default()));
    assert!(driver.run_to_end(&schedule).unwrap().passes());
    let filler = |_| SerialRun { order: Vec::new(), tempo: Tempo::Eager, execution: Rc::default() };
    driver.oracle.runs.extend((0..RUNS_MAX).map(filler));
    assert!(driver.run_to_end(&schedule).unwrap().passes());
    assert!(driver.oracle.runs.len() < 10);
}
