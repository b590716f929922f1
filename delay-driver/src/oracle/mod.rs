//! Compares the outcome of a race with those of its serial orders. `serial.rs` runs those orders.

mod masks;
pub(crate) mod orders;
pub(crate) mod values;

use crate::{
    execution::Execution,
    mismatch::{Mismatch, Row},
};
use delay_sim::scenario::{Call, Callable, REQUESTS, Scenario, Status, Tempo};
use masks::Masks;
use orders::keeps_precedence;
use std::{
    collections::{BTreeSet, HashSet},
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
    /// The runs are those of the latest scenario.
    pub(crate) scenario: Scenario,
    pub(crate) runs: Vec<SerialRun>,
    /// The outcomes of that scenario for which all orders have had their repetitions.
    pub(crate) rejected: HashSet<Vec<String>>,
    /// The names of the calls that have panicked in a race, and in a serial order with the same outcome.
    pub(crate) serial_panics: BTreeSet<String>,
    pub(crate) serial_schedules: u64,
}

impl Oracle {
    /// The calls of a `raced` execution beside those of a serial `run`, as far as both have them.
    fn compare(&self, raced: &[Call], run: &SerialRun) -> Vec<Row> {
        let pairs: Vec<_> = raced.iter().zip(&run.execution.calls).take_while(|(a, b)| a.name == b.name).collect();
        let counts = |slot: usize| match pairs[slot].0.status {
            Status::Cancelled => false,
            _ => run.order.contains(&slot) || !self.scenario.racing_slots().contains(&slot),
        };
        let results = |side: fn(&(&Call, &Call)) -> Call| {
            let calls: Vec<Call> =
                (0..pairs.len()).filter(|slot| counts(*slot)).map(|slot| side(&pairs[slot])).collect();
            self.masks.apply(&calls, self.scenario.race == REQUESTS).into_iter()
        };
        let (mut raced, mut serial) = (results(|pair| pair.0.clone()), results(|pair| pair.1.clone()));
        let row = |(slot, (a, b)): (usize, &(&Call, &Call))| {
            let text = |call: &Call, results: &mut dyn Iterator<Item = String>| {
                let result = if counts(slot) { results.next().unwrap_or_default() } else { call.result.0.clone() };
                status_text(call.status).map_or(result, str::to_owned)
            };
            let (raced, serial) = (text(a, &mut raced), text(b, &mut serial));
            Row {
                name: a.name.0.clone(),
                differs: counts(slot) && (a.status != b.status || raced != serial),
                raced,
                serial,
            }
        };
        pairs.iter().enumerate().map(row).collect()
    }

    fn explains(&self, raced: &[Call], run: &SerialRun) -> bool {
        let (serial, slots) = (&run.execution.calls, self.scenario.slots().count());
        let is_same = |(a, b): (&Call, &Call)| (a.status, &a.result) == (b.status, &b.result);
        run.execution.passes()
            && serial.len() >= slots
            && keeps_precedence(&run.order, raced, serial)
            && raced.iter().zip(serial).take(slots).all(|(a, b)| a.name == b.name)
            && (raced.iter().zip(serial).all(is_same) || self.compare(raced, run).iter().all(|row| !row.differs))
    }

    /// Whether one of the runs from the index `first` on has one of the `orders`, and the outcome of the `raced` calls.
    pub(crate) fn is_explained(&self, raced: &[Call], orders: &[Vec<usize>], first: usize) -> bool {
        self.runs[first..].iter().any(|run| orders.contains(&run.order) && self.explains(raced, run))
    }

    /// Forgets the runs of another scenario.
    pub(crate) fn turn_to(&mut self, scenario: &Scenario) {
        if self.scenario != *scenario {
            (self.scenario, self.runs) = (scenario.clone(), Vec::new());
            self.rejected.clear();
        }
    }

    pub(crate) fn signature(&self, raced: &[Call], orders: &[Vec<usize>]) -> Vec<String> {
        let mut signature = self.masks.apply(raced, self.scenario.race == REQUESTS);
        signature.push(format!("{orders:?}"));
        signature
    }

    /// There is none if no serial order has got as far as the race.
    pub(crate) fn mismatch(&self, raced: &[Call], orders: &[Vec<usize>]) -> Option<Mismatch> {
        let slots = self.scenario.slots().count();
        let runs = self.runs.iter().filter(|run| orders.contains(&run.order) && run.execution.passes());
        let compared = runs.map(|run| (self.compare(raced, run), run)).filter(|(rows, _)| rows.len() >= slots);
        // A run with the same results is no witness only because of its timing, and would show the reader nothing.
        let distance = |rows: &[Row]| rows.iter().filter(|row| row.differs).count().wrapping_sub(1);
        let (rows, run) = compared.min_by_key(|(rows, _)| distance(rows))?;
        let masked = self.masks.describe(|name| rows.iter().any(|row| row.name == name));
        Some(Mismatch { scenario: self.scenario.clone(), rows, nearest: run.order.clone(), masked })
    }
}

fn status_text(status: Status) -> Option<&'static str> {
    match status {
        Status::Returned => None,
        Status::NotBegun => Some("(not called)"),
        Status::Pending => Some("(does not return)"),
        Status::Cancelled => Some("(cancelled)"),
    }
}
