//! The searches: which executions are visited, in what order, and when to stop.
//!
//! A search sees the World and what moves it, never futures,
//! traces or terminals. What it covered leaves as [`Coverage`]; what it found as a [`Finding`].
//!
//! | module | purpose |
//! |---|---|
//! | [`execution`] | runs one schedule |
//! | [`exhaustive`], [`sampling`] | the algorithms that `mode` names |
//! | [`liveness`] | fair loops, dead ends and hangs |
//! | [`strategies`] | the default search, in which several of these take turns |
//! | [`budget`], [`room`], [`saved`] | limits of time and memory, and searches that go on in another process |

#![expect(clippy::large_types_passed_by_value, reason = "a `Program` is copied once for each worker")]

pub mod budget;
pub mod execution;
pub mod exhaustive;
pub mod liveness;
pub mod room;
pub mod sampling;
pub mod saved;
pub mod strategies;

use crate::any::AnyExplorer;
use budget::Budget;
use delay_core::live::{Body, Live, Options};
use delay_formats::{
    coverage::Coverage,
    settings::{Algorithm, Mode, Reduction, Settings, splits::Splits},
    verdict::{Conclusion, Deviation, Finding, Stop},
};
pub use execution::run::{Ran, run};
use exhaustive::{dpor, hybrid, turns};
use sampling::{baselines, random, ss};
use saved::Keep;

/// What came out of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// What was covered.
    pub coverage: Coverage,
    /// Why it stopped.
    pub stop: Conclusion,
}

impl Outcome {
    /// The splits with which a search that found nothing has to start again: it lacked them, and has no use for its remaining time.
    pub fn missing_splits(&self, program: &Program<'_>, budget: &Budget<'_>) -> Option<Splits> {
        let lacks = self.coverage.totals.lacks;
        let is_over = match &self.stop {
            Conclusion::Refuted(premises) => return (*premises == program.options.premises).then_some(lacks),
            Conclusion::Finished(Stop::Memory) => !budget.room().stays_full(),
            stop => stop.is_end() || *stop == Stop::States,
        };
        let mut all = program.options.splits;
        all.extend(&lacks);
        (is_over && all != program.options.splits).then_some(lacks)
    }
}

/// The program and how to run it, from which each worker makes its own [`Live`].
#[derive(Clone, Copy)]
pub struct Program<'b> {
    /// Makes a fresh test body.
    pub body: &'b Body<'b>,
    /// How it is run.
    pub options: Options,
}

impl std::fmt::Debug for Program<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Program").field("options", &self.options).finish_non_exhaustive()
    }
}

impl<'b> Program<'b> {
    /// A fresh live execution of the program.
    pub fn live(&self) -> Live<'b> {
        Live::new(self.body, self.options)
    }
}

/// What a search is given.
#[derive(Clone, Copy, Debug)]
pub struct Context<'s, 'b> {
    /// What is searched.
    pub program: Program<'b>,
    /// What orders its choices.
    pub explorer: &'s AnyExplorer,
    /// How it is searched.
    pub settings: &'s Settings,
    /// When to stop.
    pub budget: Budget<'s>,
}

/// Runs the search the settings ask for, or goes on with it.
pub fn search(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    keep: &Keep<'_>,
) -> Outcome {
    let context = &Context { program, explorer, settings, budget: *budget };
    match settings.mode {
        Mode::Ses if settings.variant == Some(Algorithm::Pb) => baselines::pb::search(context),
        Mode::Ses if settings.reduction == Reduction::Dpor => dpor::search(context),
        Mode::Ses => turns::search(context, keep).0,
        Mode::Ss => ss::search(context, keep),
        Mode::SesSs => hybrid::search(context, keep),
        Mode::Random => random::search(context, keep),
    }
}

/// The violation an execution ended in.
pub fn finding(live: &Live<'_>, deviations: Vec<Deviation>) -> Finding {
    let Some(violation) = live.violation().cloned() else { crate::bug!("violated without a violation") };
    Finding { deviations, violation, faults: live.world().state.environment.faults(), steps: live.path().len() as u64 }
}

/// The search ends so that it can begin anew with the splits that it lacks.
pub(crate) fn lack_of_splits(live: &Live<'_>) -> Conclusion {
    Conclusion::Refuted(live.options().premises)
}
