//! Traces: executions that are saved to files so that they can be replayed. Read [`Trace`] in this file first, then `text.rs` for
//! the file format (`docs/trace-format.md`) and `pin.rs` for where the files are kept.
//!
//! Invariants:
//! - A trace is stable against edits of the code around it: it holds no line number, address, time or thread. It has only the decisions,
//!   and the events with readable names for their tasks and objects.
//! - `parse(print(t)) == t` for every trace that keeps the invariants of its fields.

mod error;
mod events;
pub mod incident;
pub mod notes;
pub mod pin;
mod quote;
mod reader;
pub mod source;
pub mod temporary;
pub mod text;
mod value;

use crate::{
    event::Verb,
    settings::{
        Clocks, End, Granularity, Premises, Waiting,
        fault::{Faults, Time},
        splits::Applied,
    },
    verdict::{DeadEnd, Forever, Lasso},
};
pub use error::{TraceError, TraceErrorKind};
use serde::{Deserialize, Serialize};
use std::fmt;
pub use value::{end_word, granularity_word, waiting_word};

/// A saved execution of one test: what to decide, and what is to be seen.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trace {
    /// The test it is an execution of.
    pub test: TestName,
    /// The explorer the schedule deviates from.
    pub explorer: String,
    /// Seed of the explorer and of `delay::rng`.
    pub seed: u64,
    /// Where scheduling points stood.
    pub granularity: Granularity,
    /// What ended the execution.
    pub end: End,
    /// Whether processes might be left waiting.
    pub waiting: Waiting,
    /// The maximum number of steps of the execution.
    pub max_steps: u32,
    /// What could go wrong, and how often.
    pub faults: Faults,
    /// What the search took for granted of the program.
    pub premises: Premises,
    /// Where steps were split.
    pub splits: Applied,
    /// Which timers could fire when. Real time is saved as [`Time::Any`], because the splits hold all that it adds.
    pub time: Time,
    /// How far the clocks of two nodes could differ, in nanoseconds.
    pub skew: u64,
    /// How fast clocks could run, and how far.
    pub clocks: Clocks,
    /// What came of it when it was saved.
    pub verdict: Verdict,
    /// The lines of the violation's text; none if there was no violation.
    pub violation: Vec<String>,
    /// Delays spent. Invariant: the sum over `schedule`.
    pub delays: u64,
    /// Steps made.
    pub steps: u64,
    /// Where its loop is, if it goes around one twice.
    pub lasso: Option<Lasso>,
    /// The goal that is out of reach at its end, if that is its failure.
    pub dead_end: Option<DeadEnd>,
    /// Where it deviates from the explorer's order. Invariant: ascending by step, no step twice, no deviation of 0 delays.
    pub schedule: Vec<Deviation>,
    /// What happened, for people and to notice a divergence.
    pub events: Vec<Line>,
}

impl Trace {
    /// The number of delays that a report shows. In the trace of an unchanged test each deviation counts once, because its
    /// `delays` field encodes what the deviation does.
    pub fn delays_told(&self) -> u64 {
        if self.is_unchanged() { self.schedule.len() as u64 } else { self.delays }
    }

    /// Whether it is the trace of an unchanged test, which runs in the simulator.
    pub fn is_unchanged(&self) -> bool {
        self.explorer.starts_with("tokio ")
    }

    /// What its execution has to be watched for.
    pub fn forever(&self) -> Option<Forever> {
        self.lasso.map(Forever::Loop).or(self.dead_end.map(Forever::DeadEnd))
    }

    /// The names and values of its symbolic inputs.
    pub fn inputs(&self) -> impl Iterator<Item = (&str, &str)> {
        // The result borrows from the text, and so cannot come from `Line::action`.
        let start = Verb::HasInput.saved_form().split('{').next().unwrap_or_default();
        self.events.iter().filter_map(move |line| line.text.strip_prefix(start)?.split_once(" = "))
    }
}

/// What people and tools call a test.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct TestName {
    /// The package that holds it.
    pub package: String,
    /// The crate that holds it: the package's library, or one of its test binaries.
    pub krate: String,
    /// Modules and function, joined by `::`.
    pub path: String,
}

impl TestName {
    /// The name after its package was renamed, which also renames the package's library.
    #[must_use]
    pub fn in_package(&self, package: &str) -> Self {
        let is_library = self.krate == self.package.replace('-', "_");
        let krate = if is_library { package.replace('-', "_") } else { self.krate.clone() };
        Self { package: package.to_owned(), krate, path: self.path.clone() }
    }
}

impl fmt::Display for TestName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { package: _, krate, path } = self;
        write!(f, "{krate}::{path}")
    }
}

/// What came of an execution.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The execution fails with [`Trace::violation`].
    Fail,
    /// The execution ends without a violation.
    Pass,
    /// The program no longer follows the schedule.
    Diverged {
        /// The first step that differed, from 1.
        step: u64,
        /// What the saved execution did there.
        expected: String,
        /// What the program did instead.
        saw: String,
    },
}

/// One choice at which delays were spent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Deviation {
    /// Which choice of the execution, from 0.
    pub step: u32,
    /// How many delays were spent there, at least 1.
    pub delays: u32,
    /// The process that moved then.
    pub process: String,
    /// Which of its own steps that was.
    pub nth: u32,
}

/// One thing that happened, as it is saved.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    /// Number of the step it happened in; 0 is the set-up.
    pub step: u64,
    /// The process.
    pub process: String,
    /// What the process did, in the saved form of its verb. [`Line::action`] reads this text.
    pub text: String,
}

/// Traces for the unit tests of this room.
#[cfg(test)]
pub(crate) mod samples {
    use super::*;
    use crate::settings::{Fates, fault::Kind, splits::Class};
    use proptest::{prelude::*, test_runner::RngSeed};

    /// Always the same cases, and no regression files in the source tree.
    pub(crate) fn config(cases: u32) -> ProptestConfig {
        let failure_persistence = None;
        ProptestConfig { cases, failure_persistence, rng_seed: RngSeed::Fixed(0xDE1A), ..ProptestConfig::default() }
    }

    pub(crate) fn lost_vote() -> Trace {
        let deviation = |step, delays, process: &str, nth| Deviation { step, delays, process: process.to_owned(), nth };
        let line = |step, process: &str, text: &str| Line { step, process: process.to_owned(), text: text.to_owned() };
        Trace {
            test: TestName {
                package: "delay-examples".to_owned(),
                krate: "protocols".to_owned(),
                path: "two_phase::counts_votes".to_owned(),
            },
            explorer: "rtc".to_owned(),
            seed: 0,
            granularity: Granularity::Send,
            end: End::Quiescent,
            waiting: Waiting::Allow,
            max_steps: 100_000,
            faults: Faults::NONE,
            premises: Premises::default(),
            splits: Vec::new(),
            time: Time::Any,
            skew: 0,
            clocks: Clocks::default(),
            verdict: Verdict::Fail,
            violation: vec!["panic in coordinator: votes differ".to_owned(), "  left: 1".to_owned()],
            delays: 3,
            steps: 14,
            lasso: None,
            dead_end: None,
            schedule: vec![deviation(3, 1, "p1", 2), deviation(12, 2, "coordinator", 4)],
            events: vec![
                line(0, "main", "spawns coordinator"),
                line(1, "coordinator", "sends Prepare to p1"),
                line(14, "coordinator", "panics: votes differ"),
            ],
        }
    }

    fn any_text() -> impl Strategy<Value = String> {
        prop_oneof![
            "[a-z]{1,8}",
            r#"[ab .:,"\\|\-#=>é\n\r\t\u{0}\u{85}\u{200b}\u{202e}\u{2028}\u{feff}]{0,8}"#,
            Just("a, saw b".to_owned()),
            Just("---".to_owned()),
            Just("end of trace".to_owned()),
            any::<String>(),
        ]
    }

    fn any_verdict() -> impl Strategy<Value = Verdict> {
        prop_oneof![
            Just(Verdict::Fail),
            Just(Verdict::Pass),
            (any::<u64>(), any_text(), any_text()).prop_map(|(step, expected, saw)| Verdict::Diverged {
                step,
                expected,
                saw
            }),
        ]
    }

    fn any_schedule() -> impl Strategy<Value = Vec<Deviation>> {
        let rest = (1..=u32::MAX, any_text(), any::<u32>());
        prop::collection::btree_map(any::<u32>(), rest, 0..5).prop_map(|all| {
            all.into_iter().map(|(step, (delays, process, nth))| Deviation { step, delays, process, nth }).collect()
        })
    }

    fn any_line() -> impl Strategy<Value = Line> {
        let step = prop_oneof![0..1_000_u64, any::<u64>()];
        (step, any_text(), any_text()).prop_map(|(step, process, text)| Line { step, process, text })
    }

    fn any_test() -> impl Strategy<Value = TestName> {
        (any_text(), any_text(), any_text()).prop_map(|(package, krate, path)| TestName { package, krate, path })
    }

    /// Any trace that keeps the invariants of its fields.
    pub(crate) fn any_trace() -> impl Strategy<Value = Trace> {
        let granularity = prop::sample::select(vec![Granularity::Send, Granularity::Op, Granularity::Macro]);
        let end = prop::sample::select(vec![End::Quiescent, End::Body]);
        let waiting = prop::sample::select(vec![Waiting::Allow, Waiting::Deny]);
        let options = (any_text(), any::<u64>(), granularity, end, waiting, any::<u32>());
        let budgets = prop::collection::vec(prop_oneof![Just(0), any::<u32>()], Kind::ALL.len());
        let time = prop::sample::select(vec![Time::Any, Time::Ordered]);
        let fates = prop::sample::select(vec![Fates::AtReceive, Fates::AtSend]);
        let environment = (budgets, (fates, any::<bool>()), time, any::<u64>());
        let lasso = prop::option::of((any::<u32>(), 1..=u32::MAX));
        let lasso = lasso.prop_map(|lasso| lasso.map(|(start, length)| Lasso { start, length }));
        let outcome = (any_verdict(), prop::collection::vec(any_text(), 0..4), any::<u64>(), lasso);
        let told = (any_schedule(), prop::collection::vec(any_line(), 0..5));
        (any_test(), options, environment, outcome, told).prop_map(|(test, options, environment, outcome, told)| {
            let (budgets, (fates, reads_clock), time, skew) = environment;
            let faults =
                Kind::ALL.into_iter().zip(budgets).fold(Faults::NONE, |all, (kind, most)| all.with(kind, most));
            let (explorer, seed, granularity, end, waiting, max_steps) = options;
            let (verdict, violation, steps, lasso) = outcome;
            let (schedule, events) = told;
            let delays = schedule.iter().map(|deviation| u64::from(deviation.delays)).sum();
            Trace {
                test,
                explorer,
                seed,
                granularity,
                end,
                waiting,
                max_steps,
                faults,
                premises: Premises { fates, reads_clock },
                splits: vec![(Class::Send, 1..=1), (Class::Send, 3..=9), (Class::Poll, 2..=2)][..seed as usize % 4]
                    .to_vec(),
                clocks: Clocks { drift: max_steps % 3, horizon: (steps % 2 == 0).then_some(skew) },
                time,
                skew,
                verdict,
                violation,
                delays,
                steps,
                lasso,
                dead_end: None,
                schedule,
                events,
            }
        })
    }
}
