//! What every search is given, and what it returns.

use crate::{any::AnyExplorer, search::budget::Budget};
use delay_core::{
    live::{Body, Live, Options},
    random::SplitMix64,
};
use delay_formats::{
    coverage::Coverage,
    hash::Fingerprint,
    settings::{Settings, splits::Splits},
    verdict::{Conclusion, Deviation, Finding, Stop},
};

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
            stop @ Conclusion::Finished(_) => stop.is_end() || *stop == Stop::States,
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

/// The violation an execution ended in.
pub fn finding(live: &Live<'_>, deviations: Vec<Deviation>) -> Finding {
    let Some(violation) = live.violation().cloned() else { crate::bug!("violated without a violation") };
    Finding { deviations, violation, faults: live.world().state.environment.faults(), steps: live.path().len() as u64 }
}

/// The search ends so that it can begin anew with the splits that it lacks.
pub(crate) fn lack_of_splits(live: &Live<'_>) -> Conclusion {
    Conclusion::Refuted(live.options().premises)
}

/// The generator of one sample.
pub(crate) fn generator(seed: u64, stratum: u32, number: u64) -> SplitMix64 {
    SplitMix64::new(Fingerprint::default().with(seed).with(u64::from(stratum)).with(number).short())
}
