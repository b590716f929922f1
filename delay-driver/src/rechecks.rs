//! Judges executions that depend on something outside the test's process: a refused connection, or a real server.

use crate::{
    driver::{Driver, Runner},
    execution::{Execution, Outcome},
    outside::{local, refusal},
    survey::Stop,
};
use delay_sim::wire::{Fact, Limits, Schedule};
use std::{io, rc::Rc, time::Duration};

/// How many schedules may show that a refused address is one at which the test itself listens.
const SCHEDULES_FOR_BINDINGS: usize = 8;

impl<R: Runner> Driver<R> {
    /// The outcome of an execution that was refused a connection to something outside the test, however it has ended.
    pub(crate) fn judge_refusal(&mut self, schedule: &Schedule, execution: &Execution) -> io::Result<Option<Outcome>> {
        self.outside.learn_bindings(execution);
        if self.outside.refused(execution).and_then(local).is_some() && !execution.has(Fact::TimedOut) {
            self.look_for_bindings(schedule, execution)?;
        }
        Ok(self.outside.refused(execution).map(|address| {
            let why = refusal(address);
            self.outside.refusal.get_or_insert_with(|| why.clone());
            Outcome::Unknown(why)
        }))
    }

    /// A client may have come too early for the test's own server, and ended the test. Other schedules then show that server.
    fn look_for_bindings(&mut self, schedule: &Schedule, refused: &Execution) -> io::Result<()> {
        if std::mem::replace(&mut self.outside.has_looked_for_bindings, true) {
            return Ok(());
        }
        let with = |deviations| Schedule::new(schedule.settings.clone(), schedule.seed, deviations);
        let limits = self.budget.limits(Duration::ZERO);
        let plain = self.runner.run(&with(Vec::new()), limits)?;
        self.outside.learn_bindings(&plain);
        for candidate in plain.candidates.iter().rev().filter(|it| !it.is_choice).take(SCHEDULES_FOR_BINDINGS) {
            if self.outside.refused(refused).is_some() && !plain.has(Fact::Cut) {
                let other = self.runner.run(&with(vec![candidate.deviation.clone()]), limits)?;
                self.outside.learn_bindings(&other);
            }
        }
        Ok(())
    }

    /// Repeats a `failure` in which the clock has run ahead of a server. Unless the paced execution fails too, returns that one.
    pub(crate) fn repeat_paced(
        &mut self,
        schedule: &Schedule,
        failure: &Rc<Execution>,
        limits: Limits,
    ) -> io::Result<Option<Rc<Execution>>> {
        let expected_panics = self.expected_panics();
        let is_known = self.outside.confirmed.iter().any(|it| it.ends_like(failure, &expected_panics));
        if limits.is_paced || failure.failure().is_none() || !failure.has(Fact::SkipsRealTime) || is_known {
            return Ok(None);
        }
        let milliseconds = self.budget.limits(Duration::MAX).milliseconds;
        let paced = self.run(schedule, Limits { is_paced: true, milliseconds, ..limits })?;
        if paced.ends_like(failure, &expected_panics) {
            self.outside.confirmed.push(Rc::clone(failure));
            return Ok(None);
        }
        self.budget.is_paced = true;
        Ok(Some(paced))
    }

    /// Stops the exploration if the `default` schedule, which has passed before, fails now.
    pub(crate) fn check_default(&mut self, default: &Schedule) -> Result<(), Stop> {
        let execution = self.run_to_end(default)?;
        if execution.failure().is_some() { Err(Stop::DefaultFailsLater(execution)) } else { Ok(()) }
    }
}
