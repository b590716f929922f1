//! Judges an execution of a trial (`crates/simulator/delay-sim/src/wire/commands.rs`) by comparing its files with those of clean runs.
//!
//! One clean trial shows the files after one run and after two. Before a difference counts as a failure, further clean trials with
//! other process ids, random numbers, times and orders of threads show which files vary anyway.

use crate::{
    driver::Driver,
    execution::{Execution, Failure, Outcome},
    need::Halt,
    oracle::files::damage,
};
use delay_sim::wire::{Command, Explorer, Fact, Limits, Order, Runs, Schedule, Settings, Trial, Trouble};
use std::{rc::Rc, time::Duration};

/// With this many clean trials, a file that has one of two orders at random is seen to vary in 63 of 64 cases.
const VARIANTS: u32 = 7;

const CRASHES: &str = "it crashes the simulator's process";
const CONNECTS: &str = "it connects to a server";
const CLOSURE_HANGS: &str =
    "it does not end when it runs again; does it need a thread or a lock that outlives the call?";

/// The `schedule` of a trial with its runs in turn, and without any deviation.
pub(crate) fn clean_schedule(schedule: &Schedule, variant: u32) -> Schedule {
    let trial = schedule.settings.trial.map(|trial| Trial { order: Order::InTurn, variant, ..trial });
    Schedule::new(Settings { trial, explorer: Explorer::Rr, ..schedule.settings.clone() }, schedule.seed, Vec::new())
}

/// Whether both runs of a trial have ended, so that other trials can be compared with it.
fn is_clean(execution: &Execution) -> bool {
    execution.passes() && execution.runs.as_ref().is_some_and(|runs| ![runs.first, runs.second].contains(&Runs::NO_END))
}

impl Driver {
    /// The commands that the test starts under the settings and the seed of a `schedule`, if none is tried.
    pub(crate) fn usual_commands(&mut self, schedule: &Schedule) -> Result<&[Command], Halt> {
        if self.oracle.commands.as_ref().is_none_or(|(seed, _)| *seed != schedule.seed) {
            let default =
                Schedule::new(Settings { trial: None, ..schedule.settings.clone() }, schedule.seed, Vec::new());
            let execution = self.execute(&default, Limits { is_proving: true, ..self.budget.limits(Duration::MAX) })?;
            self.oracle.commands = Some((schedule.seed, execution.commands));
        }
        Ok(self.oracle.commands.as_ref().map_or(&[], |(_, commands)| commands))
    }

    /// The `schedule` of a `trial`, with the input of its command.
    pub(crate) fn with_usual_input(&mut self, schedule: &Schedule, trial: Trial) -> Result<Schedule, Halt> {
        let command = self.usual_commands(schedule)?.iter().find(|it| it.number == trial.command);
        Ok(Schedule { usual_messages: command.map(|it| it.input.clone()).into_iter().collect(), ..schedule.clone() })
    }

    /// The clean trial with this `variant` for the command of a `schedule`. The first one lists the points at which to interrupt.
    pub(crate) fn clean_trial(&mut self, schedule: &Schedule, variant: u32) -> Result<Rc<Execution>, Halt> {
        let clean = clean_schedule(schedule, variant);
        if let Some((_, execution)) = self.oracle.clean_trials.iter().find(|(known, _)| *known == clean) {
            return Ok(Rc::clone(execution));
        }
        let execution = self.run(&clean, Limits { is_proving: variant == 0, ..self.budget.limits(Duration::MAX) })?;
        self.oracle.clean_trials.retain(|(known, _)| clean_schedule(known, variant) == clean);
        self.oracle.clean_trials.push((clean, Rc::clone(&execution)));
        Ok(execution)
    }

    /// Gives the `execution` of a trial its outcome. The rest of the test has not run, so only the files count.
    pub(crate) fn judge_trial(&mut self, schedule: &Schedule, execution: &mut Execution) -> Result<(), Halt> {
        let is_closure = execution.commands.iter().any(Command::is_closure);
        let unknown = |why: &str| Outcome::Unknown(why.to_owned());
        execution.outcome = match &execution.runs {
            _ if matches!(execution.outcome, Outcome::Unknown(_)) => return Ok(()),
            None if execution.failure() == Some(Failure::Endless) => unknown("it does not end by itself"),
            None => unknown(CRASHES),
            _ if execution.has(Fact::Refused) => unknown(CONNECTS),
            // A kill leaves the memory of a closure behind, which a killed process would not.
            Some(runs) if is_closure && runs.second == Runs::NO_END => unknown(CLOSURE_HANGS),
            Some(Runs { trouble: Trouble::None, .. }) => Outcome::Passed,
            Some(_) => return self.compare_files(schedule, execution),
        };
        Ok(())
    }

    fn compare_files(&mut self, schedule: &Schedule, execution: &mut Execution) -> Result<(), Halt> {
        let mut clean = vec![self.clean_trial(schedule, 0)?];
        if !is_clean(&clean[0]) {
            execution.outcome = Outcome::Unknown("it does not run twice in a row".to_owned());
            return Ok(());
        }
        let compare = |clean: &[Rc<Execution>]| damage(execution, &clean.iter().map(Rc::as_ref).collect::<Vec<_>>());
        let mut found = compare(&clean);
        for variant in 1..VARIANTS {
            if found.is_some() {
                clean.extend(Some(self.clean_trial(schedule, variant)?).filter(|it| is_clean(it)));
                found = compare(&clean);
            }
        }
        // A delay among the threads of one copy may change its files even without the other copy.
        if found.is_some() && schedule.settings.trial.is_some_and(|trial| trial.order == Order::Together) {
            let mut alone = Schedule { deviations: schedule.deviations.clone(), ..clean_schedule(schedule, 0) };
            alone.settings.explorer = schedule.settings.explorer;
            clean.extend(Some(self.run_to_end(&alone)?).filter(|it| is_clean(it)));
            found = compare(&clean);
        }
        execution.outcome = found.as_ref().map_or(Outcome::Passed, |_| Outcome::Failed(Failure::Damage));
        execution.damage = found.map(Box::new);
        Ok(())
    }
}
