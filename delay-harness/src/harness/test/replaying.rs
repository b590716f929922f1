//! Replays one trace for a person: at the request of `cargo delay replay`, or of the variable `DELAY_REPLAY`.

use super::{Ended, Run, finished};
use crate::{
    harness::{
        config::{Expect, Resolved},
        failure,
        schedule::columns,
        session::{Failure, Shown},
    },
    replay::{self, Replayed},
};
use delay_formats::{
    protocol::{ATTACHED_ENV, ErrorKind, Event, ReplayOutcome, Replayed as ReplayedEvent, Verdict as VerdictEvent},
    trace::{TestName, Trace, Verdict, pin},
    variables,
};
use std::path::{Path, PathBuf};

impl Run<'_, '_> {
    /// Answers a replay request.
    pub(super) fn replay_file(&self, resolved: &Resolved, path: &Path) -> Ended {
        let loaded = pin::load(path).map_err(|error| error.to_string());
        let (now, trace) = match loaded.and_then(|trace| Ok((self.show(resolved, &trace, &Shown::Yes)?, trace))) {
            Ok(both) => both,
            Err(message) => return self.error(ErrorKind::Invalid, message, None),
        };
        let ((outcome, seen), report) = (compare(&trace, &now), report(now.closest()));
        self.save_notes(&now.closest().trace, &now.closest().story);
        self.say(&report);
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
        let Some(value) = variables::text("DELAY_REPLAY") else {
            if variables::text("DELAY_STOP_AT").is_some() {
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
        let stop = variables::text("DELAY_STOP_AT");
        let now = match self.show(resolved, &trace, &stop.clone().map_or(Shown::Once, Shown::Until)) {
            Ok(now) => now,
            Err(message) => return invalid(message),
        };
        let closest = now.closest();
        if stop.is_none() {
            self.say(&report(closest));
        } else if variables::text(ATTACHED_ENV).is_some() {
            let (outcome, seen) = compare(&trace, &now);
            let (how, code) = match outcome {
                ReplayOutcome::AsRecorded => ("as recorded", 0),
                ReplayOutcome::VerdictDiffers => ("not as recorded", 100),
                ReplayOutcome::Diverged => ("not as recorded", 120),
            };
            self.say(&format!("{how}: {seen}"));
            std::process::exit(code);
        }
        let (verdict, panics_with) = match (&closest.violation, compare(&trace, &now)) {
            (Some(_), _) if resolved.config.expect == Expect::Fail => (VerdictEvent::ExpectedFailure, None),
            (Some(violation), _) => (VerdictEvent::Failed, Some(format!("{}: {violation}", self.name.path))),
            // The variable may be set for good in an editor, and one execution proves nothing.
            (None, _) if is_last => return None,
            (None, (ReplayOutcome::Diverged, seen)) => return Some(self.error(ErrorKind::Diverged, seen, None)),
            (None, _) => (VerdictEvent::Passed, None),
        };
        self.say(&format!("replayed one execution, without a search: {}", sentence(&closest.trace)));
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

    fn show(&self, resolved: &Resolved, trace: &Trace, shown: &Shown) -> Result<Replayed, String> {
        let now = self.replay(resolved, trace, shown)?;
        if let Some(repaired) = &now.repaired {
            let problem = repaired.problem().map(|problem| format!("; {problem}")).unwrap_or_default();
            self.warn(format!("the program has changed, so the trace was followed by its events{problem}"));
        }
        Ok(now)
    }
}

fn report(now: &Replayed) -> String {
    Failure::of(now).map_or_else(
        || failure::passing_schedule(&now.story, columns()),
        |failure| failure::report_within(columns(), &failure, "replayed", None),
    )
}

/// How a replay compares with its trace, and what was seen.
fn compare(then: &Trace, replayed: &Replayed) -> (ReplayOutcome, String) {
    let now = &replayed.closest().trace;
    let is_repaired = replayed.repaired.as_ref().is_some_and(|repaired| repaired.unfollowed.is_empty());
    let differs = now.verdict != then.verdict;
    if !is_repaired && matches!(replayed.trace.verdict, Verdict::Diverged { .. }) {
        return (ReplayOutcome::Diverged, sentence(now));
    }
    match replay::first_event_difference(&then.events, &now.events) {
        _ if differs => (ReplayOutcome::VerdictDiffers, sentence(now)),
        Some(_) if is_repaired && now.violation != then.violation => (ReplayOutcome::Diverged, sentence(now)),
        Some((step, expected, saw)) if !is_repaired => (ReplayOutcome::Diverged, divergence(step, &expected, &saw)),
        _ => (ReplayOutcome::AsRecorded, sentence(now)),
    }
}

fn sentence(trace: &Trace) -> String {
    match &trace.verdict {
        Verdict::Fail => trace.violation.first().map_or("fail".to_owned(), |violation| format!("fail: {violation}")),
        Verdict::Pass => "pass".to_owned(),
        Verdict::Diverged { step, expected, saw } => divergence(*step, expected, saw),
    }
}

fn divergence(step: u64, expected: &str, saw: &str) -> String {
    format!("diverged at step {step}: expected {expected}, saw {saw}")
}
