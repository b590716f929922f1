//! The default schedule does not pass. That is the test's fault only if another passes, or if it also fails outside the simulator.
//!
//! In all other cases the cause may be something that is not simulated. A test that starts a `Node` cannot run outside
//! the simulator, so its failure counts. A failure outside does not count where tokio was updated for the run, or where the
//! protection of the user's files may have caused it.

use super::{
    plain_run::{HANGS_AFTER, Plain, PlainRun},
    session::{Ended, Session},
};
use delay_driver::{
    driver::{Runner as _, outside::refusal, shares::Work},
    execution::{Execution, Failure, Outcome},
    need::{Halt, Need},
    search::{find_execution, minimise::confirm, strategies::Sampler},
};
use delay_sim::wire::{End, Fact, FactName, IDLE_STEPS, Pace, Schedule};
use std::{mem, rc::Rc, time::Duration};

/// Schedules to try before a test is taken to fail under all of them.
const SAMPLES: u64 = 100;
const SAMPLES_IF_ENDLESS: u64 = 4;

/// Before the test runs outside the simulator, it gets the samples that fit into this much work, which takes about a quarter of a second.
const FIRST_SAMPLES_WORK: u64 = 500_000;
const FIRST_SAMPLES_MIN: u64 = 4;

const OTHERS_PASS: &str = "found in the first schedule; others pass";

/// The plain run of a test that is not stuck gets this long, and also time for the sleeps that the simulator has seen, up to [`SLEEPS_MAX`].
const PLAIN_TIME: Duration = Duration::from_mins(1);
const SLEEPS_MAX: Duration = Duration::from_mins(5);

const DISPOSABLE_PATHS: &str = "run it with `cargo test`, or add to `disposable-paths` only files that may be lost or left half written (see \"Your files\" in the guide)";

/// What a test can notice of the simulator. The likeliest causes of a failure come first.
const DIFFERENCES: [(FactName, &str); 9] = [
    (FactName::ReadsMetrics, "reads tokio's metrics"),
    (FactName::CountsProcessors, "counts the processors"),
    (FactName::ReadsDate, "reads the date"),
    (FactName::MeasuresTime, "measures time"),
    (FactName::ReadsFileTimes, "may read the time of a file"),
    (FactName::UsesTime, "uses timers"),
    (FactName::HasChildren, "starts a child process"),
    (FactName::UsesNetwork, "uses sockets"),
    (FactName::Draws, "draws random numbers"),
];

/// A result names at most this many of the [`DIFFERENCES`].
const DIFFERENCES_MAX: usize = 3;

/// Says what the test has done in its `first` execution that works differently in the simulator.
fn differences(first: &Execution) -> String {
    let found = DIFFERENCES.iter().filter(|(fact, _)| first.has(*fact)).map(|(_, text)| *text);
    match found.take(DIFFERENCES_MAX).collect::<Vec<_>>()[..] {
        [] => "the test may depend on addresses, thread ids or temporary paths, which the simulator changes".to_owned(),
        [only] => format!("the test {only}, which the simulator changes"),
        [ref others @ .., last] => format!("the test {} and {last}, which the simulator changes", others.join(", ")),
    }
}

/// Says how a `plain` run has ended, beside the `first` simulated one.
fn describe(plain: &Plain, first: &Execution) -> String {
    match plain {
        Plain::Passes => "it passes outside the simulator".to_owned(),
        Plain::Fails => "it fails outside the simulator too".to_owned(),
        Plain::OutOfMemory(why) if first.outcome == Outcome::Unknown(why.clone()) => {
            "the same happens outside the simulator".to_owned()
        }
        Plain::OutOfMemory(why) | Plain::Stopped(why) => format!("outside the simulator {why}"),
        Plain::Refused(address) => refusal(address),
        Plain::GoesOn(patience) => format!("outside the simulator it does not end within {patience:.0?}"),
    }
}

fn is_stuck(execution: &Execution) -> bool {
    matches!(execution.failure(), Some(Failure::Deadlock | Failure::Endless))
}

/// Halts a test that has no verdict for the reason `why`, if its `first` execution has had simulated children.
pub(super) fn ask_for_real_children(first: &Execution, why: &str) -> Result<(), Need> {
    Need::real_children(first, &format!("with simulated children, {why}")).map_or(Ok(()), Err)
}

impl Session {
    /// A body that is stuck shows that in far fewer steps than a first schedule may take, and so within the time.
    fn stuck_sooner(&mut self, default: &Schedule, first: &Execution) -> Result<Option<Rc<Execution>>, Halt> {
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
        self.driver.outside.refusal.as_ref().map(|why| self.not_explored(why))
    }

    /// How long a plain run may take, after the default schedule has ended as `first`. A small budget does not shorten that.
    fn patience(&self, first: &Execution) -> Duration {
        let is_stuck = is_stuck(first);
        // A server or a child process may only have been slow.
        if is_stuck && !first.has(Fact::OutsideWork) {
            return HANGS_AFTER;
        }
        let sleeps = if is_stuck { Duration::ZERO } else { (2 * first.virtual_time()).min(SLEEPS_MAX) };
        let time = if is_stuck { self.driver.budget.execution_time(Duration::MAX) } else { PLAIN_TIME };
        time.max(self.driver.budget.time.unwrap_or_default()).saturating_add(sleeps)
    }

    /// The result of a test whose `default` schedule ends in this `failure` only with real sleeps. If the test passes under
    /// `cargo test`, the simulator's own slowness may be the cause, so the test needs virtual sleeps.
    pub(super) fn triage_real_time(&mut self, default: &Schedule, failure: &Execution) -> Result<Ended, Halt> {
        let run = self.run_plainly(self.patience(failure), false)?;
        let plainly = describe(&run.end, failure);
        let has_no_verdict = matches!(run.end, Plain::Refused(_) | Plain::OutOfMemory(_) | Plain::Stopped(_));
        if has_no_verdict || self.driver.runner.is_interrupted() {
            return Ok(self.not_explored(&plainly));
        }
        if run.end == Plain::Passes {
            return Err(Need::VirtualSleeps.into());
        }
        if let Some(doubt) = run.doubt(failure) {
            return Ok(self.not_explored(&format!("with real sleeps it fails, and {plainly}, {doubt}")));
        }
        self.driver.budget.pace = Pace::Sleeps;
        self.driver.budget.adapt_patience(failure.virtual_time());
        let origin = "found in the first schedule with real sleeps; it does not pass outside the simulator either";
        self.minimise_and_fail(default, failure, origin)
    }

    /// Whether one of so many `samples` passes, although the `default` schedule has ended as `first`.
    fn has_passing_schedule(&mut self, default: &Schedule, first: &Execution, samples: u64) -> Result<bool, Halt> {
        let samples = if first.end == End::Cut { samples.min(SAMPLES_IF_ENDLESS) } else { samples };
        let (sampler, time) =
            (Sampler::new(default.settings.clone(), &self.driver.budget), self.driver.time_for(Work::Triage));
        Ok(find_execution(&mut self.driver, sampler, samples, time, Execution::passes)?.found.is_some())
    }

    pub(super) fn triage(&mut self, default: &Schedule, first: &Execution) -> Result<Ended, Halt> {
        if let Some(ended) = self.refused() {
            return Ok(ended);
        }
        // A plain run would be stopped at the same call, and so would real children.
        if let Some(why) = first.ended_by(End::EndangersFiles) {
            return Ok(self.not_explored(&format!("{why}\n  {DISPOSABLE_PATHS}")));
        }
        if let Outcome::Unknown(why) = &first.outcome
            && first.end != End::Cut
            && !self.driver.runner.is_interrupted()
        {
            ask_for_real_children(first, why)?;
        }
        let shorter = self.stuck_sooner(default, first)?;
        let first = shorter.as_deref().unwrap_or(first);
        let is_finding = first.failure().is_some();
        // If the test fails outside the simulator too, a passing schedule would not change the result. So a longer search can wait.
        let samples = (FIRST_SAMPLES_WORK / first.price()).clamp(FIRST_SAMPLES_MIN, SAMPLES);
        if is_finding && self.has_passing_schedule(default, first, samples)? {
            return self.minimise_and_fail(default, first, OTHERS_PASS);
        }
        match &first.outcome {
            // A plain run would fail for the taken port, which is no fault of the test.
            Outcome::Unknown(why)
                if first.has(Fact::HasNodes) || matches!(first.end, End::PortIsTaken | End::WantsRealPorts) =>
            {
                return Ok(self.not_explored(why));
            }
            // A test with nodes is written for the simulator.
            _ if first.has(Fact::HasNodes) => {
                return self.minimise_and_fail(default, first, "no schedule that was tried passes");
            }
            _ => {}
        }
        self.refused().map_or_else(|| self.compare_with_plain_run(default, first, samples), Ok)
    }

    /// The result of a test whose `default` schedule has ended as `first`, and which has not passed in so many `samples`.
    fn compare_with_plain_run(&mut self, default: &Schedule, first: &Execution, samples: u64) -> Result<Ended, Halt> {
        let is_finding = first.failure().is_some();
        // What the plain run leaves on a server or in a disposable path could make a later schedule fail in another way.
        let is_quick = is_finding && !is_stuck(first);
        let confirmed = if is_quick { confirm(&mut self.driver, default, first, "")?.ok() } else { None };
        let run = self.run_plainly(self.patience(first), !is_finding)?;
        let plain = &run.end;
        // The default schedule may only have lacked the time to get to the same failure.
        let may_get_further = *plain == Plain::Fails && first.end == End::TimedOut;
        let longer = may_get_further.then(|| self.driver.run_to_end(default)).transpose()?;
        let first = longer.as_deref().filter(|it| it.failure().is_some()).unwrap_or(first);
        let is_finding = first.failure().is_some();
        let plainly = describe(plain, first);
        if matches!(plain, Plain::Refused(_)) {
            return Ok(self.not_explored(&plainly));
        }
        let hangs_too = matches!(plain, Plain::GoesOn(_)) && !self.driver.runner.is_interrupted() && is_stuck(first);
        let fails_too = *plain == Plain::Fails || hangs_too;
        let doubt = fails_too.then(|| self.doubt_about_failure(default, first, &run)).transpose()?.flatten();
        if is_finding
            && (!fails_too || doubt.is_some())
            && samples < SAMPLES
            && self.has_passing_schedule(default, first, SAMPLES)?
        {
            return self.minimise_and_fail(default, first, OTHERS_PASS);
        }
        if let Some(doubt) = doubt {
            return Ok(self.not_explored(&doubt));
        }
        let why = match (&first.outcome, first.value(Fact::Unreachable)) {
            _ if is_finding && fails_too => {
                let origin = format!("no schedule that was tried passes, and {plainly}");
                let Some(mut finding) = confirmed else { return self.minimise_and_fail(default, first, &origin) };
                finding.origin.insert_str(0, &origin);
                return self.fail_with(finding, &default.settings);
            }
            (Outcome::Unknown(why), _) => why.clone(),
            (_, Some(address)) => format!("it needs {address}, which is not part of the test"),
            (_, None) if *plain == Plain::Passes => {
                format!("no simulated schedule passes ({}); {}", self.title(default)?, differences(first))
            }
            (_, None) => format!("no simulated schedule passes ({})", self.title(default)?),
        };
        self.conclude_triage(default, first, longer.clone(), plain, &format!("{why}; {plainly}"))
    }

    /// Why the test may pass under `cargo test`, although neither its `first` execution nor its plain `run` has passed.
    fn doubt_about_failure(
        &mut self,
        default: &Schedule,
        first: &Execution,
        run: &PlainRun,
    ) -> Result<Option<String>, Halt> {
        let plainly = describe(&run.end, first);
        if let Some(doubt) = run.doubt(first) {
            let title = if first.failure().is_some() { format!(" ({})", self.title(default)?) } else { String::new() };
            return Ok(Some(format!("no simulated schedule passes{title}; {plainly}, {doubt}")));
        }
        // The binary is all that we have, so nothing shows that it fails with the tokio that its authors use.
        let Some(version) = self.job.replaced_tokio.as_ref().filter(|_| first.has(Fact::HasRuntime)) else {
            return Ok(None);
        };
        let title = self.title(default)?;
        Ok(Some(format!(
            "with the updated tokio {plainly} ({title})\n  `cargo test` shows whether it passes with the locked {version}"
        )))
    }

    /// The result of a test that has no finding, although its `first` execution has not passed. `longer` is a repetition with more time.
    fn conclude_triage(
        &mut self,
        default: &Schedule,
        first: &Execution,
        longer: Option<Rc<Execution>>,
        plain: &Plain,
        why: &str,
    ) -> Result<Ended, Halt> {
        // The plain run, or a child process of the first execution, may have left files.
        let again =
            if *plain == Plain::Fails && longer.is_none() { Some(self.driver.run_to_end(default)?) } else { longer };
        if again.is_some_and(|again| again.failure().is_some() && again.outcome != first.outcome) {
            return Ok(self.not_explored(&format!("{why}, perhaps due to files left by the first run")));
        }
        if *plain == Plain::Fails {
            return Ok(Ended::new(self.failure_verdict(), &format!("not explored: {why}")));
        }
        if matches!(plain, Plain::Stopped(_)) {
            return Ok(self.not_explored(&format!("{why}\n  {DISPOSABLE_PATHS}")));
        }
        Ok(self.not_explored(&format!(
            "{why}\n  `skip` in the settings file leaves such a test to `cargo test` (see \"The tests you have\" in the guide)"
        )))
    }
}
