//! What came of one schedule.

use super::Job;
use crate::outcome::KILLED;
use delay_formats::numbers;
use delay_sim::wire::{Addresses, Candidate, Event, Fact, Limits, MILLISECOND, Taken, Totals};
use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    slice::SliceIndex,
};

const MINUTE: u64 = 60_000_000_000;

/// A ticker may be a worker that the body waits for, and that ends in time. No test is meant to wait this long for one.
const STUCK_AFTER: u64 = 10 * MINUTE;

const SIGKILL: i32 = 9;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Failure {
    /// libtest says so.
    Test,
    Signal(i32),
    UnjoinedPanic,
    Deadlock,
    /// It was cut after far more steps than a passing execution takes, and has no timer or has waited far longer too.
    /// Or nothing wakes its body.
    Endless,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Outcome {
    #[default]
    Passed,
    Failed(Failure),
    /// Why there is no verdict.
    Unknown(String),
}

#[derive(Default)]
pub(super) struct Execution {
    pub(super) outcome: Outcome,
    pub(super) facts: BTreeMap<Fact, String>,
    pub(super) totals: Totals,
    pub(super) candidates: Vec<Candidate>,
    pub(super) swept: Vec<u64>,
    pub(super) taken: Vec<Taken>,
    /// These two only if it was narrated.
    pub(super) events: Vec<Event>,
    pub(super) output: Vec<u8>,
}

impl Execution {
    pub(super) fn has(&self, fact: Fact) -> bool {
        self.facts.contains_key(&fact)
    }

    /// Whether the test has only not waited for a late task. A guard that expires long after the test would have
    /// ended shows a hang.
    fn gives_up(&self, usual: Option<Totals>) -> bool {
        let time = self.facts.get(&Fact::GivesUp).and_then(|text| text.parse::<u64>().ok());
        let is_in_time = |time| time <= 2 * usual.map_or(0, |it| it.nanoseconds) + 10 * MILLISECOND;
        self.has(Fact::IsImpatient) || time.is_some_and(is_in_time)
    }

    /// The callers of its first panics.
    pub(super) fn panics(&self) -> Vec<u32> {
        self.facts.get(&Fact::Panic).and_then(|text| text.parse::<Addresses>().ok()).unwrap_or_default().0
    }

    /// The caller of the panic that nobody has joined, if that is its failure.
    pub(super) fn unjoined_panic(&self) -> Option<u32> {
        self.facts.get(&Fact::UnjoinedPanic)?.parse().ok().filter(|_| self.failure() == Some(Failure::UnjoinedPanic))
    }

    /// `usual` are the panics that say nothing.
    pub(super) fn ends_like(&self, other: &Self, usual: &[u32]) -> bool {
        let [mine, theirs] = [self, other].map(|it| it.panics().into_iter().find(|panic| !usual.contains(panic)));
        self.outcome == other.outcome && mine == theirs
    }

    pub(super) fn passes(&self) -> bool {
        self.outcome == Outcome::Passed
    }

    pub(super) fn failure(&self) -> Option<Failure> {
        if let Outcome::Failed(failure) = self.outcome { Some(failure) } else { None }
    }

    /// Passes on that part of what the test has printed, without libtest's summary.
    pub(super) fn print(&self, job: &Job, part: impl SliceIndex<[u8], Output = [u8]>) -> io::Result<()> {
        let text = String::from_utf8_lossy(self.output.get(part).unwrap_or_default());
        let failed = format!("{} --- FAILED\n", job.path);
        let own =
            text.rsplit_once(&failed).or_else(|| text.rsplit_once(".\ntest result: ")).map_or(&*text, |(own, _)| own);
        let own = own.trim_start_matches('\n').strip_prefix("running 1 test\n").unwrap_or(own);
        own.lines()
            .filter(|line| !line.starts_with("note: run with `RUST_BACKTRACE"))
            .try_for_each(|line| writeln!(io::stdout(), "{line}"))
    }

    pub(super) fn judge(&self, status: i32, limits: Limits, usual: Option<Totals>) -> Outcome {
        let Totals { steps, nanoseconds, digest: _ } = self.totals;
        let is_far_beyond = |usual: Totals| {
            steps / 10 > usual.steps && nanoseconds.saturating_sub(MINUTE) / 10 > usual.nanoseconds
                || steps / 100 > usual.steps && !self.has(Fact::HasTimer)
        };
        if let Some(why) = self.facts.get(&Fact::Unsupported) {
            return Outcome::Unknown(why.clone());
        }
        if self.has(Fact::TimedOut) {
            return Outcome::Unknown(format!("a schedule takes over {} s (see --budget)", limits.milliseconds / 1000));
        }
        if self.has(Fact::OutOfMemory) {
            return Outcome::Unknown(too_large(limits.memory));
        }
        let is_stuck = self.has(Fact::IsStuck)
            && nanoseconds > STUCK_AFTER.max(usual.map_or(0, |it| it.nanoseconds.saturating_mul(10)));
        let too_long = || Outcome::Unknown("it takes more steps than --max-steps allows".to_owned());
        Outcome::Failed(match status & 0x7f {
            SIGKILL => return Outcome::Unknown(KILLED.to_owned()),
            // The leaps may be the cause, so such a failure says nothing.
            _ if self.has(Fact::HasLeapt) && (status != 0 || self.has(Fact::Deadlock)) => return too_long(),
            _ if self.gives_up(usual) => return Outcome::Passed,
            signal @ 1.. => Failure::Signal(signal),
            _ if status != 0 => Failure::Test,
            _ if self.has(Fact::UnjoinedPanic) => Failure::UnjoinedPanic,
            _ if self.has(Fact::Deadlock) => Failure::Deadlock,
            _ if !self.has(Fact::Cut) => return Outcome::Passed,
            _ if usual.is_some_and(is_far_beyond) => Failure::Endless,
            _ if is_stuck => Failure::Endless,
            _ => return too_long(),
        })
    }
}

/// What is said of an execution that has passed this `limit`.
pub(super) fn too_large(limit: u64) -> String {
    // A share of the run's memory is seldom a round number.
    let limit = if limit < 1 << 20 { limit } else { limit >> 20 << 20 };
    format!("it takes more than {} of memory (see --max-memory)", numbers::bytes(limit))
}
