//! What a test tells cargo-delay while it runs: numbered events, one JSON value a line.
//!
//! Invariants: the first event is `started` and the last `finished`; numbers start at 0 and have no gap; an event is one
//! line, written at once and flushed, so that a killed process loses at most its last line; every number in a sentence for
//! people was put there by the test, this side only prints.

use super::{Covered, Reach, VERSION};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// A deadline is so many budgets and this long: a search may take two, and minimising and replays come on top.
const DEADLINE_BUDGETS: u32 = 3;
const DEADLINE_MARGIN: Duration = Duration::from_mins(1);

/// A test may pass its limit on memory by half, and at least by this, before it is ended: it needs time to notice, and room to report.
const MEMORY_MARGIN_MIN: u64 = 256 << 20;

/// The kind of [`Verdict::Risk`] for a delay test that fails only with more delays than its `max_delays`.
pub const BEYOND_BOUND_RISK: &str = "beyond-bound";

/// An event and its place in the test's stream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    /// 0 for the first event of a process, then one more each.
    pub seq: u64,
    /// What happened.
    #[serde(flatten)]
    pub event: Event,
}

/// What happened in a test.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum Event {
    /// The test began; always the first.
    Started(Started),
    /// When to end the test by force; the last counts.
    Terms(Terms),
    /// Where the search is.
    Progress(Progress),
    /// An execution that breaks the property; sent again, with the same title, if a smaller one is found.
    Finding(Finding),
    /// A failure of an unchanged test that does not count.
    SetAside(SetAside),
    /// A pinned trace was replayed or recorded.
    Pin(Pin),
    /// The outcome of a replay request.
    Replayed(Replayed),
    /// Something to know that decides nothing.
    Warning {
        /// One or several lines.
        text: String,
    },
    /// Something to know that is as it was asked for.
    Note {
        /// One or several lines.
        text: String,
    },
    /// What the test reached, if the request asked for it.
    Reach(Reach),
    /// This was a first look, and the test wants another turn. Only cargo-delay's own explorer of unchanged tests sends it.
    Postponed,
    /// The postponed test wants a fast build of its binary for its random incidents.
    NeedsFastBuild,
    /// A random incident has failed, and is now being minimised.
    Failing(Failing),
    /// What a finding of an unchanged test has in common with those of other tests that have the same cause.
    Cause {
        /// The title of the finding.
        title: String,
        /// Equal for findings with the same cause.
        key: String,
    },
    /// A risk that `--accept-risks` would add to the settings file.
    Risk {
        /// The name of the finding, which begins with its kind.
        #[serde(rename = "kind")]
        name: String,
    },
    /// The search has looked for a finding that the settings file accepts.
    Accepted {
        /// The name of the finding.
        name: String,
        /// Whether an execution has had it.
        is_found: bool,
    },
    /// A server has created or dropped a database for an unchanged test.
    Database {
        /// A hash of its name.
        name: u64,
        /// Whether it was created.
        exists: bool,
    },
    /// What has become of the requests of an unchanged test, with `--race-requests`.
    Pairs(Pairs),
    /// The test ended; always the last.
    Finished(Finished),
}

/// A failure that is not minimised yet. It may turn out to be a risk, or not to repeat.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failing {
    /// How the execution ends, and how the search has found it.
    pub text: String,
    /// The time of the search until the failure.
    pub elapsed_ms: u64,
}

/// The pairs of requests of a test or a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pairs {
    /// Those that were raced.
    pub raced: u64,
    /// Those that the settings file accepts.
    pub accepted: u64,
    /// Those that were left out for another reason.
    pub left_out: u64,
    /// Whether a writing request was sent.
    pub has_writes: bool,
}

/// Which test began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Started {
    /// [`VERSION`] of the writer.
    pub version: u32,
    /// libtest's name of the test.
    pub test: String,
    /// `file!()` of the test.
    pub file: String,
    /// Its line.
    pub line: u32,
}

/// When cargo-delay is to end a test that does not stop by itself, and what the test then comes to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// From this event on; none for no limit.
    pub deadline_ms: Option<u64>,
    /// Resident, of its process and all that this has started.
    pub memory_bytes: u64,
    /// Whether a finding is an expected failure.
    pub expects_failure: bool,
    /// The error that it is to be ended without a finding; none if it is only unfinished then.
    pub error_if_open: Option<ErrorKind>,
    /// The failure beyond `max_delays` to report if the test is ended without a finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub risk: Option<Finding>,
}

impl Terms {
    /// Well beyond the limits that a test keeps to by itself. A budget of `Duration::MAX` has no deadline.
    pub fn new(budget: Duration, memory: u64) -> Self {
        let deadline = budget.saturating_mul(DEADLINE_BUDGETS).saturating_add(DEADLINE_MARGIN);
        Self {
            deadline_ms: deadline.as_millis().try_into().ok(),
            memory_bytes: memory.saturating_add((memory / 2).max(MEMORY_MARGIN_MIN)),
            expects_failure: false,
            error_if_open: None,
            risk: None,
        }
    }
}

/// How far the search is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// Executions finished.
    pub executions: u64,
    /// Steps taken.
    pub steps: u64,
    /// Distinct states seen; 0 when the mode remembers none.
    pub states: u64,
    /// States waiting for a larger bound.
    pub frontier: u64,
    /// The bound being searched, or the delays of the samples.
    pub delays: u32,
    /// Since `started`.
    pub elapsed_ms: u64,
}

/// A bug, or whatever the test calls one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// One line: the violated assertion.
    pub title: String,
    /// The text for people: the schedule, the delays, the explorer.
    pub report: String,
    /// Where the trace was saved, if it could be.
    pub trace_path: Option<String>,
    /// The command that replays it; empty without a saved trace.
    pub replay: String,
}

/// The schedules of an unchanged test that fail in one way, and that do not count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetAside {
    /// The name of the reason, such as `timeout`.
    pub reason: String,
    /// How many there are.
    pub schedules: u64,
    /// One line: how they fail.
    pub title: String,
    /// Where the trace of one of them was saved.
    pub trace_path: String,
    /// The command that replays that trace.
    pub replay: String,
}

/// A pinned trace.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// The snapshot's name.
    pub name: String,
    /// What became of it.
    pub verdict: PinVerdict,
    /// The snapshot's file.
    pub path: String,
}

/// What became of a pinned trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PinVerdict {
    /// Nothing has failed. The pin was recorded as a pass, or a note says that the pin is [dormant](super::dormant_pin).
    Passes,
    /// Recorded as a failure. Its incident has happened again, and nothing has failed.
    Fixed,
    /// Replayed, and it still fails.
    Fails,
    /// The pin is [stale](super::stale_pin).
    Diverged,
    /// Written, waiting to be accepted.
    Pending,
}

/// The outcome of a replay request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replayed {
    /// How the replay compares with the trace.
    pub outcome: ReplayOutcome,
    /// The verdict the trace holds, one line.
    pub recorded: String,
    /// The verdict of the replay, one line; where it left the trace, if it did.
    pub seen: String,
    /// The text for people: the event list.
    pub report: String,
}

/// How a replay compares with its trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReplayOutcome {
    /// The same events and the same verdict.
    AsRecorded,
    /// The trace was followed to its end, to another verdict.
    VerdictDiffers,
    /// The program did something the trace does not hold.
    Diverged,
}

/// How a test ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finished {
    /// The verdict; the process ends as libtest wants for it.
    pub verdict: Verdict,
    /// What was covered and why the search stopped, in one or several lines; all a person is promised.
    pub coverage: String,
    /// The same in one plain line and at most two of advice; none if `coverage` is that already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<String>,
    /// Executions finished.
    pub executions: u64,
    /// Steps taken.
    pub steps: u64,
    /// Distinct states seen; 0 when the mode remembers none.
    pub states: u64,
    /// Since `started`.
    pub elapsed_ms: u64,
    /// The numbers behind `coverage`; none if nothing was explored.
    pub covered: Option<Box<Covered>>,
}

/// The verdict of a test.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// Nothing found within what the coverage says.
    Passed,
    /// Nothing found, but the search is inconclusive. The test is green, and has not passed.
    Unfinished,
    /// The test fails only under these conditions, which are harsher than those it was written for.
    Risk(String),
    /// A bug was found.
    Failed,
    /// A bug was found and `expect = "fail"` asked for one.
    ExpectedFailure,
    /// No statement about the property can be made.
    Error {
        /// Why not.
        kind: ErrorKind,
        /// One or several lines for people.
        message: String,
    },
}

/// Why a test ended without a statement about its property.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ErrorKind {
    /// A pinned or given trace no longer applies to the program.
    Diverged,
    /// The same decisions led to different behaviour.
    Nondeterministic,
    /// A pin changed and waits to be accepted. Only saved reports of 0.1.0 have it.
    PendingPin,
    /// The search is inconclusive, and the settings deny that.
    Inconclusive,
    /// `expect = "fail"` and no bug was found.
    NotFound,
    /// Settings, request, trace or recording cannot be used.
    Invalid,
    /// The monitors of an observer heard nothing of what was recorded.
    Unheard,
}

impl Verdict {
    /// Whether the test counts as passed.
    pub fn is_success(&self) -> bool {
        match self {
            Self::Passed | Self::Unfinished | Self::Risk(_) | Self::ExpectedFailure => true,
            Self::Failed | Self::Error { kind: _, message: _ } => false,
        }
    }
}

impl Envelope {
    /// The event as one line, with its line end.
    pub fn to_line(&self) -> String {
        let mut line = serde_json::to_string(self).expect("an event holds nothing that JSON cannot");
        line.push('\n');
        line
    }

    /// Reads one line. Refuses a `started` of another version.
    pub fn from_line(line: &str) -> Result<Self, EventError> {
        if let Ok(VersionedLine { version }) = serde_json::from_str(line)
            && version != VERSION
        {
            return Err(EventError::Version(version));
        }
        serde_json::from_str(line).map_err(EventError::Json)
    }
}

/// The part of `started` that every version has; no other event has the field.
#[derive(Deserialize)]
struct VersionedLine {
    version: u32,
}

/// A line that is no event of this version.
#[derive(Debug)]
pub enum EventError {
    /// Written by another version.
    Version(u32),
    /// Not an event.
    Json(serde_json::Error),
}

impl fmt::Display for EventError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Version(found) => write!(
                f,
                "the test speaks protocol version {found}, this cargo-delay {VERSION}: use the cargo-delay and delay-test of \
                 one release"
            ),
            Self::Json(error) => write!(f, "not an event of protocol version {VERSION}: {error}"),
        }
    }
}

impl std::error::Error for EventError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Version(_) => None,
            Self::Json(error) => Some(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{
        Shard,
        covered::{Alike, Loops, Noticed, Shared, Stop, Stratum},
    };

    fn covered() -> Covered {
        Covered {
            settings: [("mode".to_owned(), "ses".to_owned())].into(),
            shard: Shard::new(2, 4).unwrap(),
            stop: Stop::Delays,
            shared: Some(Shared { bound: 1, states: 2, transitions: 3, executions: 4, truncated: 0, frontier: 5 }),
            loops: Some(Loops { states: 1, transitions: 2, unconfirmed: 0 }),
            strata: vec![Stratum { delays: 1, samples: 9, exact: 8 }],
            noticed: Noticed {
                links: vec![("link from a".to_owned(), true)],
                copies: Some(Alike { count: 3, apart: None }),
                ..Noticed::default()
            },
            ..Covered::default()
        }
    }

    fn one_of_each() -> Vec<Event> {
        vec![
            Event::Started(Started { version: VERSION, test: "a::b".into(), file: "a.rs".into(), line: 3 }),
            Event::Progress(Progress {
                executions: 1,
                steps: u64::MAX,
                states: 3,
                frontier: 4,
                delays: 5,
                elapsed_ms: 6,
            }),
            Event::Finding(Finding {
                title: "two leaders".into(),
                report: "1 a sends\n2 \"b\" receives\n".into(),
                trace_path: None,
                replay: "cargo delay replay x".into(),
            }),
            Event::Pin(Pin { name: "n".into(), verdict: PinVerdict::Pending, path: "p".into() }),
            Event::Replayed(Replayed {
                outcome: ReplayOutcome::VerdictDiffers,
                recorded: "fail".into(),
                seen: "pass".into(),
                report: String::new(),
            }),
            Event::Warning { text: "no choice was met".into() },
            Event::Note { text: "resumes the saved search c".into() },
            Event::Reach(Reach {
                counted: "the only execution".into(),
                lines: vec![crate::protocol::ReachedLine {
                    file: "a.rs".into(),
                    line: 5,
                    executions: 1,
                    succeeded: [("receives".into(), 1)].into(),
                    failed: [("closed".into(), 1)].into(),
                }],
            }),
            Event::Terms(Terms::new(Duration::from_secs(10), 1 << 30)),
            Event::Finished(Finished {
                verdict: Verdict::Error { kind: ErrorKind::NotFound, message: "no bug".into() },
                coverage: "every execution".into(),
                executions: 1,
                steps: 2,
                states: 3,
                elapsed_ms: 4,
                summary: None,
                covered: Some(Box::new(covered())),
            }),
        ]
    }

    #[test]
    fn every_event_is_one_line_and_reads_back_as_it_was() {
        for (seq, event) in (0..).zip(one_of_each()) {
            let envelope = Envelope { seq, event };
            let line = envelope.to_line();
            assert_eq!(line.matches('\n').count(), 1, "{line}");
            assert_eq!(Envelope::from_line(&line).unwrap(), envelope);
        }
    }

    #[test]
    fn the_wire_form_is_the_documented_one() {
        let lines: String = (0..).zip(one_of_each()).map(|(seq, event)| Envelope { seq, event }.to_line()).collect();
        let document = include_str!("../../../docs/design/protocol.md");
        for line in lines.lines() {
            assert!(document.contains(line), "docs/design/protocol.md lacks the line\n{line}");
        }
    }

    #[test]
    fn another_version_is_named() {
        let error = Envelope::from_line(r#"{"seq":0,"type":"started","version":9,"who":"x"}"#).unwrap_err();
        assert!(error.to_string().starts_with("the test speaks protocol version 9, this cargo-delay 8"), "{error}");
        assert!(matches!(Envelope::from_line("{\"seq\":0,\"ty"), Err(EventError::Json(_))));
    }

    #[test]
    fn without_limits_there_is_no_backstop() {
        let terms = Terms::new(Duration::MAX, u64::MAX);
        assert_eq!((terms.deadline_ms, terms.memory_bytes), (None, u64::MAX));
    }
}
