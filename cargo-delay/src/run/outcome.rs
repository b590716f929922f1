//! What a test's events and the end of its process amount to.
//!
//! Invariants: events are folded in their order and a gap is noticed; what is kept is bounded, whatever a test sends; a test
//! counts as passed only if it said so itself and its process agrees.

use delay_formats::{
    memory::KILLED,
    numbers::grouped,
    protocol::{
        Envelope, ErrorKind, Event, Failing, Finding, Finished, Footprint, Further, Pairs, Partners, Pin, Progress,
        Reach, Replayed, SetAside, Summary, Terms, VERSION, Verdict, covered::Stop,
    },
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

/// How many findings, pins, warnings and notes are kept of one test.
const KEPT_MAX: usize = 100;

/// What a test has told so far.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is set by an event of its own")]
pub(crate) struct Story {
    /// The number the next event must have.
    next: u64,
    /// The latest, and when they were read.
    pub(crate) terms: Option<(Terms, Instant)>,
    /// The latest.
    pub(crate) progress: Option<Progress>,
    /// One a title and a file; a smaller form replaces the first.
    pub(crate) findings: Vec<Finding>,
    /// The failures of an unchanged test that do not count.
    pub(crate) set_aside: Vec<SetAside>,
    /// In the order they were replayed or written.
    pub(crate) pins: Vec<Pin>,
    /// Of a replay request.
    pub(crate) replayed: Option<Replayed>,
    /// In their order.
    pub(crate) warnings: Vec<String>,
    pub(crate) notes: Vec<String>,
    /// What the test reached, with `--reach`.
    pub(crate) reach: Option<Reach>,
    /// The latest failure that is being minimised, until the runner has passed it on.
    pub(crate) failing: Option<Failing>,
    /// True if the test asks to be started again in a later round.
    pub(crate) is_postponed: bool,
    /// The test wants a fast build of its binary before that turn.
    pub(crate) needs_fast_build: bool,
    pub(crate) hot_crates: Vec<String>,
    /// Set if the postponed test only wants a part of the suite's further work.
    pub(crate) further: Option<Further>,
    /// By the title of a finding, the key that findings with the same cause share, and whether the finding is a minor one.
    pub(crate) causes: BTreeMap<String, (String, bool)>,
    /// The names of the findings that `--accept-risks` writes for it.
    pub(crate) risks: BTreeSet<String>,
    /// The accepted findings that it has looked for, and whether it has found them.
    pub(crate) accepted: BTreeMap<String, bool>,
    /// By the hashes of their names, the databases that it has created or dropped, and whether they exist now.
    pub(crate) databases: BTreeMap<u64, bool>,
    /// The test's pairs of requests, if races are on.
    pub(crate) pairs: Option<Pairs>,
    /// What an unchanged test shares with the others of its binary, and what has come of running it beside those.
    pub(crate) footprint: Option<Footprint>,
    pub(crate) partners: Option<Partners>,
    /// `--strict` fails the run for this `RISK` or `OPEN`.
    pub(crate) is_denied: bool,
    /// `--strict` allows no inconclusive result for this test.
    pub(crate) denies_open: bool,
    /// The end.
    pub(crate) finished: Option<Finished>,
    /// Why what was told cannot be trusted.
    pub(crate) broken: Option<String>,
}

impl Story {
    /// Takes one line of the event file; says where the search is, if the line does.
    pub(crate) fn add_line(&mut self, line: &str) -> Option<Progress> {
        if self.broken.is_some() {
            return None;
        }
        match Envelope::from_line(line) {
            Ok(Envelope { seq, event }) => {
                self.check(seq, &event);
                self.add(event)
            }
            Err(error) => {
                self.broken = Some(error);
                None
            }
        }
    }

    /// Whether a time limit has ended the search, so that a faster build could have another result.
    pub(crate) fn has_run_out_of_time(&self) -> bool {
        let covered = self.finished.as_ref().and_then(|finished| finished.covered.as_ref());
        covered.is_some_and(|covered| covered.stop == Stop::Time)
    }

    fn check(&mut self, seq: u64, event: &Event) {
        if seq != self.next {
            self.broken = Some(format!("event {} of the test is missing: {seq} came instead", self.next));
        } else if self.finished.is_some() {
            self.broken = Some("the test sent an event after it had finished".to_owned());
        } else if (seq == 0) != matches!(event, Event::Started(_)) {
            self.broken = Some(format!("event {seq} of the test is not what protocol version {VERSION} has there"));
        }
        self.next = self.next.saturating_add(1);
    }

    fn add(&mut self, event: Event) -> Option<Progress> {
        match event {
            Event::Started(_) => {}
            Event::Terms(terms) => self.terms = Some((terms, Instant::now())),
            Event::Progress(progress) => self.progress = Some(progress),
            Event::Finding(finding) => self.found(finding),
            Event::SetAside(failure) => push_bounded(&mut self.set_aside, failure),
            Event::Pin(pin) => {
                // A pin that has passed is reported again if the test's search finds its failure.
                self.pins.retain(|known| known.path != pin.path);
                push_bounded(&mut self.pins, pin);
            }
            Event::Replayed(replayed) => self.replayed = Some(replayed),
            // A test that begins anew repeats what it has said about its pins.
            Event::Warning { text } if self.warnings.contains(&text) => {}
            Event::Note { text } if self.notes.contains(&text) => {}
            Event::Warning { text } => push_bounded(&mut self.warnings, text),
            Event::Note { text } => push_bounded(&mut self.notes, text),
            Event::Reach(reach) => self.reach = Some(reach),
            Event::Postponed { hot_crates, needs_fast_build, further } => {
                self.further = further;
                (self.is_postponed, self.hot_crates, self.needs_fast_build) = (true, hot_crates, needs_fast_build);
            }
            Event::Failing(failing) => self.failing = Some(failing),
            Event::Cause { title, key, is_minor } => drop(self.causes.insert(title, (key, is_minor))),
            Event::Risk { name } => drop(self.risks.insert(name)),
            Event::Accepted { name, is_found } => drop(self.accepted.insert(name, is_found)),
            Event::Database { name, exists } => drop(self.databases.insert(name, exists)),
            Event::Pairs(pairs) => self.pairs = Some(pairs),
            Event::Footprint(footprint) => self.footprint = Some(footprint),
            Event::Partners(partners) => self.partners = Some(partners),
            Event::Finished(finished) => {
                if matches!(finished.verdict, Verdict::Error { kind: ErrorKind::Nondeterministic, message: _ }) {
                    // The schedules of the findings are not what made the test fail.
                    self.findings.clear();
                }
                self.finished = Some(finished);
            }
        }
        self.progress
    }

    /// Keeps a finding in the place of what it is a smaller form of: that has its title, or its file, where what is smaller fails in other words.
    fn found(&mut self, finding: Finding) {
        let is_saved_there = |known: &Finding| known.trace_path.is_some() && known.trace_path == finding.trace_path;
        let is_other = |known: &Finding| known.title != finding.title && !is_saved_there(known);
        let place = self.findings.iter().take_while(|known| is_other(known)).count();
        self.findings.retain(is_other);
        if place < KEPT_MAX {
            self.findings.insert(place, finding);
        }
    }
}

/// How far a running test is.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Position {
    pub(crate) progress: Progress,
    /// The time that the test has said its search may take.
    pub(crate) budget_ms: Option<u64>,
}

/// A search's position in words.
pub(crate) fn progress_words(progress: &Progress) -> String {
    let Progress { executions, steps, states, frontier, delays, elapsed_ms: _ } = *progress;
    let counted = |number: u64, word: &str| {
        if number == 0 { String::new() } else { format!(", {} {word}", grouped(number)) }
    };
    let (states, frontier) = (counted(states, "states"), counted(frontier, "waiting"));
    format!("{} executions, {} steps{states}, bound {delays}{frontier}", grouped(executions), grouped(steps))
}

fn push_bounded<T>(kept: &mut Vec<T>, one: T) {
    if kept.len() < KEPT_MAX {
        kept.push(one);
    }
}

/// How a process ended.
#[derive(Debug, Clone)]
pub(crate) enum End {
    /// With success.
    Success,
    /// Otherwise; how, in words.
    Failure(String),
}

/// Whether the test was let run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leave {
    /// To its end.
    Undisturbed,
    /// The test was asked to stop.
    Stopped,
    /// The test was killed far past a limit.
    Cut,
}

/// One test, run.
#[derive(Debug)]
pub(crate) struct TestRun {
    /// What it told.
    pub(crate) story: Story,
    /// How its process ended.
    pub(crate) end: End,
    /// Whether it could end by itself.
    pub(crate) leave: Leave,
    /// From the start of the process to its end.
    pub(crate) elapsed: Duration,
    /// The last part of what it printed.
    pub(crate) output: String,
}

/// What became of a test. It stands in saved reports, too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Status {
    /// Nothing was found.
    Passed,
    /// Nothing was found, but the search is inconclusive.
    Unfinished,
    /// The test fails only under these conditions, which the test does not promise to tolerate.
    Risk(String),
    /// Something was found, and that was expected.
    ExpectedFailure,
    /// Something was found.
    Failed,
    /// Nothing can be said about the property; why.
    Error(String),
    /// The test was stopped before it had a result.
    Stopped,
}

impl Status {
    /// Whether the run may end with success.
    pub(crate) fn is_success(&self) -> bool {
        match self {
            Self::Passed | Self::Unfinished | Self::Risk(_) | Self::ExpectedFailure => true,
            Self::Failed | Self::Error(_) | Self::Stopped => false,
        }
    }
}

impl TestRun {
    /// The summary of the test, if the test has passed.
    pub(crate) fn pass(&self) -> Option<&Summary> {
        self.story.finished.as_ref()?.summary.as_ref().filter(|_| self.status() == Status::Passed)
    }

    /// What became of the test: its own verdict, unless its process contradicts.
    pub(crate) fn status(&self) -> Status {
        let Self { story, end, leave, elapsed: _, output: _ } = self;
        if let Some(why) = &story.broken {
            return Status::Error(why.clone());
        }
        match (&story.finished, leave) {
            (Some(finished), _) => agreed(&finished.verdict, end, *leave),
            (None, Leave::Stopped) => Status::Stopped,
            (None, Leave::Undisturbed | Leave::Cut) => Status::Error(died(story, end)),
        }
    }
}

/// The verdict as far as the process agrees.
fn agreed(verdict: &Verdict, end: &End, leave: Leave) -> Status {
    match (verdict, end) {
        (Verdict::Passed | Verdict::Unfinished | Verdict::Error { kind: ErrorKind::NotFound, message: _ }, _)
            if leave == Leave::Stopped =>
        {
            Status::Stopped
        }
        (Verdict::Passed, End::Success) => Status::Passed,
        (Verdict::Unfinished, End::Success) => Status::Unfinished,
        (Verdict::Risk(kinds), End::Success) => Status::Risk(kinds.clone()),
        // `#[should_panic]` turns a failure into libtest's success, and the lack of one into its failure.
        (Verdict::ExpectedFailure | Verdict::Failed, End::Success) => Status::ExpectedFailure,
        (Verdict::Failed, End::Failure(_)) => Status::Failed,
        (Verdict::Passed | Verdict::Unfinished | Verdict::Risk(_), End::Failure(how)) => {
            Status::Error(format!("the search found nothing, but the test process failed ({how})"))
        }
        (Verdict::ExpectedFailure, End::Failure(how)) => {
            Status::Error(format!("the expected failure was found, but the test process failed ({how})"))
        }
        (Verdict::Error { kind, message }, _) if message.trim().is_empty() => Status::Error(words(*kind).to_owned()),
        (Verdict::Error { kind: _, message }, _) => Status::Error(message.clone()),
    }
}

/// What to say of an error that says nothing itself.
fn words(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::Diverged => "a trace no longer applies",
        ErrorKind::Nondeterministic => "the test is not deterministic",
        ErrorKind::PendingPin => "a pinned trace waits to be accepted",
        ErrorKind::Inconclusive => "the search is inconclusive",
        ErrorKind::NotFound => "the expected failure was not found",
        ErrorKind::Invalid => "the test cannot run",
        ErrorKind::Unheard => "the observer heard nothing",
    }
}

/// Whether these are std's words for the status of a process that got SIGKILL. Unlike its number, they exist on every system.
pub(crate) fn is_sigkill(status: &str) -> bool {
    status.starts_with("signal: 9 ")
}

/// Where a test without `finished` died.
fn died(story: &Story, end: &End) -> String {
    let how = match end {
        End::Success => "exit status: 0",
        End::Failure(how) => how,
    };
    let place = match (story.next, story.progress) {
        (0, _) => format!("the test process ended before the test began ({how})"),
        (_, None) => format!("the test process died ({how}) in its first executions"),
        (_, Some(Progress { executions, .. })) => {
            format!("the test process died ({how}) at or after execution {executions}")
        }
    };
    if is_sigkill(how) { format!("{place}\n  {KILLED}") } else { place }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use delay_formats::protocol::Started;

    /// A run that told `events` after `started`, as lines of an event file.
    pub(crate) fn run(events: Vec<Event>, end: End) -> TestRun {
        let started = Event::Started(Started { version: VERSION, test: "t".into(), file: "t.rs".into(), line: 1 });
        let mut story = Story::default();
        for (seq, event) in (0..).zip([started].into_iter().chain(events)) {
            story.add_line(&Envelope { seq, event }.to_line());
        }
        let elapsed = Duration::from_millis(1_234);
        TestRun { story, end, leave: Leave::Undisturbed, elapsed, output: "what the test printed\n".to_owned() }
    }

    /// The last event, with `verdict`.
    pub(crate) fn finished(verdict: Verdict) -> Event {
        let coverage = "every execution with at most 2 delays: 12 executions, 40 states".to_owned();
        Event::Finished(Finished {
            verdict,
            coverage,
            executions: 12,
            steps: 99,
            states: 40,
            elapsed_ms: 1_200,
            summary: None,
            covered: None,
        })
    }

    /// A finding called `title`.
    pub(crate) fn finding(title: &str, report: &str) -> Event {
        let replay = "cargo delay replay a.snap".to_owned();
        Event::Finding(Finding {
            title: title.into(),
            report: report.into(),
            trace_path: Some(format!("{title}.trace")),
            replay,
        })
    }

    /// The end of a failing libtest.
    pub(crate) fn exit_101() -> End {
        End::Failure("exit status: 101".to_owned())
    }

    fn status(verdict: Verdict, end: End) -> Status {
        run(vec![finished(verdict)], end).status()
    }

    #[test]
    fn verdict_and_process_must_agree() {
        assert_eq!(status(Verdict::Passed, End::Success), Status::Passed);
        assert_eq!(status(Verdict::Failed, exit_101()), Status::Failed);
        assert_eq!(status(Verdict::ExpectedFailure, End::Success), Status::ExpectedFailure);
        assert_eq!(status(Verdict::Failed, End::Success), Status::ExpectedFailure, "should_panic");
        assert!(matches!(status(Verdict::Passed, exit_101()), Status::Error(_)));
        assert!(matches!(status(Verdict::ExpectedFailure, exit_101()), Status::Error(_)));
        let verdict = Verdict::Error { kind: ErrorKind::Diverged, message: "at step 3".to_owned() };
        let silent = Verdict::Error { kind: ErrorKind::Diverged, message: String::new() };
        assert_eq!(status(silent, exit_101()), Status::Error("a trace no longer applies".to_owned()));
        for end in [End::Success, exit_101()] {
            let expected = Status::Error("at step 3".to_owned());
            assert_eq!(status(verdict.clone(), end), expected);
        }
    }

    #[test]
    fn a_stopped_test_has_no_answer_unless_it_found_something() {
        let stopped =
            |verdict| TestRun { leave: Leave::Stopped, ..run(vec![finished(verdict)], End::Success) }.status();
        assert_eq!(stopped(Verdict::Passed), Status::Stopped);
        assert_eq!(stopped(Verdict::ExpectedFailure), Status::ExpectedFailure);
        let not_found = Verdict::Error { kind: ErrorKind::NotFound, message: String::new() };
        assert_eq!(stopped(not_found), Status::Stopped);
    }

    #[test]
    fn a_process_without_finished_died() {
        let progress = Event::Progress(Progress { executions: 41, ..Progress::default() });
        let killed = || End::Failure("signal: 6 (SIGABRT)".to_owned());
        let text = |run: TestRun| match run.status() {
            Status::Error(text) => text,
            other => panic!("{other:?}"),
        };
        let at = text(run(vec![progress], killed()));
        assert_eq!(at, "the test process died (signal: 6 (SIGABRT)) at or after execution 41");
        assert_eq!(text(run(vec![], killed())), "the test process died (signal: 6 (SIGABRT)) in its first executions");
        let silent = TestRun { story: Story::default(), ..run(vec![], End::Success) };
        assert_eq!(text(silent), "the test process ended before the test began (exit status: 0)");
    }

    #[test]
    fn gaps_and_garbage_are_errors() {
        let broken = |lines: &[&str]| {
            let mut story = Story::default();
            for line in lines {
                story.add_line(line);
            }
            story.broken.unwrap_or_default()
        };
        let started = r#"{"seq":0,"type":"started","version":11,"test":"t","file":"f","line":1}"#;
        let warning = r#"{"seq":2,"type":"warning","text":"w"}"#;
        assert_eq!(broken(&[started, warning]), "event 1 of the test is missing: 2 came instead");
        assert!(broken(&[started, "oops"]).starts_with("an event of the test is malformed"));
        assert!(broken(&[started, &started.replace(":0", ":1")]).starts_with("event 1 of the test is not what"));
        assert!(broken(&[&warning.replace(":2", ":0")]).starts_with("event 0 of the test is not what"));
    }

    #[test]
    fn a_smaller_form_of_a_finding_replaces_the_first_and_no_flood_is_kept() {
        let mut events =
            vec![finding("two leaders", "9 events"), finding("lost", "5 events"), finding("two leaders", "3 events")];
        events.extend((0..1_000).map(|nth| Event::Warning { text: (nth / 2).to_string() }));
        let story = run(events, End::Success).story;
        let reports: Vec<_> = story.findings.iter().map(|finding| finding.report.texts().concat()).collect();
        assert_eq!(reports, ["3 events", "5 events"]);
        assert_eq!(story.warnings, Vec::from_iter((0..KEPT_MAX).map(|nth| nth.to_string())));
    }

    #[test]
    fn a_smaller_form_that_fails_in_other_words_is_the_same_finding() {
        let saved = |title: &str, report: &str, path: &str| match finding(title, report) {
            Event::Finding(found) => Event::Finding(Finding { trace_path: Some(path.to_owned()), ..found }),
            other => other,
        };
        let events = vec![
            saved("vote 2 is lost", "a pin", "p.snap"),
            saved("vote 3 is lost", "15 events", "t.trace"),
            saved("vote 2 is lost", "8 events", "t.trace"),
        ];
        let story = run(events, End::Success).story;
        let told: Vec<_> =
            story.findings.iter().map(|found| (found.title.as_str(), found.report.texts().concat())).collect();
        assert_eq!(told, [("vote 2 is lost", "8 events")].map(|(title, report)| (title, report.to_owned())));
    }
}
