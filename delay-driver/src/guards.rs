//! Recognises a timeout that only guards against a hang, in a test that did more before it failed.
//!
//! A test that copes with a timeout also copes with one that expires before the work beside it has begun, because that work
//! then leaves nothing half done. So a *probe* runs the test without deviations, and lets one timer expire in that way. If the
//! test fails alike, it cannot pass once that timer has expired, and its failure says nothing about the late task.

use crate::{
    driver::{Driver, Runner},
    execution::Execution,
};
use delay_sim::wire::{Fact, Limits, Schedule};
use std::{io, rc::Rc};

/// The results of so many probes are kept, since many failures have the same suspects.
const PROBES_MAX: usize = 64;

impl<R: Runner> Driver<R> {
    /// Whether `failure`, the execution of `schedule`, follows from the expiry of a guard alone.
    pub(crate) fn only_trips_guard(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        limits: Limits,
    ) -> io::Result<bool> {
        let punctual = Schedule::new(schedule.settings.clone(), schedule.seed, Vec::new());
        for scope in failure.suspected_guards(self.passing.as_ref().map(|passing| passing.totals)) {
            // A timer that also fires when nobody is late serves as a sleep.
            let usual = self.probe(&punctual, 0, limits)?;
            if usual.passes()
                && !usual.has_fired(scope)
                && self.probe(&punctual, scope, limits)?.ends_like(failure, &self.expected_panics())
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs `schedule`, and lets the first timer in `scope` expire at once. No timer has the scope 0.
    fn probe(&mut self, schedule: &Schedule, scope: u64, limits: Limits) -> io::Result<Rc<Execution>> {
        let key = (schedule.clone(), scope);
        if let Some(execution) = self.probes.get(&key) {
            return Ok(Rc::clone(execution));
        }
        let execution = self.run(schedule, Limits { probe: scope, is_narrated: false, is_proving: false, ..limits })?;
        // A probe that the end of the budget has cut short is run again when the finding is confirmed, with more time.
        if !execution.has(Fact::TimedOut) {
            if self.probes.len() == PROBES_MAX {
                self.probes.clear();
            }
            self.probes.insert(key, Rc::clone(&execution));
        }
        Ok(execution)
    }
}
