//! The default schedule does not pass. That is the test's fault only if another passes, or if it also fails outside the simulator.
//!
//! In all other cases the cause may be something that is not simulated. A test that starts a `Node` cannot run outside
//! the simulator, so its failure counts. A failure outside does not count where tokio was updated for the run.

use super::{
    server::{self, Plain},
    session::{Ended, Session},
};
use delay_driver::{
    driver::Runner as _,
    execution::{Execution, Failure, Outcome},
    outside::refusal,
    search::find_execution,
    strategies::Sampler,
};
use delay_sim::wire::{Fact, IDLE_STEPS, Schedule};
use std::{io, mem, rc::Rc, time::Duration};

/// Schedules to try before a test is taken to fail under all of them.
const SAMPLES: u64 = 100;
const SAMPLES_IF_ENDLESS: u64 = 4;

/// A test that is stuck in the simulator is taken to hang outside too, if it has not ended there after this long.
const HANGS_AFTER: Duration = Duration::from_secs(5);

/// Says how a `plain` run with this `patience` has ended, beside the `first` simulated one.
fn describe(plain: &Plain, first: &Execution, patience: Duration) -> String {
    match plain {
        Plain::Passes => "it passes outside the simulator".to_owned(),
        Plain::Fails => "it fails outside the simulator too".to_owned(),
        Plain::OutOfMemory(why) if first.outcome == Outcome::Unknown(why.clone()) => {
            "the same happens outside the simulator".to_owned()
        }
        Plain::OutOfMemory(why) => format!("outside the simulator {why}"),
        Plain::Refused(address) => refusal(address),
        Plain::GoesOn => format!("outside the simulator it does not end within {patience:.0?}"),
    }
}

impl Session<'_> {
    /// A body that is stuck shows that in far fewer steps than a first schedule may take, and so within the time.
    fn stuck_sooner(&mut self, default: &Schedule, first: &Execution) -> io::Result<Option<Rc<Execution>>> {
        if !first.has(Fact::Idles) || first.failure().is_some_and(|failure| failure != Failure::Endless) {
            return Ok(None);
        }
        let before = mem::replace(&mut self.driver.budget.max_steps, IDLE_STEPS);
        let shorter = self.driver.run_to_end(default)?;
        if shorter.failure() == Some(Failure::Endless) {
            return Ok(Some(shorter));
        }
        self.driver.budget.max_steps = before;
        Ok(None)
    }

    /// The result of a test that was refused a connection. A plain run would show nothing more.
    fn refused(&self) -> Option<Ended> {
        self.driver.outside.refusal.as_ref().map(|why| self.inconclusive(&format!("not explored: {why}")))
    }

    /// How long a plain run may take, after the default schedule has ended as `first`.
    fn patience(&self, first: &Execution) -> Duration {
        let usual = self.driver.budget.execution_time(self.driver.time_left());
        match first.failure() {
            Some(Failure::Deadlock) => usual.min(HANGS_AFTER),
            // It has used up the budget by now.
            Some(Failure::Endless) => HANGS_AFTER,
            _ => usual,
        }
    }

    pub(super) fn triage(&mut self, default: &Schedule, first: &Execution) -> io::Result<Ended> {
        if let Some(ended) = self.refused() {
            return Ok(ended);
        }
        let shorter = self.stuck_sooner(default, first)?;
        let first = shorter.as_deref().unwrap_or(first);
        let is_finding = first.failure().is_some();
        let samples = if first.has(Fact::Cut) { SAMPLES_IF_ENDLESS } else { SAMPLES };
        let (sampler, time) =
            (Sampler::new(default.settings.clone(), &self.driver.budget), self.driver.time_left() / 3);
        if is_finding && find_execution(&mut self.driver, sampler, samples, time, Execution::passes)?.found.is_some() {
            return self.minimise_and_fail(default, first, "found in the first schedule; others pass");
        }
        match &first.outcome {
            Outcome::Unknown(why) if first.has(Fact::HasNodes) => {
                return Ok(self.inconclusive(&format!("not explored: {why}")));
            }
            // It is written for the simulator.
            _ if first.has(Fact::HasNodes) => {
                return self.minimise_and_fail(default, first, "no schedule that was tried passes");
            }
            _ => {}
        }
        if let Some(ended) = self.refused() {
            return Ok(ended);
        }
        self.driver.runner.gateway.reset()?;
        let patience = self.patience(first);
        let gives_up = |time| time > patience || self.driver.runner.is_interrupted();
        let plain = server::run_plainly(
            self.job,
            &self.driver.runner.gateway,
            !is_finding,
            self.driver.budget.memory,
            gives_up,
        )?;
        let plainly = describe(&plain, first, patience);
        if matches!(plain, Plain::Refused(_)) {
            return Ok(self.inconclusive(&format!("not explored: {plainly}")));
        }
        let hangs_too =
            plain == Plain::GoesOn && !self.driver.runner.is_interrupted() && patience == HANGS_AFTER && is_finding;
        let fails_too = plain == Plain::Fails || hangs_too;
        if let Some(version) = self.job.replaced_tokio.as_ref().filter(|_| fails_too && first.has(Fact::HasRuntime)) {
            // The binary is all that we have, so nothing shows that it fails with the tokio that its authors use.
            let title = self.title(default)?;
            return Ok(self.inconclusive(&format!(
                "not explored: with the updated tokio {plainly} ({title})\n  `cargo test` shows whether it passes with the locked {version}"
            )));
        }
        let why = match (&first.outcome, first.facts.get(&Fact::Unreachable)) {
            _ if is_finding && fails_too => {
                return self.minimise_and_fail(
                    default,
                    first,
                    &format!("no schedule that was tried passes, and {plainly}"),
                );
            }
            (Outcome::Unknown(why), _) => why.clone(),
            (_, Some(address)) => format!("it needs {address}, which is not part of the test"),
            (_, None) => format!("no simulated schedule passes ({})", self.title(default)?),
        };
        let statement = format!("not explored: {why}; {plainly}");
        // The simulator has ended the first run before it could tidy up.
        if plain == Plain::Fails && self.driver.run_to_end(default)?.outcome != first.outcome {
            return Ok(self.inconclusive(&format!("{statement}, perhaps due to files left by the first run")));
        }
        if plain == Plain::Fails {
            return Ok(Ended::new(self.failure_verdict(), &statement));
        }
        Ok(self.inconclusive(&format!(
            "{statement}\n  `skip` in the settings file leaves such a test to `cargo test` (see \"The tests you have\" in the guide)"
        )))
    }
}
