//! Decides whether the outcome of racing calls is one that the calls also give in some *serial order*, one after another.
//!
//! Start with [`Oracle`] in this file. `comparison.rs` compares two outcomes, and `judge/serial.rs` runs the serial orders.
//! `files.rs` makes the same decision for the files after the trial of a command.

mod comparison;
mod differences;
pub(crate) mod files;
mod masks;
mod numbers;
pub(crate) mod orders;

use crate::execution::{
    Execution,
    mismatch::Mismatch,
    outcome::{observed::Observed, values::Value},
};
use comparison::{Comparison, Pair, RacingNumbers};
use delay_sim::{
    scenario::{Callable, Scenario, Status, Tempo},
    wire::{Command, MILLISECOND, Schedule},
};
use masks::Masks;
use numbers::{Leeway, Numbers};
use orders::keeps_precedence;
use std::{
    collections::{BTreeSet, HashSet},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    rc::Rc,
};

/// An outcome that depends on the seed needs serial runs of its own, so a long search would otherwise keep more and more of them.
pub(crate) const RUNS_MAX: usize = 4_096;

#[derive(Debug)]
pub(crate) struct SerialRun {
    pub(crate) order: Vec<usize>,
    pub(crate) tempo: Tempo,
    pub(crate) execution: Rc<Execution>,
}

/// What is known about the serial outcomes of a test.
#[derive(Default, Debug)]
pub(crate) struct Oracle {
    pub(crate) masks: Masks,
    /// The test's HTTP requests, once its default schedule has reported them.
    pub(crate) requests: Option<Vec<Callable>>,
    /// The test's commands under the seed that the latest trial has had.
    pub(crate) commands: Option<(u64, Vec<Command>)>,
    /// The clean trials of the latest command.
    pub(crate) clean_trials: Vec<(Schedule, Rc<Execution>)>,
    /// The runs are those of the latest scenario.
    pub(crate) scenario: Scenario,
    pub(crate) runs: Vec<SerialRun>,
    /// What those runs say about sequences, once an outcome of requests has needed that.
    numbers: Option<Numbers>,
    /// The hashes of the outcomes of that scenario for which all orders have had their repetitions.
    pub(crate) rejected: HashSet<u64>,
    /// The names of the calls that have panicked in a race, and in a serial order with the same outcome.
    pub(crate) serial_panics: BTreeSet<String>,
    /// What the result says of the bodies that were too large to be read.
    pub(crate) oversized: BTreeSet<String>,
    pub(crate) serial_schedules: u64,
}

impl Oracle {
    /// The runs from the index `first` on that have one of the `orders`, and have made the calls of the `raced` execution.
    fn candidates<'a>(
        &'a self,
        raced: &'a Execution,
        orders: &[Vec<usize>],
        first: usize,
    ) -> impl Iterator<Item = (&'a SerialRun, Pair<'a>)> {
        let is_candidate = move |SerialRun { order, execution, .. }: &&SerialRun| {
            let has_call = |slot: usize| {
                execution.observations.calls.get(slot).is_some_and(|call| call.name == raced.calls[slot].name.0)
            };
            orders.contains(order) && execution.passes() && (0..self.scenario.slots().count()).all(has_call)
        };
        self.runs[first..].iter().filter(is_candidate).map(move |run| {
            let is_skipped = |slot: &usize| raced.calls[*slot].status == Status::Cancelled || !run.order.contains(slot);
            let is_longer = run.execution.totals.nanoseconds >= raced.totals.nanoseconds + MILLISECOND / 2;
            let pair = Pair {
                scenario: &self.scenario,
                masks: &self.masks,
                sides: [&raced.observations, &run.execution.observations],
                skipped: self.scenario.racing_slots().filter(is_skipped).collect(),
                is_serial_longer: is_longer && run.tempo == Tempo::Settled,
            };
            (run, pair)
        })
    }

    /// Those candidates in which the calls follow each other as in the race.
    fn witnesses<'a>(
        &'a self,
        raced: &'a Execution,
        orders: &[Vec<usize>],
        first: usize,
    ) -> impl Iterator<Item = Pair<'a>> {
        let candidates = self.candidates(raced, orders, first);
        candidates
            .filter(|(run, _)| keeps_precedence(&run.order, &raced.calls, &run.execution.calls))
            .map(|(_, pair)| pair)
    }

    fn compare(&self, pair: &Pair<'_>, racing_numbers: RacingNumbers) -> Comparison {
        pair.compare(self.numbers.as_ref().unwrap_or(&Numbers::default()), racing_numbers)
    }

    /// Whether one of the runs from the index `first` on has one of the `orders`, and the outcome of the `raced` execution.
    pub(crate) fn is_explained(&self, raced: &Execution, orders: &[Vec<usize>], first: usize) -> bool {
        let witnesses = || self.witnesses(raced, orders, first);
        witnesses().any(|pair| pair.sides[0] == pair.sides[1])
            || witnesses().any(|pair| self.compare(&pair, RacingNumbers::Same).is_equal())
    }

    /// Whether the `raced` requests differ from a serial order only in harmless ways. All `orders` must have run, because each
    /// allowance applies only if no order does without it:
    ///
    /// - The responses may have other numbers of a sequence, unless some order gives those very responses.
    /// - The test may end in another way, unless it sees the very same in some order.
    pub(crate) fn is_nearly_explained(&self, raced: &Execution, orders: &[Vec<usize>]) -> bool {
        if self.numbers.is_none() {
            return false;
        }
        let witnesses = || self.witnesses(raced, orders, 0);
        let has_same_responses = witnesses().any(|pair| self.compare(&pair, RacingNumbers::Same).has_same_responses);
        let numbers = if has_same_responses { RacingNumbers::Same } else { RacingNumbers::Renamed };
        let compared = witnesses().map(|pair| (self.compare(&pair, numbers), pair));
        let alike: Vec<_> = compared.filter(|(comparison, _)| comparison.has_same_results()).collect();
        alike.iter().any(|(comparison, _)| comparison.is_equal())
            || !alike.is_empty() && !alike.iter().any(|(_, pair)| pair.has_same_inputs())
    }

    /// Learns from the first run of each order which numbers are sequences or counters.
    pub(crate) fn learn_numbers(&mut self) {
        let (racing, mut orders) = (self.scenario.racing_slots(), BTreeSet::new());
        let is_first =
            |run: &&SerialRun| run.execution.observations.calls.len() >= racing.end && orders.insert(run.order.clone());
        let outcomes: Vec<_> =
            self.runs.iter().filter(is_first).map(|run| (&run.order, run.execution.observations.parts())).collect();
        let runs = outcomes.iter().map(|(order, parts)| {
            let indices = (0..racing.start).chain(order.iter().copied()).chain(racing.end..parts.len());
            (indices.map(|at| &parts[at]).collect(), racing.start..racing.start + order.len())
        });
        self.numbers = Some(Numbers::learn(&runs.collect::<Vec<_>>()));
    }

    /// These `responses` without their random parts and the order of their lists.
    pub(crate) fn masked_responses(&self, responses: &[Observed]) -> Vec<Value> {
        self.masks.apply_loosely(responses, &Leeway::default())
    }

    /// Forgets the runs of another scenario.
    pub(crate) fn turn_to(&mut self, scenario: &Scenario) {
        if self.scenario != *scenario {
            (self.scenario, self.runs, self.numbers) = (scenario.clone(), Vec::new(), None);
            self.rejected.clear();
        }
    }

    pub(crate) fn signature(&self, raced: &Execution, orders: &[Vec<usize>]) -> u64 {
        let parts = raced.observations.parts();
        let heads: Vec<&String> = parts.iter().map(|part| &part.head).collect();
        BuildHasherDefault::<DefaultHasher>::default().hash_one((heads, self.masks.apply(&parts), orders))
    }

    /// There is none if no serial order has got as far as the race.
    pub(crate) fn mismatch(&self, raced: &Execution, orders: &[Vec<usize>]) -> Option<Mismatch> {
        let compared =
            self.candidates(raced, orders, 0).map(|(run, pair)| (self.compare(&pair, RacingNumbers::Same), run));
        // A run with the same outcome is no witness only because of its timing, and would show the reader nothing.
        let distance = |it: &Comparison| (it.is_equal(), it.rows.iter().filter(|row| row.differs).count());
        let (comparison, run) = compared.min_by_key(|(comparison, _)| distance(comparison))?;
        // After another result, it is no news that the test ends in another way.
        let ending = comparison.ending.clone().filter(|_| comparison.has_same_results());
        let rows: Vec<_> = comparison.rows.into_iter().chain(ending).collect();
        let masked = self.masks.describe(|name| rows.iter().any(|row| row.name == name));
        Some(Mismatch { scenario: self.scenario.clone(), rows, nearest: run.order.clone(), masked })
    }
}
