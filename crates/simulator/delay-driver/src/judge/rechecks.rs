//! Judges executions that depend on something outside the test's process: a refused connection, or a real server.

use crate::{
    driver::{
        Driver,
        budget::Budget,
        outside::{local, refusal},
    },
    execution::{Execution, Outcome},
    need::{Halt, Need},
    survey::Stop,
};
use delay_sim::wire::{End, Fact, Limits, Pace, Schedule};
use std::{rc::Rc, time::Duration};

/// How many schedules may show that a refused address is one at which the test itself listens.
const SCHEDULES_FOR_BINDINGS: usize = 8;

impl Driver {
    /// The outcome of an execution that was refused a connection to something outside the test, however it has ended.
    pub(crate) fn judge_refusal(
        &mut self,
        schedule: &Schedule,
        execution: &Execution,
    ) -> Result<Option<Outcome>, Halt> {
        self.outside.learn_bindings(execution);
        if self.outside.refused(execution).is_some_and(|it| local(&it).is_some()) && execution.end != End::TimedOut {
            self.look_for_bindings(schedule, execution)?;
        }
        Ok(self.outside.refused(execution).map(|address| {
            let why = refusal(&address);
            self.outside.refusal.get_or_insert_with(|| why.clone());
            Outcome::Unknown(why)
        }))
    }

    /// A client may have come too early for the test's own server, and ended the test. Other schedules then show that server.
    fn look_for_bindings(&mut self, schedule: &Schedule, refused: &Execution) -> Result<(), Halt> {
        if std::mem::replace(&mut self.outside.has_looked_for_bindings, true) {
            return Ok(());
        }
        let with = |deviations| Schedule::new(schedule.settings.clone(), schedule.seed, deviations);
        let limits = self.budget.limits(Duration::ZERO);
        let plain = self.runner.run(&with(Vec::new()), limits)?;
        self.outside.learn_bindings(&plain);
        for candidate in plain.candidates.iter().rev().filter(|it| !it.is_choice).take(SCHEDULES_FOR_BINDINGS) {
            if self.outside.refused(refused).is_some() && plain.end != End::Cut {
                let other = self.runner.run(&with(vec![candidate.deviation.clone()]), limits)?;
                self.outside.learn_bindings(&other);
            }
        }
        Ok(())
    }

    /// Repeats in real time a `failure` in which the test's clock has parted from that of a server or a child process. Returns the
    /// repetition, unless that fails in the same way.
    pub(crate) fn repeat_paced(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        limits: Limits,
    ) -> Result<Option<Rc<Execution>>, Halt> {
        let (expected_panics, is_late) = (self.expected_panics(), failure.has(Fact::IsLate));
        let is_known = self.outside.confirmed.iter().any(|it| it.ends_like(failure, &expected_panics));
        let pace = if is_late { Pace::All } else { Pace::Sleeps };
        // The simulator notes no skipped time before the first connection, but a late task moves the date ahead there too.
        let is_ahead = failure.has(Fact::SkipsRealTime)
            || failure.has(Fact::SkipsTimeBeforeChild)
            || is_late && failure.has(Fact::UsesServer);
        if limits.pace >= pace || !is_ahead || is_known {
            return Ok(None);
        }
        let mut budget = Budget { pace, ..self.budget };
        budget.adapt_patience(failure.virtual_time());
        let Limits { milliseconds, patience, .. } = budget.limits(Duration::MAX);
        let paced = self.run(schedule, Limits { milliseconds, pace, patience, ..limits })?;
        if paced.ends_like(failure, &expected_panics) {
            self.outside.confirmed.push(paced);
            return Ok(None);
        }
        // Other schedules would fail for the same reason. But real lateness in each of them would cost too much.
        if !is_late {
            self.budget = budget;
        }
        Ok(Some(paced))
    }

    /// Runs the `default` schedule again after it has passed as `first`, now with the data that it has left on its servers, and
    /// with real sleeps. Returns whether a sleep was too long for that.
    pub(crate) fn check_default_in_real_time(&mut self, default: &Schedule, first: &Execution) -> Result<bool, Stop> {
        if !first.has(Fact::SkipsRealTime) || self.granted.contains(&Need::VirtualSleeps) {
            return if first.has(Fact::UsesServer) { self.check_default(default).map(|()| false) } else { Ok(false) };
        }
        let mut paced = Budget { pace: Pace::Sleeps, ..self.budget };
        paced.adapt_patience(first.virtual_time());
        let mut execution = self.run(default, paced.limits(Duration::MAX))?;
        if execution.failure().is_some() {
            self.check_default(default)?;
            // A busy machine can make a timeout expire once.
            execution = self.run(default, paced.limits(Duration::MAX))?;
        }
        if execution.failure().is_some() {
            return Err(Stop::FailsInRealTime(Box::new(default.clone()), execution));
        }
        Ok(execution.has(Fact::SkipsRealTime) || execution.end == End::TimedOut)
    }

    /// Stops the exploration if the `default` schedule, which has passed before, fails now.
    pub(crate) fn check_default(&mut self, default: &Schedule) -> Result<(), Stop> {
        let execution = self.run_to_end(default)?;
        if execution.failure().is_some() { Err(Stop::DefaultFailsLater(execution)) } else { Ok(()) }
    }
}
