//! A test that does not keep to its own limits is ended, and gets the verdict that it could not give.
//!
//! Invariants: a search that was ended never passes; what it had found stands.

use crate::run::{
    family::Family,
    outcome::{End, Story, progress_words},
};
use delay_formats::{
    numbers::grouped,
    protocol::{BEYOND_BOUND_RISK, ErrorKind, Finished, Progress, Terms, Verdict},
};
use std::time::Duration;

/// What a test has taken too much of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Excess {
    Time,
    /// So many bytes.
    Memory(u64),
}

impl Excess {
    /// That of a running test, by the terms that it has told last.
    pub(crate) fn of(story: &Story, family: &mut Family) -> Option<Self> {
        let ((terms, told), resident) = (story.terms.as_ref()?, family.resident());
        if resident > terms.memory_bytes {
            return Some(Self::Memory(resident));
        }
        let is_late = terms.deadline_ms.is_some_and(|deadline| told.elapsed() > Duration::from_millis(deadline));
        (is_late && !family.is_debugged()).then_some(Self::Time)
    }

    /// Finishes the story of a test that was ended for this. Returns how a process with that verdict would have ended.
    pub(crate) fn conclude(self, story: &mut Story, elapsed: Duration) -> End {
        let (cause, remedy) = self.words(elapsed);
        if story.finished.is_some() {
            story.warnings.push(format!("{cause}; the test had already reported its result"));
        } else if let Some((terms, _)) = &story.terms {
            let covered = story.progress.as_ref().map_or("it had reported no progress".to_owned(), progress_words);
            let statement = format!("{cause}\n  until then: {covered}\n  {remedy}");
            let (verdict, coverage) = match (story.findings.is_empty(), terms.expects_failure) {
                (true, _) => {
                    story.findings.extend(terms.risk.clone());
                    without_finding(terms, &statement)
                }
                (false, true) => (Verdict::ExpectedFailure, statement),
                (false, false) => (Verdict::Failed, statement),
            };
            let Progress { executions, steps, states, .. } = story.progress.unwrap_or_default();
            let elapsed_ms = elapsed.as_millis() as u64;
            story.finished = Some(Finished {
                summary: None,
                verdict,
                coverage,
                executions,
                steps,
                states,
                elapsed_ms,
                covered: None,
            });
        }
        let is_success = story.finished.as_ref().is_some_and(|finished| finished.verdict.is_success());
        if is_success { End::Success } else { End::Failure(cause) }
    }

    fn words(self, elapsed: Duration) -> (String, &'static str) {
        match self {
            Self::Time => (
                format!("the test was killed after {} s, far past its budget", grouped(elapsed.as_secs())),
                "look for code that blocks or never returns, or raise --budget",
            ),
            Self::Memory(bytes) => (
                format!("the test was killed at {} MiB, far past its memory limit", grouped(bytes >> 20)),
                "look for code that allocates without end, or raise --max-memory",
            ),
        }
    }
}

fn without_finding(terms: &Terms, statement: &str) -> (Verdict, String) {
    let coverage = format!("inconclusive: {statement}");
    let Some(kind) = terms.error_if_open else {
        let verdict =
            if terms.risk.is_some() { Verdict::Risk(BEYOND_BOUND_RISK.to_owned()) } else { Verdict::Unfinished };
        return (verdict, coverage);
    };
    let message = match kind {
        ErrorKind::NotFound => format!("expected to find a failure, found none: {coverage}"),
        ErrorKind::Inconclusive => format!("{coverage}\n  this is an error because `inconclusive` is \"deny\""),
        _ => coverage.clone(),
    };
    (Verdict::Error { kind, message }, coverage)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::outcome::{
        Status,
        tests::{exit_101, finding, finished, run},
    };
    use delay_formats::protocol::Event;

    fn ended(terms: &Terms, last: Event) -> Status {
        let mut run = run(vec![Event::Terms(terms.clone()), last], exit_101());
        run.end = Excess::Time.conclude(&mut run.story, Duration::from_secs(91));
        run.status()
    }

    #[test]
    fn an_ended_test_is_judged_by_its_terms_and_by_what_it_had_told() {
        let usual = &Terms::new(Duration::from_secs(10), 1 << 30);
        let denying = &Terms { error_if_open: Some(ErrorKind::Inconclusive), ..usual.clone() };
        let expecting = &Terms { expects_failure: true, error_if_open: Some(ErrorKind::NotFound), ..usual.clone() };
        let progress = || Event::Progress(Progress { executions: 41, ..Progress::default() });
        assert_eq!(ended(usual, progress()), Status::Unfinished);
        for (terms, why) in [(denying, "\"deny\""), (expecting, "found none")] {
            let Status::Error(text) = ended(terms, progress()) else { panic!("{terms:?}") };
            assert!([why, "after 91 s", "41 executions", "--budget"].iter().all(|it| text.contains(it)), "{text}");
        }
        assert_eq!(ended(usual, finding("lost", "")), Status::Failed);
        assert_eq!(ended(expecting, finding("lost", "")), Status::ExpectedFailure);
        assert_eq!(ended(usual, finished(Verdict::Failed)), Status::Failed);
    }

    #[test]
    fn a_risk_does_not_change_whether_an_ended_test_fails() {
        let Event::Finding(risk) = finding("late", "") else { unreachable!() };
        let risky = Terms { risk: Some(risk), ..Terms::new(Duration::from_secs(10), 1 << 30) };
        let progress = || Event::Progress(Progress::default());
        assert_eq!(ended(&risky, progress()), Status::Risk("beyond-bound".to_owned()));
        assert_eq!(ended(&risky, finding("lost", "")), Status::Failed);
        let denying = Terms { error_if_open: Some(ErrorKind::Inconclusive), ..risky };
        assert!(matches!(ended(&denying, progress()), Status::Error(_)));
    }
}
