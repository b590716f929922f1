//! Decides whether a failed execution counts. One that does not is *set aside*: the search goes on, and the result counts it.
//!
//! Any test fails under some condition that the simulator invents, such as a pause of an hour or a failing `open`. Two rules tell
//! such a failure from a bug:
//!
//! 1. **The test has stopped at the invented event.** The failing execution shows this. The test has not gone on from an injected
//!    I/O error, or has not waited out a forced yield or a pause of over 100 ms.
//! 2. **Another execution shows that the failure is no bug.** The test also fails if the timeout expires without a late task (`guards.rs`), or
//!    in every schedule on several threads (`phases/mod.rs`). Or a serial order gives the outcome of the race (`serial.rs`), or the
//!    failure is gone in real time (`rechecks.rs`). Or the test function's own read hangs only because a power cut closes no connection.
//!
//! Neither rule applies to a fatal signal, a use of freed memory or a data race, which are bugs under any condition. Nor does either
//! apply to the trial of a command, in which the test does not go on.

use crate::{
    driver::{
        Driver,
        excuse::{Excuse, ExcusedFailure},
    },
    execution::{Execution, Failure, Outcome},
    need::Halt,
};
use delay_sim::wire::{Disruption, End, Fact, Incident, Limits, MAIN, Pace, Schedule, Settings, Switch};
use std::{rc::Rc, time::Duration};

impl Driver {
    /// Sets `execution` aside if it has a failure that does not count. No other function does that. Returns the execution that
    /// stands for `schedule`. `is_race_serial` says that the failure lies outside a race which has nothing wrong.
    pub(crate) fn set_aside_if_excused(
        &mut self,
        schedule: &Schedule,
        mut execution: Execution,
        is_race_serial: bool,
        limits: Limits,
    ) -> Result<Rc<Execution>, Halt> {
        let failure = execution.failure().filter(|_| !schedule.settings.has(Switch::NoExcuses));
        let Some(failure) = failure else { return Ok(Rc::new(execution)) };
        if matches!(failure, Failure::Signal(_) | Failure::FreedMemory | Failure::DataRace | Failure::Damage) {
            let is_accepted = self.is_accepted(schedule, &execution, limits)?;
            return if is_accepted { self.pass_over(schedule, execution, limits) } else { Ok(Rc::new(execution)) };
        }
        let mut in_real_time = None;
        let excuse = if is_race_serial {
            Excuse::Race
        } else if execution.has(Fact::StopsAtIoError) {
            Excuse::IoError
        } else if execution.has_long_pause() && execution.gives_up(self.passing_totals()) {
            Excuse::Timeout
        } else if execution.has(Fact::DoesNotWait) {
            Excuse::NoWait
        } else if self.fails_for_its_flavor.as_ref() == Some(schedule) {
            Excuse::Flavor
        } else if self.only_trips_guard(schedule, &execution, limits)? {
            Excuse::Timeout
        } else if self.only_lacks_timeout(schedule, &execution, limits)? {
            Excuse::NoTimeout
        } else if self.is_accepted(schedule, &execution, limits)? {
            return self.pass_over(schedule, execution, limits);
        } else if let Some(paced) = self.repeat_paced(schedule, &execution, limits)? {
            in_real_time = Some(paced);
            Excuse::VirtualTime
        } else {
            return Ok(Rc::new(execution));
        };
        let example = execution.resolved(schedule).with(Switch::NoExcuses);
        let example = if limits.pace == Pace::Virtual { example } else { example.with(Switch::RealSleeps) };
        self.set_aside.add(excuse, failure, execution.first_panic(&self.expected_panics()), example);
        execution.outcome = Outcome::SetAside;
        Ok(in_real_time.unwrap_or_else(|| Rc::new(execution)))
    }

    /// Whether the test function itself hangs on a socket whose peer has lost power. That says nothing about the program, unless
    /// the test has stated its outages, or also hangs if the node's connections close.
    fn only_lacks_timeout(&mut self, schedule: &Schedule, execution: &Execution, limits: Limits) -> Result<bool, Halt> {
        let (cut, mut faults) = (execution.resolved(schedule), execution.injections());
        let mut power_cuts = faults.iter_mut().filter(|it| it.disruption == Disruption::PowerCut).peekable();
        if execution.end != End::Deadlock || !execution.has(Fact::HasUnstatedOutage) || power_cuts.peek().is_none() {
            return Ok(false);
        }
        power_cuts.for_each(|it| it.disruption = Disruption::Crash);
        let closing =
            Schedule { settings: Settings { incident: Some(Incident(faults)), ..cut.settings.clone() }, ..cut.clone() };
        if !self.execute(&closing, limits)?.passes() {
            return Ok(false);
        }
        let narrated = self.execute(&cut, Limits { is_narrated: true, ..limits })?;
        let last_call = narrated.events.iter().rfind(|it| it.task == MAIN && it.site.caller != 0);
        Ok(last_call.map_or(Ok(false), |call| self.runner.is_in_test_function(call.site.caller))?)
    }

    /// Marks an `execution` as accepted. A test goes on after the panic of a task, so it is judged again without that panic.
    fn pass_over(&mut self, schedule: &Schedule, execution: Execution, limits: Limits) -> Result<Rc<Execution>, Halt> {
        if execution.unjoined_panic().is_some_and(|panic| self.accepted.panics.contains(&panic)) {
            return self.run(schedule, limits);
        }
        Ok(Rc::new(Execution { outcome: Outcome::Accepted, ..execution }))
    }

    /// Runs the example of a `failure` that was set aside, and records the events and the output.
    pub fn narrate_excused(&mut self, failure: &ExcusedFailure) -> Result<Rc<Execution>, Halt> {
        let pace = if failure.example.settings.has(Switch::RealSleeps) { Pace::Sleeps } else { Pace::Virtual };
        self.runner.renew_deadline();
        self.run(&failure.example, Limits { is_narrated: true, pace, ..self.budget.limits(Duration::MAX) })
    }
}
