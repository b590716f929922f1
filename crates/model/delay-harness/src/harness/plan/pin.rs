//! Tries a pin on the present program: an exact replay, and unless that fails, a search around the pin's incident.
//!
//! Invariant: a failure of that search is confirmed like any other finding, so that tokio can show it.

use super::Run;
use crate::{
    harness::{
        config::Expect,
        quiet,
        session::{Failure, Session, Work},
    },
    replay::{self, Replayed, incident::Search, minimise::ExactSearch},
};
use delay_core::live::Options;
use delay_explorers::{any::AnyExplorer, search::Outcome};
use delay_formats::{
    coverage::Coverage,
    settings::{
        fault::Time,
        splits::{Class, Splits},
    },
    trace::{Line, Trace, Verdict},
    verdict::{Finding, Violation},
};

/// How many unconfirmed failures one pin may cause before we give up.
const UNCONFIRMED_MAX: u32 = 8;

/// The exact replay of a short pin may go on for so many steps.
const REPLAYED_STEPS_MIN: u64 = 256;

/// What a pin has shown.
#[derive(Debug)]
pub struct Tried {
    /// What has become of the pinned failure.
    pub status: PinStatus,
    /// The exact replay.
    pub exact: Replayed,
    /// Another failure near the incident, which the test's own settings allow.
    pub other: Option<Failure>,
    /// The executions around the incident.
    pub tries: u32,
}

/// What has become of a pinned failure.
#[derive(Debug)]
pub enum PinStatus {
    /// The exact replay fails, or the pinned failure has happened near the incident.
    Fails(Box<Failure>),
    /// The incident has happened without the pinned failure.
    Staged,
    /// This event of the incident no longer happens. A fix may be the cause.
    Dormant(Line),
    /// This event no longer happens, and neither does most of the rest of the pin.
    Stale(Line),
    /// The search was interrupted, a monitor could not decide, or a task is out of control. The text says why.
    Undecided(String),
}

impl Session<'_, '_> {
    /// The session has the options of the pin, and `own` has those of the test.
    pub(in crate::harness) fn try_pin(&mut self, explorer: &AnyExplorer, trace: &Trace, own: &Options) -> Tried {
        let _silence = self.prints.silence();
        if trace.verdict == Verdict::Fail && trace.forever().is_none() {
            // Past its end a trace has no splits, without which each new task can restart the execution. The search runs further.
            self.program.options.max_choices = trace.steps.saturating_mul(4).max(REPLAYED_STEPS_MIN);
        }
        let exact = self.replay_exactly(explorer, trace);
        let status = match Failure::of(&exact).filter(|_| exact.trace.verdict == Verdict::Fail) {
            Some(failure) => PinStatus::Fails(Box::new(self.explained(explorer, failure))),
            None => PinStatus::Staged,
        };
        let mut tried = Tried { status, exact, other: None, tries: 0 };
        if let Some(undecided @ Violation::Undecided { .. }) = &tried.exact.violation {
            tried.status = PinStatus::Undecided(undecided.to_string());
        } else if matches!(tried.status, PinStatus::Staged) {
            (self.program.options, self.work) = (options_around(trace, &self.program.options, own), Work::Explore);
            self.search_around(explorer, trace, own, &mut tried);
        }
        tried
    }

    fn search_around(&mut self, explorer: &AnyExplorer, trace: &Trace, own: &Options, tried: &mut Tried) {
        let (mut search, mut meter, mut unconfirmed) = (Search::new(trace), self.budget.unlimited().meter(), 0);
        let terms = |it: &Options| (it.faults, it.time, it.skew, it.clocks, it.end, it.waiting, it.granularity);
        let wants_others = self.expect == Expect::Pass && terms(own) == terms(&self.program.options);
        let (mut pinned, mut other) = (None, None);
        while pinned.is_none()
            && unconfirmed < UNCONFIRMED_MAX
            && let Some(finding) = quiet::muted(|| search.find(&self.program, explorer, &mut meter))
        {
            let slot = match &finding.violation {
                Violation::Premises(premises) => {
                    self.program.options.premises = *premises;
                    continue;
                }
                // Such an execution has neither passed nor failed.
                Violation::Undecided { .. } | Violation::Unmodelled { .. } => continue,
                // The program is out of control, and each further execution could take seconds.
                open @ (Violation::Stuck { .. }
                | Violation::Uncontrolled { .. }
                | Violation::Spinning { .. }
                | Violation::Refused { .. }) => {
                    tried.status = PinStatus::Undecided(open.to_string());
                    return;
                }
                violation if search.is_pinned(violation) => &mut pinned,
                _ if wants_others && other.is_none() => &mut other,
                _ => continue,
            };
            *slot = self.confirmed(explorer, finding);
            unconfirmed += u32::from(slot.is_none());
        }
        (tried.tries, tried.other) = (search.tries, other.filter(|_| pinned.is_none()));
        tried.status = match (pinned, search.missing().filter(|_| !replay::has_same_events(trace, &tried.exact.trace)))
        {
            (Some(failure), _) => PinStatus::Fails(Box::new(failure)),
            _ if meter.is_spent() => PinStatus::Undecided("the test was interrupted".to_owned()),
            (None, None) => PinStatus::Staged,
            (None, Some(event)) if search.is_another_program() => PinStatus::Stale(event.clone()),
            (None, Some(event)) => PinStatus::Dormant(event.clone()),
        };
    }

    /// The failure of a finding, if tokio can show it. Otherwise the session gets the splits that rule the finding out.
    fn confirmed(&mut self, explorer: &AnyExplorer, finding: Finding) -> Option<Failure> {
        let mut session = Session { budget: self.budget.unlimited(), ..self.clone() };
        let mut run = Run::new(&mut session, explorer);
        run.first = run.session.warm_up(explorer, &run.session.budget).unwrap_or_default();
        let Some(settled) = run.settle(Outcome { coverage: Coverage::new(&self.settings), stop: finding.into() })
        else {
            self.program.options = Options { patience: u64::MAX, ..run.base };
            return None;
        };
        let (finding, mut failure) = (settled.stop.finding()?, run.failure?);
        session.budget = self.budget.renewed();
        if self.expect == Expect::Pass {
            (_, failure) = session.minimise(explorer, finding, failure, ExactSearch::Run);
        }
        Some(session.explained(explorer, failure))
    }

    /// Nobody reads the report of a failure that is expected.
    fn explained(&self, explorer: &AnyExplorer, mut failure: Failure) -> Failure {
        if self.expect == Expect::Pass {
            self.narrate(explorer, &failure.trace, &mut failure.story);
        }
        failure
    }
}

/// Turns the options of an exact replay into those of a search.
fn options_around(trace: &Trace, replayed: &Options, own: &Options) -> Options {
    // A trace counts the occasions of its splits, and an edit shifts those. A stall also leaves timers overdue.
    let classes = trace.splits.iter().map(|(class, _)| *class).chain(trace.premises.reads_clock.then_some(Class::Due));
    Options {
        splits: classes.fold(own.splits, Splits::everywhere),
        // A trace does not tell real time from `any`, which allows orders that tokio does not have.
        time: if replayed.time == Time::Any && own.time != Time::Any { Time::Real } else { replayed.time },
        premises_are_given: false,
        max_choices: own.max_choices,
        seeds_hashers: true,
        ..*replayed
    }
}
