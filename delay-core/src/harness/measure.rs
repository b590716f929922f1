//! Counts all the work of a check, to compare settings.

use super::{Checker, Erased, Outcome, Report, Runner, Work, by_name, check_by, own_or_by_name, registry::Registry};
use crate::{
    explorer::Explorer,
    live::{Body, Effort, Make, context::TaskFuture},
    search::budget::{Budget, Limits},
};
use std::{
    any::type_name,
    sync::{Mutex, PoisonError, atomic::AtomicBool},
    time::Duration,
};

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

impl<R: Registry> Checker<R> {
    /// Like [`Checker::check`], but counts all the work and does not minimise a failure.
    pub fn measure<F, Fut>(&self, body: F) -> Measured
    where
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        measure(self, &by_name::<R>, self.config.explorer, &Erased(&body))
    }

    /// Like [`Checker::measure`], with an explorer of your own.
    pub fn measure_with<E, F, Fut>(&self, make: impl Fn(u64) -> E + Sync, body: F) -> Measured
    where
        E: Explorer,
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        measure(self, &own_or_by_name::<R, E>(make), type_name::<E>(), &Erased(&body))
    }
}

fn measure<'b, R: Registry>(checker: &Checker<R>, runner: &Runner<'_>, explorer: &str, body: &'b Body<'b>) -> Measured {
    let (counted, interrupted) = (Counted { body, effort: Mutex::default() }, AtomicBool::new(false));
    let clock = Budget::start(Limits::default(), &interrupted, &|_, _| {});
    let report = check_by(checker, runner, explorer, &counted, Work::Find);
    let Effort { executions, steps, states } = counted.effort.into_inner().unwrap_or_else(PoisonError::into_inner);
    Measured { report, executions, steps, states, time: clock.elapsed() }
}

struct Counted<'b> {
    body: &'b Body<'b>,
    effort: Mutex<Effort>,
}

impl<'a, 'b: 'a> Make<'a> for Counted<'b> {
    fn make(&self) -> TaskFuture<'a> {
        self.body.make()
    }

    fn count(&self, Effort { executions, steps, states }: Effort) {
        let mut sum = self.effort.lock().unwrap_or_else(PoisonError::into_inner);
        sum.executions += executions;
        sum.steps += steps;
        sum.states += states;
    }
}
