//! Records what an execution has done so far, and which of its steps race. The scheduler writes this record, and `report/` reads it.
//! Start with `log.rs`, the list of steps. `races.rs` finds the races among those steps.

mod io_errors;
pub(crate) mod labels;
pub(crate) mod log;
pub(crate) mod origins;
pub(crate) mod overlaps;
pub(crate) mod places;
pub(crate) mod races;
pub(crate) mod sweep;
pub(crate) mod table;

use crate::wire::{Effect, Taken};
use io_errors::IoErrors;
use labels::{Functions, Labels};
use log::Log;
use origins::Origins;
use overlaps::Overlaps;
use races::Races;

/// The index of the process that runs the test's function. libtest's own thread has the index 0.
pub(crate) const BODY: usize = 1;

/// A process, and tokio's id of the task that it polls or 0. `current_thread` runs all its tasks in one process.
pub(crate) type Who = (usize, u64);

pub(crate) struct History {
    pub(crate) log: Log,
    /// The deviations that have taken place.
    pub(crate) taken: Vec<Taken>,
    pub(crate) labels: Labels,
    pub(crate) origins: Origins,
    pub(crate) races: Races,
    pub(crate) overlaps: Overlaps,
    pub(crate) io_errors: IoErrors,
}

impl History {
    pub(crate) fn new(functions: &'static Functions) -> Self {
        let (log, taken, origins, overlaps, io_errors) = Default::default();
        Self { log, taken, labels: Labels::new(functions), origins, races: Races::new(), overlaps, io_errors }
    }

    /// The deviation that has just taken place is not a delay, but has this `effect`.
    pub(crate) fn set_effect(&mut self, effect: Effect) {
        if let Some(taken) = self.taken.last_mut() {
            taken.effect = effect;
        }
    }

    /// No delay at a step lasts beyond this moment, so earlier steps race with nothing to come.
    pub(crate) fn settle_races(&mut self) {
        self.races.settle();
        self.overlaps.settle_races();
    }
}
