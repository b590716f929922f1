//! Checks on a test itself: what it reaches, whether its messages get through, whether it is deterministic.
//!
//! These checks record executions of their own, outside the search. The search skips states that it has seen and replays steps
//! without running user code, so it cannot count executions.

mod reach;
pub(super) mod repeat;
mod sampler;

use super::{
    config::Expect,
    quiet,
    report::Report,
    session::{Failure, Session, Unconfirmed},
};
use delay_explorers::any::AnyExplorer;
use delay_formats::{
    protocol::Reach,
    settings::Limits,
    verdict::{Stop, problem},
};
use sampler::Sampler;

const HASH_ORDER: &str = "the cause is the order of a std HashMap or HashSet: use `delay::collections`, or `cargo delay test`, which seeds them";

/// A search, and what the checks around it have shown.
#[derive(Debug)]
pub(super) struct Inspected {
    pub(super) report: Report,
    /// The failure beyond `max_delays`, if the report has no failure.
    pub(super) risk: Option<Failure>,
    /// Names the failures that are neither the report's nor the risk.
    pub(super) notes: Vec<String>,
    /// The first failure that was neither confirmed nor ruled out. One with a trace is preferred.
    pub(super) unconfirmed: Option<Unconfirmed>,
    pub(super) reach: Option<Reach>,
    /// Describes a task that never got a message through.
    pub(super) only_failures: Option<String>,
    /// Where two runs of one schedule differ, if the search has stopped for that.
    pub(super) difference: Option<String>,
    /// The default schedule passed before the search and fails after it.
    pub(super) keeps_state: bool,
}

impl Session<'_, '_> {
    /// Explores and checks the test. If it `counts`, it also finds out what the test reaches.
    pub(super) fn inspect(&mut self, explorer: &AnyExplorer, counts: bool) -> Inspected {
        let initial = self.program;
        let passed_at_first = self.passes_by_default(&initial, explorer) == Some(true);
        let report = self.explore(explorer);
        let notes = self.notes_on_other_failures();
        let unconfirmed = self.unconfirmed.iter().min_by_key(|it| it.trace.is_none()).cloned();
        let risk = self.risks.smallest.take();
        let keeps_state =
            passed_at_first && report.is_failure() && self.passes_by_default(&initial, explorer) == Some(false);

        let _silence = self.prints.silence();
        let time = self.budget.limits().time.map(|time| time.saturating_add(self.budget.elapsed()));
        let budget = self.budget.with_limits(Limits { time, ..Limits::default() });
        let sampler = || Sampler::new(&self.program, explorer, &self.settings, budget.meter());
        let looks_passed = self.expect == Expect::Pass && report.coverage.doubt(&report.stop).is_none();
        let is_nondeterministic = matches!(report.stop, Stop::Nondeterministic(_));
        let counts = counts && !keeps_state && problem(&report.stop).is_none();
        let mut seeded = self.program;
        seeded.options.seeds_hashers = true;
        let with_cause = |difference: String| {
            let is_hash_order =
                repeat::difference(Sampler::new(&seeded, explorer, &self.settings, budget.meter())).is_none();
            if is_hash_order { format!("{difference}\n  {HASH_ORDER}") } else { difference }
        };
        quiet::muted(|| Inspected {
            only_failures: looks_passed.then(sampler).and_then(reach::only_failures),
            difference: is_nondeterministic.then(sampler).and_then(repeat::difference).map(with_cause),
            reach: counts.then(sampler).map(reach::count_lines),
            keeps_state,
            report,
            risk,
            notes,
            unconfirmed,
        })
    }
}
