//! What a test tells cargo-delay while it runs: numbered events, one JSON value a line.
//!
//! Invariants: the first event is `started` and the last `finished`; numbers start at 0 and have no gap; an event is one
//! line, written at once and flushed, so that a killed process loses at most its last line; every number in a sentence for
//! people was put there by the test, this side only prints.

use super::{Covered, Pin, Reach, Summary};
use crate::report::Report;
use serde::{Deserialize, Serialize};
use std::time::Duration;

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
    /// A pinned trace was replayed or recorded. A later event with the same path replaces this one.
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
    Postponed {
        /// The crates in which the test spends its time, and that should be optimised first.
        hot_crates: Vec<String>,
        /// The test wants a fast build of its binary for its random incidents.
        needs_fast_build: bool,
        /// Set if the test has finished its first pass, and only wants to search further.
        further: Option<Further>,
    },
    /// A random incident has failed, and is now being minimised.
    Failing(Failing),
    /// What a finding of an unchanged test has in common with those of other tests that have the same cause.
    Cause {
        /// The title of the finding.
        title: String,
        /// Equal for findings with the same cause.
        key: String,
        /// Other findings matter more, so the report of this one waits for the end of the run.
        #[serde(default)]
        is_minor: bool,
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
    /// What an unchanged test shares with the other tests of its binary.
    Footprint(Footprint),
    /// What has become of the tests beside which an unchanged test was to run.
    Partners(Partners),
    /// The test ended; always the last.
    Finished(Finished),
}

/// What the runner needs to know to divide further work among the unchanged tests of a suite.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Further {
    /// A hash of each place at which the test races, with the weight of that place.
    pub places: Vec<(u64, u32)>,
    /// The work of the first pass.
    pub work: u64,
    /// The number of its schedules.
    pub schedules: u64,
}

/// What the runner needs to know to choose the unchanged tests that run together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Footprint {
    /// Each use of a shared thing, in the simulator's text.
    pub uses: Vec<String>,
    /// The work of the default schedule.
    pub work: u64,
    /// The test uses a server, a real child process, a disposable path or nodes.
    pub reaches_outside: bool,
    /// The test gives a thread a `tracing` subscriber of its own.
    pub scopes_subscriber: bool,
}

/// Counts the tests that change something which an unchanged test uses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partners {
    /// Those beside which the test has passed.
    pub tried: u64,
    /// Those that have not run beside the test, because one of the two reaches outside the simulation.
    pub excluded: u64,
    /// Those for which the run has had no time left, although they change something that is likely to matter.
    pub skipped: u64,
    /// Those beside which some schedule has had no verdict.
    pub undecided: u64,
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
    /// Whether any request was seen.
    #[serde(default)]
    pub has_requests: bool,
}

/// Which test began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Started {
    /// [`VERSION`](super::VERSION) of the writer.
    pub version: u32,
    /// libtest's name of the test.
    pub test: String,
    /// `file!()` of the test.
    pub file: String,
    /// The test's line in that file.
    pub line: u32,
}

/// When cargo-delay is to end a test that does not stop by itself, and what the test then comes to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// From this event on; none for no limit.
    pub deadline_ms: Option<u64>,
    /// The time that the search may take, for the progress bar; none if the search has no fixed limit.
    pub budget_ms: Option<u64>,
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
            budget_ms: None,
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
    /// The violation, the schedule and the commands that replay and pin the trace.
    pub report: Report,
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

/// The outcome of a replay request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replayed {
    /// How the replay compares with the trace.
    pub outcome: ReplayOutcome,
    /// The verdict the trace holds, one line.
    pub recorded: String,
    /// The verdict of the replay, one line; where it left the trace, if it did.
    pub seen: String,
    /// The events of the replay, and its failure if it has one.
    pub report: Report,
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
    /// A short form of `coverage`, unless that text is short already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<Summary>,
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
    pub fn from_line(line: &str) -> Result<Self, String> {
        super::read(line).map_err(|why| format!("an event of the test {why}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        coverage::Coverage,
        event::{self, Verb},
        protocol::{PinState, Shard, VERSION},
        report::Row,
        settings::Settings,
        verdict::Stop,
    };

    fn covered() -> Covered {
        let shard = Shard::new(2, 4).unwrap();
        let coverage =
            Coverage { cache_max: 4096, states: 2, ..Coverage::new(&Settings { shard, ..Settings::default() }) };
        Covered::new(coverage, &Stop::Delays, [("mode".to_owned(), "ses".to_owned())].into())
    }

    fn one_of_each() -> Vec<Event> {
        let send = event::Event {
            step: 1,
            process: "a".into(),
            action: Verb::Sends.with("Vote").on("b"),
            ..Default::default()
        };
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
                report: vec![Row::verbatim("two leaders"), Row::Step(Box::new(send))].into(),
                trace_path: None,
                replay: "cargo delay replay x".into(),
            }),
            Event::Pin(Pin { name: "n".into(), state: PinState::Stale { missing: "a ends".into() }, path: "p".into() }),
            Event::Replayed(Replayed {
                outcome: ReplayOutcome::VerdictDiffers,
                recorded: "fail".into(),
                seen: "pass".into(),
                report: Report::default(),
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
        let document = include_str!("../../../../docs/design/protocol.md");
        let missing: Vec<_> = lines.lines().filter(|line| !document.contains(line)).collect();
        assert!(missing.is_empty(), "docs/design/protocol.md lacks the lines\n{}", missing.join("\n"));
    }

    #[test]
    fn another_version_is_named() {
        let error = Envelope::from_line(r#"{"seq":0,"type":"started","version":1,"who":"x"}"#).unwrap_err();
        assert!(error.starts_with("an event of the test has protocol version 1 instead of 11"), "{error}");
        assert!(Envelope::from_line("{\"seq\":0,\"ty").unwrap_err().contains("is malformed"));
    }

    #[test]
    fn without_limits_there_is_no_backstop() {
        let terms = Terms::new(Duration::MAX, u64::MAX);
        assert_eq!((terms.deadline_ms, terms.memory_bytes), (None, u64::MAX));
    }
}
