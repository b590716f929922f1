//! Several samplers by turns. They look for what a search had no time for, and for orders that differ only in memory which it does not see.

use crate::{
    any::AnyExplorer,
    search::{
        Program,
        budget::Budget,
        execution::scout::scout_up_to,
        finding,
        sampling::{
            baselines::Sampler,
            guided::Guided,
            parallel::{Sample, Worker},
            ss,
        },
    },
};
use delay_formats::{
    coverage::Coverage,
    settings::{Algorithm, Settings},
    verdict::Finding,
};

/// A stratified sample takes an execution for each of its delays.
const DELAYS_MAX: u32 = 16;

/// Which samplers take turns, and for how long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mix {
    /// Stratified samples have a few more delays than the search got to.
    pub samplers: &'static [Algorithm],
    /// Most steps of one of their executions.
    pub length: u32,
    /// Samples that learn get so many times their steps.
    pub guided: u64,
    /// Most steps of the samplers.
    pub steps: u64,
    /// The same for each transition of the search, so that a small program is soon done.
    pub steps_for_each: u64,
}

/// How samples that learn have ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Learnt {
    /// One has failed.
    Found(Finding),
    /// They have long reached nothing new.
    Dry,
    /// Their steps or their time are used up.
    Spent,
}

/// Takes the samples of a mix.
pub fn sample(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    mix: &Mix,
    coverage: &mut Coverage,
) -> Option<Finding> {
    let mut worker = scout_up_to(mix.length, program, settings, budget);
    worker.live.restart();
    let most = (coverage.transitions + 4).saturating_mul(mix.steps_for_each).min(mix.steps);
    let samplers = mix.samplers.iter().map(|algorithm| Sampler::new(*algorithm, explorer, settings, &mut worker));
    let samplers = match samplers.collect::<Result<Vec<_>, _>>() {
        Ok(samplers) => samplers,
        Err(Sample::Found(deviations)) => return Some(finding(&worker.live, deviations)),
        Err(_) => return None,
    };
    let mut learner = Learner::new(program, settings, budget, coverage);
    for number in 0.. {
        if mix.guided > 0 {
            match learner.go_on(explorer, mix.guided * worker.live.totals().steps, None, coverage) {
                Learnt::Found(finding) => return Some(finding),
                _ if learner.worker.meter.is_spent() => break,
                _ => {}
            }
        }
        let (turn, round) = (number as usize % samplers.len(), number / samplers.len() as u64);
        let sampled = if mix.samplers[turn] == Algorithm::Ss {
            let delays = coverage.bound.min(DELAYS_MAX) + (round % 4) as u32;
            ss::sample(&mut worker, explorer, settings, &[ss::Start::default()], delays, round)
        } else {
            samplers[turn].sample(&mut worker, round)
        };
        match sampled {
            Sample::Found(deviations) => return Some(finding(&worker.live, deviations)),
            // An execution without steps never asks the meter.
            Sample::Taken if worker.coverage.transitions + number < most && !budget.is_spent() => {
                coverage.probed += u64::from(mix.guided > 0);
            }
            _ => break,
        }
    }
    None
}

/// Takes only samples that learn, for so many steps; with `patience`, until about so many have brought nothing new.
pub fn learn(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    steps: u64,
    patience: Option<u64>,
    coverage: &mut Coverage,
) -> Learnt {
    Learner::new(program, settings, budget, coverage).go_on(explorer, steps, patience, coverage)
}

/// Runs each execution with one departure, for so many steps at most.
pub fn sweep(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    steps: u64,
) -> Option<Finding> {
    let Learner { mut guided, mut worker } = Learner::new(program, settings, budget, &Coverage::new(settings));
    guided.sweep(&mut worker, explorer, steps)
}

struct Learner<'b, 'm> {
    guided: Guided,
    worker: Worker<'b, 'm>,
}

impl<'b, 'm> Learner<'b, 'm> {
    fn new(program: Program<'b>, settings: &Settings, budget: &'m Budget<'_>, coverage: &Coverage) -> Self {
        let guided = Guided::new(settings.seed, coverage.probed, program.options.temperature.is_none());
        Self { guided, worker: scout_up_to(u32::MAX, program, settings, budget) }
    }

    /// Samples until it has made so many steps in all. An execution without steps counts as one.
    fn go_on(&mut self, explorer: &AnyExplorer, steps: u64, patience: Option<u64>, coverage: &mut Coverage) -> Learnt {
        while self.worker.live.totals().steps + self.worker.live.executions() < steps {
            match self.guided.sample(&mut self.worker, explorer) {
                Some(finding) => return Learnt::Found(finding),
                None if self.worker.meter.is_spent() => break,
                None => coverage.probed += 1,
            }
            if patience.is_some_and(|patience| self.guided.is_dry(patience)) {
                return Learnt::Dry;
            }
        }
        Learnt::Spent
    }
}
