//! What all strategies that sample have in common: they divide their steps among the program's [grains](super).

use super::{
    Ended, Strategy, Turn,
    shared::{Grain, Shared, steps_of},
};
use crate::search::{
    context::Program,
    sampling::parallel::{Sample, Worker},
};
use delay_formats::{coverage::Totals, verdict::Finding};

/// The shares of [`Grain::ALL`]. Long steps get most, since each order of them is likelier.
const WEIGHTS: [u64; 3] = [8, 6, 1];

/// Each grain counts as having had so many steps, so that the rare ones start late.
const STEPS_AT_FIRST: u64 = 1 << 11;

/// One way to draw executions.
pub(super) trait Sampler {
    /// What it keeps for one grain of the program.
    type State;

    /// See [`Strategy::has_work`].
    fn has_work(&self, _: &Shared<'_, '_>) -> bool {
        true
    }

    /// Prepares samples of the worker's program, of which the first has this number.
    ///
    /// # Errors
    /// A trial run ends the search.
    fn prepare(
        &self,
        worker: &mut Worker<'_, '_>,
        shared: &mut Shared<'_, '_>,
        number: u64,
    ) -> Result<Self::State, Sample>;

    /// Takes the sample with this number.
    fn sample(
        &self,
        state: &mut Self::State,
        worker: &mut Worker<'_, '_>,
        shared: &mut Shared<'_, '_>,
        number: u64,
    ) -> Drawn;
}

/// How a sample has ended.
pub(super) enum Drawn {
    /// As the worker's last execution shows.
    Sample(Sample),
    /// In this failure, which further executions have confirmed.
    Found(Finding),
}

/// A sampler as a strategy.
pub(super) struct Samples<'s, 'b, S: Sampler> {
    sampler: S,
    grains: [Option<Sampled<'s, 'b, S::State>>; 3],
    /// The steps that each grain has had.
    steps: [u64; 3],
    number: u64,
}

/// The samples of one grain.
struct Sampled<'s, 'b, State> {
    program: Program<'b>,
    worker: Worker<'b, 's>,
    counted: Totals,
    state: Option<State>,
}

impl<'s, 'b, S: Sampler> Samples<'s, 'b, S> {
    pub(super) fn new(sampler: S) -> Self {
        Self { sampler, grains: [None, None, None], steps: [STEPS_AT_FIRST; 3], number: 0 }
    }

    /// Takes samples for about so many steps. Returns the one that ends the search.
    fn draw(
        &mut self,
        sampled: &mut Sampled<'s, 'b, S::State>,
        shared: &mut Shared<'s, 'b>,
        steps: u64,
    ) -> Option<Drawn> {
        let Sampled { worker, state, .. } = sampled;
        let end = steps_of(&mut worker.live) + steps;
        let prepared = state.take().map_or_else(|| self.sampler.prepare(worker, shared, self.number), Ok);
        let state = match prepared {
            Ok(prepared) => state.insert(prepared),
            Err(trial) => return Some(Drawn::Sample(trial)),
        };
        while steps_of(&mut worker.live) < end {
            match self.sampler.sample(state, worker, shared, self.number) {
                Drawn::Sample(Sample::Taken) => {
                    (self.number, shared.coverage.probed) = (self.number + 1, shared.coverage.probed + 1);
                }
                last => return Some(last),
            }
        }
        None
    }
}

impl<'s, 'b, S: Sampler> Strategy<'s, 'b> for Samples<'s, 'b, S> {
    fn has_work(&self, shared: &Shared<'s, 'b>) -> bool {
        self.sampler.has_work(shared)
    }

    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let share = (0..WEIGHTS.len()).min_by_key(|at| self.steps[*at] / WEIGHTS[*at]).unwrap_or(0);
        let at = if Grain::ALL[share] == Grain::Racing && shared.lacked.is_empty() { 0 } else { share };
        let program = shared.program_of(Grain::ALL[at]);
        let mut sampled =
            self.grains[at].take().filter(|sampled| sampled.program.options == program.options).unwrap_or_else(|| {
                let worker = Worker::new(program, &shared.settings, &shared.budget);
                Sampled { program, worker, counted: Totals::default(), state: None }
            });
        sampled.worker.meter = shared.budget.meter();
        let stop = match self.draw(&mut sampled, shared, steps) {
            Some(Drawn::Sample(sample)) => sampled.worker.stop(sample),
            Some(Drawn::Found(finding)) => Some(finding.into()),
            None => None,
        };
        if let Some(stop) = stop.clone().filter(|stop| !stop.is_open()) {
            shared.coverage.probed += 1;
            return Err(shared.end(&program, stop, &sampled.worker.live.totals()));
        }
        let steps = shared.end_turn(&program, &mut sampled.worker.live, &mut sampled.counted)?;
        (self.grains[at], self.steps[share]) = (Some(sampled), self.steps[share] + steps);
        stop.map_or(Ok(Turn { steps, is_done: false }), |stop| Err(shared.end(&program, stop, &Totals::default())))
    }
}
