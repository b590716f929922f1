//! An explorer behind `dyn`, so that the baselines and the portfolio are compiled once.
//!
//! Each method runs at least one whole execution: no step pays for the dispatch.

use super::{
    Deviation, Outcome, Program, Settings,
    budget::Budget,
    deepen,
    parallel::{Sample, Worker},
    random::{self, Walk},
    run::{deviations_of, run},
    ss,
};
use crate::{explorer::Explorer, live::Live, verdict::Divergence};

pub(crate) trait AnyExplorer: Sync {
    /// Runs SES.
    fn search(&self, program: Program<'_>, settings: &Settings, budget: &Budget<'_>) -> Outcome;
    /// Takes a stratified sample.
    fn stratified(&self, worker: &mut Worker<'_, '_>, settings: &Settings, delays: u32, number: u64) -> Sample;
    /// Takes a random walk.
    fn walk(&self, worker: &mut Worker<'_, '_>, settings: &Settings, walk: Walk, number: u64) -> Sample;
    /// Runs the execution with these deviations.
    fn follow(&self, live: &mut Live<'_>, deviations: &[Deviation], budget: &Budget<'_>);
    /// Runs the present, failing execution again, and returns its deviations from this explorer.
    fn adopt(&self, live: &mut Live<'_>) -> Result<Vec<Deviation>, Divergence>;
}

impl<E: Explorer> AnyExplorer for E {
    fn search(&self, program: Program<'_>, settings: &Settings, budget: &Budget<'_>) -> Outcome {
        deepen::search(program, self, settings, budget, &mut false)
    }

    fn stratified(&self, worker: &mut Worker<'_, '_>, settings: &Settings, delays: u32, number: u64) -> Sample {
        ss::sample(worker, self, settings, &[ss::Start::default()], delays, number)
    }

    fn walk(&self, worker: &mut Worker<'_, '_>, settings: &Settings, walk: Walk, number: u64) -> Sample {
        random::walk(walk, worker, self, settings, number)
    }

    fn follow(&self, live: &mut Live<'_>, deviations: &[Deviation], budget: &Budget<'_>) {
        run(live, self, deviations, None, &mut budget.meter());
    }

    fn adopt(&self, live: &mut Live<'_>) -> Result<Vec<Deviation>, Divergence> {
        live.tell_sent(true);
        let deviations = deviations_of(live, self)?;
        live.violation().map(|_| deviations).ok_or_else(|| live.divergence_here("a violation, as before", "none"))
    }
}
