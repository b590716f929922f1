//! Guided samples (`sampling/guided/`) as a strategy. Their executions are checked for dead ends, and some outlive the longest wait.

use super::{
    samples::{Drawn, Sampler},
    shared::Shared,
};
use crate::search::{
    execution::{driven::Driven, run_on::RunOn},
    sampling::{
        guided,
        parallel::{Sample, Worker},
    },
};

/// Running on gets one step for so many of the samples themselves.
const RUN_ON_ONE_IN: u64 = 8;

/// See the module.
pub(super) struct Guided;

/// The samples of one grain.
pub(super) struct State {
    samples: guided::Guided,
    /// The steps of samples, and those of running on after them.
    steps: (u64, u64),
}

impl Sampler for Guided {
    type State = State;

    fn has_work(&self, shared: &Shared<'_, '_>) -> bool {
        shared.has_met_condition
    }

    fn prepare(&self, _: &mut Worker<'_, '_>, shared: &mut Shared<'_, '_>, number: u64) -> Result<State, Sample> {
        Ok(State { samples: guided::Guided::new(shared.seed_of("guided"), number), steps: (0, 0) })
    }

    fn sample(&self, state: &mut State, worker: &mut Worker<'_, '_>, shared: &mut Shared<'_, '_>, _: u64) -> Drawn {
        let tip = shared.take_tip(&worker.live);
        let (mut driven, meter) = (Driven::begin(&mut worker.live, &shared.explorer), &mut worker.meter);
        let mut ran = state.samples.sample(&mut driven, meter, tip);
        let length = driven.at.steps;
        state.steps.0 += u64::from(length);
        let world = driven.live.world();
        let has_long_wait = world.ledger.recorder.longest_wait.nanos > world.state.clock.now();
        if ran.is_ok() && has_long_wait && state.steps.1 * RUN_ON_ONE_IN < state.steps.0 {
            ran = RunOn::default().run(&mut driven, meter).map(drop);
            state.steps.1 += u64::from(driven.at.steps - length);
        }
        if let Err(spent) = ran {
            return Drawn::Sample(Sample::Spent(spent));
        }
        shared
            .detector
            .check_sample(&mut driven, &shared.explorer, meter)
            .map_or(Drawn::Sample(Sample::Taken), Drawn::Found)
    }
}
