//! Recognises a timeout that only guards against a hang.
//!
//! A timer that also expires in the passing schedule is no guard. For any other, a *probe* runs the test without deviations, and
//! lets that timer expire at once. A test that passes its probe copes with the timeout, so its failure counts.
//!
//! Otherwise the timeout is a guard if the test has failed right after the expiry. If the test has gone on, for example to stop its
//! server, the probe has to fail in the same way although the work beside the timer had not begun, and so left nothing half done.
//! A probe cannot hold back the work beside a plain `Sleep`. It then counts only if the test has failed as soon as the call with the
//! timer returned, as it does after a `join!` of guarded requests.

use crate::{driver::Driver, execution::Execution, need::Halt};
use delay_sim::wire::{End, Fact, Limits, Schedule, Switch};
use std::rc::Rc;

/// The results of so many probes are kept, since many failures have the same suspects.
const PROBES_MAX: usize = 64;

impl Driver {
    /// Whether `failure`, the execution of `schedule`, follows from the expiry of a guard alone.
    pub(crate) fn only_trips_guard(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        limits: Limits,
    ) -> Result<bool, Halt> {
        let punctual = Schedule::new(schedule.settings.with(Switch::NoExcuses), schedule.seed, Vec::new());
        for scope in failure.suspected_guards(self.passing_totals()) {
            let usual = self.probe(&punctual, 0, limits)?;
            if !usual.passes() || usual.has_fired(scope) {
                continue;
            }
            let probe = self.probe(&punctual, scope, limits)?;
            let blames_no_work = !probe.has(Fact::ProbeCutsWork) || failure.has(Fact::FailsAfterSameCall);
            if failure.gives_up(self.passing_totals()) && probe.failure().is_some()
                || blames_no_work && probe.ends_like(failure, &self.expected_panics())
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs `schedule`, and lets the first timer in `scope` expire at once. No timer has the scope 0.
    fn probe(&mut self, schedule: &Schedule, scope: u64, limits: Limits) -> Result<Rc<Execution>, Halt> {
        let key = (schedule.clone(), scope);
        if let Some(execution) = self.probes.get(&key) {
            return Ok(Rc::clone(execution));
        }
        let execution = self.run(schedule, Limits { probe: scope, is_narrated: false, is_proving: false, ..limits })?;
        // A probe that the end of the budget has cut short is run again when the finding is confirmed, with more time.
        if execution.end != End::TimedOut {
            if self.probes.len() == PROBES_MAX {
                self.probes.clear();
            }
            self.probes.insert(key, Rc::clone(&execution));
        }
        Ok(execution)
    }
}
