//! Counts all the work of a check, to compare settings.

use super::{
    body::{Counted, Erased, Outcome},
    checker::{Checker, check},
    report::Report,
    session::Work,
    setup::OwnExplorer,
};
use delay_core::{
    explorer::Explorer,
    live::{Body, Effort},
};
use delay_explorers::search::budget::Budget;
use delay_formats::settings::Limits;
use std::{sync::atomic::AtomicBool, time::Duration};

/// A check and its cost, up to its first confirmed failure or its end.
///
/// A report's coverage describes the last search only. These counts include searches that started again, probes and re-executions.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Measured {
    /// The result. Its failure is not minimised.
    pub report: Report,
    /// How often the test body was started.
    pub executions: u64,
    /// Steps made, live or learned.
    pub steps: u64,
    /// States visited, summed over all searches except those with reduction `dpor`. Samples do not count.
    pub states: u64,
    /// Wall-clock time.
    pub time: Duration,
}

impl Checker {
    /// Like [`Checker::check`], but counts all the work and does not minimise a failure.
    pub fn measure<F, Fut>(&self, body: F) -> Measured
    where
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        measure(self, None, &Erased(&body))
    }

    /// Like [`Checker::measure`], with an explorer of your own.
    pub fn measure_with<E, F, Fut>(&self, make: impl Fn(u64) -> E + Sync, body: F) -> Measured
    where
        E: Explorer,
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        measure(self, Some(&make), &Erased(&body))
    }
}

fn measure<'b>(checker: &Checker, own: Option<&dyn OwnExplorer>, body: &'b Body<'b>) -> Measured {
    let (counted, interrupted) = (Counted::new(body), AtomicBool::new(false));
    let clock = Budget::start(Limits::default(), &interrupted, &|_, _| {});
    let report = check(checker, own, &counted, Work::Find);
    let Effort { executions, steps, states } = counted.effort();
    Measured { report, executions, steps, states, time: clock.elapsed() }
}
