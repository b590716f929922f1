//! Replays one trace for a person: at the request of `cargo delay replay`, or of the variable `DELAY_REPLAY`.
//!
//! Invariant: a trace whose decisions no longer fail gets the same search as a pin, so a replay and a pin agree.

use super::{Ended, Run, finished};
use crate::{
    harness::{
        config::{Expect, Resolved},
        failure,
        plan::pin::PinStatus,
        schedule::columns,
        session::{Failure, Shown},
    },
    replay::Replayed,
};
use delay_formats::{
    overrides::{REPLAY_ENV, STOP_AT_ENV, variable},
    protocol::{ATTACHED_ENV, ErrorKind, Event, ReplayOutcome, Replayed as ReplayedEvent, Verdict as VerdictEvent},
    report::Report,
    trace::{Line, TestName, Trace, Verdict, incident::Symptom, pin},
};
use std::path::{Path, PathBuf};

/// The execution that a replay shows, and how it compares with the trace.
struct Compared {
    now: Replayed,
    outcome: ReplayOutcome,
    /// One line on what has happened.
    seen: String,
}

impl Run<'_, '_> {
    /// Answers a replay request.
    pub(super) fn replay_file(&self, resolved: &Resolved, path: &Path) -> Ended {
        let loaded = pin::load(path).map_err(|error| error.to_string());
        let (Compared { now, outcome, seen }, trace) =
            match loaded.and_then(|trace| Ok((self.show(resolved, &trace, &Shown::Yes)?, trace))) {
                Ok(both) => both,
                Err(message) => return self.error(ErrorKind::Invalid, message, None),
            };
        let report = self.report(&now);
        self.save_notes(&now.trace, &now.story);
        self.say(&report.to_string());
        self.emitter.send(Event::Replayed(ReplayedEvent {
            outcome,
            recorded: sentence(&trace),
            seen: seen.clone(),
            report,
        }));
        match outcome {
            ReplayOutcome::AsRecorded => Ended { finished: finished(VerdictEvent::Passed, None), panics_with: None },
            ReplayOutcome::VerdictDiffers => {
                Ended { finished: finished(VerdictEvent::Failed, None), panics_with: Some(seen) }
            }
            ReplayOutcome::Diverged => self.error(ErrorKind::Diverged, seen, None),
        }
    }

    /// Does what `DELAY_REPLAY` asks for. `None` if the test is to search as usual.
    pub(super) fn replay_by_variable(&self, resolved: &Resolved) -> Option<Ended> {
        let Some(value) = variable(REPLAY_ENV) else {
            if variable(STOP_AT_ENV).is_some() {
                self.warn("DELAY_STOP_AT has no effect without DELAY_REPLAY".to_owned());
            }
            return None;
        };
        let is_last = value == "last";
        let path = if is_last { Some(self.trace_file()).filter(|path| path.exists())? } else { self.locate(&value) };
        let invalid = |message| Some(self.error(ErrorKind::Invalid, format!("DELAY_REPLAY: {message}"), None));
        let trace = match pin::load(&path) {
            Ok(trace) => Some(trace).filter(|trace| self.is_called(&trace.test))?,
            Err(error) => return invalid(error.to_string()),
        };
        let stop = variable(STOP_AT_ENV);
        let Compared { now, outcome, seen } =
            match self.show(resolved, &trace, &stop.clone().map_or(Shown::Once, Shown::Until)) {
                Ok(compared) => compared,
                Err(message) => return invalid(message),
            };
        if stop.is_none() {
            self.say(&self.report(&now).to_string());
        } else if variable(ATTACHED_ENV).is_some() {
            let (how, code) = match outcome {
                ReplayOutcome::AsRecorded => ("as recorded", 0),
                ReplayOutcome::VerdictDiffers => ("not as recorded", 100),
                ReplayOutcome::Diverged => ("not as recorded", 120),
            };
            self.say(&format!("{how}: {seen}"));
            std::process::exit(code);
        }
        let (verdict, panics_with) = match (&now.violation, outcome) {
            (Some(_), _) if resolved.config.expect == Expect::Fail => (VerdictEvent::ExpectedFailure, None),
            (Some(violation), _) => (VerdictEvent::Failed, Some(format!("{}: {violation}", self.name.path))),
            // The variable may be set for good in an editor, and one execution proves nothing.
            (None, _) if is_last => return None,
            (None, ReplayOutcome::Diverged) => return Some(self.error(ErrorKind::Diverged, seen, None)),
            (None, _) => (VerdictEvent::Passed, None),
        };
        self.say(&format!("replayed the trace instead of searching: {seen}"));
        Some(Ended { finished: finished(verdict, None), panics_with })
    }

    /// Whether `name` is this test's, or was before its package was renamed.
    fn is_called(&self, name: &TestName) -> bool {
        let is_gone = || {
            let packages = std::fs::read_to_string(self.locate("Cargo.lock")).unwrap_or_default();
            !packages.contains(&format!("name = \"{}\"", name.package))
        };
        let fits = name.to_string() == self.name.to_string() || name.in_package(&self.name.package) == self.name;
        *name == self.name || fits && is_gone()
    }

    /// A test runs in its package's directory, and reports name traces from the workspace's.
    pub(super) fn locate(&self, path: &str) -> PathBuf {
        let mut candidates = self.manifest_dir.ancestors().map(|directory| directory.join(path));
        candidates.find(|path| path.exists()).unwrap_or_else(|| path.into())
    }

    /// Shows the execution of a `trace`. If that does not fail, shows the failure that the search of a pin finds nearby.
    fn show(&self, resolved: &Resolved, trace: &Trace, shown: &Shown) -> Result<Compared, String> {
        // The breakpoints of a debugger are to be hit in the first execution.
        let first = self.replay(resolved, trace, if *shown == Shown::Once { shown } else { &Shown::No })?;
        let status = (first.trace.verdict != Verdict::Fail)
            .then(|| self.try_pin(resolved, trace))
            .transpose()?
            .map(|it| it.status);
        let now = match &status {
            Some(PinStatus::Fails(failure)) => self.replay(resolved, &failure.trace, shown)?,
            _ if *shown == Shown::Once => first,
            _ => self.replay(resolved, trace, shown)?,
        };
        let (outcome, seen) = compare(trace, &now.trace, status);
        if outcome == ReplayOutcome::AsRecorded && now.trace.events != trace.events {
            self.warn("the program has changed, so this execution has other events than the trace".to_owned());
        }
        Ok(Compared { now, outcome, seen })
    }

    fn report(&self, now: &Replayed) -> Report {
        let Some(failure) = Failure::of(now) else { return failure::passing_schedule(&now.story, columns()) };
        let mut report = failure::report_within(columns(), &failure, "replayed", None);
        report.rows.extend(self.remedy(&failure.violation));
        report
    }
}

/// How a replay compares with its trace, and what was seen. There is a `status` if the trace's own decisions have not failed.
fn compare(then: &Trace, now: &Trace, status: Option<PinStatus>) -> (ReplayOutcome, String) {
    let symptom = |trace: &Trace| trace.violation.first().map(|line| Symptom::of(line));
    let by_verdict =
        |verdict| if then.verdict == verdict { ReplayOutcome::AsRecorded } else { ReplayOutcome::VerdictDiffers };
    match status {
        Some(PinStatus::Dormant(Line { step, process, text }) | PinStatus::Stale(Line { step, process, text })) => {
            (ReplayOutcome::Diverged, format!("diverged at step {step}: `{process} {text}` no longer happens"))
        }
        Some(PinStatus::Undecided(why)) => (ReplayOutcome::Diverged, why),
        Some(PinStatus::Staged) => (by_verdict(Verdict::Pass), "pass".to_owned()),
        _ if then.verdict == Verdict::Fail && symptom(then) != symptom(now) => (ReplayOutcome::Diverged, sentence(now)),
        Some(PinStatus::Fails(_)) | None => (by_verdict(Verdict::Fail), sentence(now)),
    }
}

fn sentence(trace: &Trace) -> String {
    match &trace.verdict {
        Verdict::Fail => trace.violation.first().map_or("fail".to_owned(), |violation| format!("fail: {violation}")),
        Verdict::Pass => "pass".to_owned(),
        Verdict::Diverged { step, expected, saw } => format!("diverged at step {step}: expected {expected}, saw {saw}"),
    }
}
