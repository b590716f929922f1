//! One test from its first execution to its statement.

use super::{
    Ended, Session,
    execution::{self, Execution, Failure, Outcome},
    sampler::Sampler,
};
use delay_formats::{
    coverage::{count, grouped},
    protocol::{ErrorKind, Event, Verdict},
};
use delay_sim::wire::{Fact, Schedule, Settings, Switch};
use std::{collections::BTreeSet, io, time::Instant};

/// Schedules to try before a test is taken to fail under all of them.
const TRIAGE_SAMPLES: u64 = 100;

/// One in this many schedules is run twice.
const AUDIT_EVERY: u64 = 64;

/// What a search has come to.
pub(super) struct Searched {
    pub(super) sampler: Sampler,
    pub(super) found: Option<(Schedule, Execution)>,
    /// Why executions had no verdict.
    unknown: BTreeSet<String>,
}

pub(super) fn as_written(settings: &Settings) -> Settings {
    Settings { switches: [&settings.switches[..], &[Switch::AsWritten]].concat(), ..settings.clone() }
}

impl Session<'_> {
    pub(super) fn test(&mut self) -> io::Result<Ended> {
        self.explore(&self.job.settings.parse().map_err(io::Error::other)?)
    }

    fn explore(&mut self, settings: &Settings) -> io::Result<Ended> {
        let default = Sampler::new(settings.clone(), &self.budget).next();
        let first = self.execute(&default)?;
        if !first.has(Fact::HasRuntime) && first.passes() {
            return Ok((Verdict::Passed, "run once: it starts no tokio runtime".to_owned()));
        }
        if !first.passes() {
            return self.triage(&default, &first);
        }
        if let Some(ended) = self.replay_pins()? {
            return Ok(ended);
        }
        if self.execute(&default)?.failure().is_some() {
            return Ok(
                self.inconclusive("not explored: it passes once and fails when run again; does it leave files behind?")
            );
        }
        // Some tests fail on `current_thread` only, and so under `cargo test`.
        let written = Schedule { settings: as_written(settings), ..default };
        if first.has(Fact::IsConverted) && self.execute(&written)?.failure().is_some() {
            return self.explore(&written.settings);
        }

        let searched = self.search(settings, self.budget.samples, 1, |execution| execution.failure().is_some())?;
        match &searched.found {
            Some((schedule, execution)) => {
                let how = format!("found after {}", count(searched.sampler.samples, "schedule"));
                self.report(schedule, execution, &how)
            }
            None => Ok(self.statement(&searched, settings, &first)),
        }
    }

    /// Samples until an execution `is_wanted`, for at most `samples` and one `part` of the time.
    pub(super) fn search(
        &mut self,
        settings: &Settings,
        samples: Option<u64>,
        part: u32,
        is_wanted: impl Fn(&Execution) -> bool,
    ) -> io::Result<Searched> {
        let (started, mut sampler, mut unknown) =
            (Instant::now(), Sampler::new(settings.clone(), &self.budget), BTreeSet::new());
        loop {
            let schedule = sampler.next();
            let execution = self.execute(&schedule)?;
            if is_wanted(&execution) {
                return Ok(Searched { sampler, found: Some((schedule, execution)), unknown });
            }
            if sampler.samples % AUDIT_EVERY == 1 {
                self.audit(&schedule, &execution)?;
            }
            if let Outcome::Unknown(why) = execution.outcome {
                unknown.insert(why);
            }
            sampler.learn(&schedule, execution.candidates);
            let has_enough = Some(sampler.samples) == samples || self.budget.is_default() && sampler.has_enough();
            if has_enough || started.elapsed() > self.budget.time() / part || self.is_interrupted() {
                return Ok(Searched { sampler, found: None, unknown });
            }
        }
    }

    /// Warns, once, if a schedule does not do the same again.
    fn audit(&mut self, schedule: &Schedule, execution: &Execution) -> io::Result<()> {
        if self.repeats && execution.passes() && self.execute(schedule)?.totals != execution.totals {
            self.repeats = false;
            let text = self.difference(schedule)?;
            self.emitter.send(Event::Warning { text });
        }
        Ok(())
    }

    /// The default schedule does not pass. That is the test's fault only if another passes, or it also fails outside the simulator.
    fn triage(&mut self, default: &Schedule, first: &Execution) -> io::Result<Ended> {
        let is_simulated = first.has(Fact::HasRuntime) && !first.has(Fact::Unsupported);
        if is_simulated {
            let searched = self.search(&default.settings, Some(TRIAGE_SAMPLES), 2, Execution::passes)?;
            let again = self.execute(default)?;
            if searched.found.is_some() && again.failure().is_some() {
                return self.report(default, &again, "found in the first schedule; others pass");
            }
            let written = Schedule { settings: as_written(&default.settings), ..default.clone() };
            if first.has(Fact::IsConverted) && self.execute(&written)?.passes() {
                let (schedules, title) = (count(searched.sampler.samples, "schedule"), self.title(default)?);
                let text = format!(
                    "explored as written, because none of {schedules} passes on the multi-threaded runtime: {title}"
                );
                return Ok(match self.explore(&written.settings)? {
                    (Verdict::Passed | Verdict::Unfinished, statement) => {
                        self.inconclusive(&format!("{text}\n  {statement}"))
                    }
                    other => other,
                });
            }
            if first.failure() == Some(Failure::UnjoinedPanic) && !first.has(Fact::Unreachable) {
                return self.report(default, first, "found in the first schedule");
            }
        }
        let is_finding = is_simulated && first.failure().is_some();
        if first.has(Fact::HasNodes) {
            // It is written for the simulator.
            let Outcome::Unknown(why) = &first.outcome else {
                return self.report(default, first, "no schedule passes");
            };
            return Ok(self.inconclusive(&format!("not explored: {why}")));
        }
        let patience = self.budget.patience() / if first.failure() == Some(Failure::Deadlock) { 3 } else { 1 };
        let passed = execution::run_plainly(self.job, !is_finding, |time| time > patience || self.is_interrupted())?;
        let plainly = match passed {
            Some(true) => "it passes outside the simulator".to_owned(),
            Some(false) => "it fails outside the simulator too".to_owned(),
            None => format!("outside the simulator it does not end within {patience:?}"),
        };
        let hangs_too = passed.is_none() && !self.is_interrupted() && first.failure() == Some(Failure::Deadlock);
        let fails_too = passed == Some(false) || hangs_too;
        if let Some(version) = self.job.replaced_tokio.as_ref().filter(|_| fails_too && first.has(Fact::HasRuntime)) {
            // The binary is all that we have, so nothing shows that it fails with the tokio that its authors use.
            let title = self.title(default)?;
            return Ok(self.inconclusive(&format!(
                "not explored: with the updated tokio {plainly} ({title})\n  `cargo test` shows whether it passes with the locked {version}"
            )));
        }
        let why = match (&first.outcome, first.facts.get(&Fact::Unreachable)) {
            _ if is_finding && fails_too => {
                return self.report(default, first, &format!("no schedule passes, and {plainly}"));
            }
            (Outcome::Unknown(why), _) => why.clone(),
            (_, Some(address)) => format!("it needs {address}, which is not part of the test"),
            (_, None) => format!("no simulated schedule passes ({})", self.title(default)?),
        };
        let statement = format!("not explored: {why}; {plainly}");
        Ok(if passed == Some(false) { (Verdict::Failed, statement) } else { self.inconclusive(&statement) })
    }

    fn statement(
        &self,
        Searched { sampler, unknown, found: _ }: &Searched,
        settings: &Settings,
        first: &Execution,
    ) -> Ended {
        let (schedules, places) = (count(sampler.samples, "schedule"), count(sampler.places.len() as u64, "place"));
        let mut lines = vec![if sampler.places.is_empty() {
            format!("{} tried; no two tasks or threads were ready to run in parallel", count(sampler.samples, "seed"))
        } else {
            let (delays, tried) = (count(sampler.most_delays as u64, "delay"), grouped(sampler.tried.len() as u64));
            format!("{schedules} with up to {delays}, at {tried} of {places}")
        }];
        let remarks = [
            (true, "schedules are sampled, so a pass is no proof"),
            (!settings.has(Switch::RealTime), "timers fired only when all tasks waited (see --time)"),
            (
                first.has(Fact::CannotConvert),
                "warning: explored on current_thread only; update tokio or enable its feature `rt-multi-thread`",
            ),
            (first.has(Fact::SkipsSetUp), "no delays or faults before `explore_from_here`"),
        ];
        let doubts = [
            (first.has(Fact::IsTooLong), "only the first million operations of an execution had delays"),
            (!sampler.has_tried_all(), "the search ended before each call that races had a delay (see --budget)"),
        ];
        let applying = |(applies, text): (bool, &str)| applies.then(|| text.to_owned());
        let unknown = unknown.iter().map(|why| format!("under some schedules {why}"));
        let doubts: Vec<_> = doubts.into_iter().filter_map(applying).chain(unknown).collect();
        lines.extend(remarks.into_iter().filter_map(applying));
        lines.extend(doubts.iter().map(|doubt| format!("inconclusive: {doubt}")));
        let statement = lines.join("\n  ");
        if doubts.is_empty() { (Verdict::Passed, statement) } else { self.inconclusive(&statement) }
    }

    fn inconclusive(&self, statement: &str) -> Ended {
        let message = format!("{statement}\n  this is an error because `inconclusive` is \"deny\"");
        let is_denied = self.budget.denies_inconclusive && !self.is_interrupted();
        (
            if is_denied { Verdict::Error { kind: ErrorKind::Inconclusive, message } } else { Verdict::Unfinished },
            statement.to_owned(),
        )
    }
}
