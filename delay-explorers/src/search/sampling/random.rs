//! The random baseline: a uniform choice at each step, of all of Choices(s). The samplers of `baselines/` share its search.

use super::{
    baselines::Sampler,
    parallel,
    parallel::{Sample, Worker},
};
use crate::{
    any::AnyExplorer,
    search::{
        context::{Context, Outcome, generator},
        execution::{driven::Driven, run::progress},
        saved::{Keep, Numbers, Sampled, Saved},
    },
};
use delay_core::live::Status;
use delay_formats::{coverage::Coverage, settings::Settings, verdict::Stop};

/// The shape of a random walk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Walk {
    /// The walk is cut after this many choices.
    pub(crate) depth: u32,
    /// One in so many choices is uniform. The others are the explorer's.
    pub(crate) one_in: usize,
}

impl Walk {
    pub(crate) const UNIFORM: Self = Self { depth: u32::MAX, one_in: 1 };
}

/// The least that an execution of an endless program gets.
const SHORTEST: u32 = 512;

/// Executions twice as long are half as many, so each length gets the same time.
fn length(settings: &Settings, number: u64) -> u32 {
    if settings.plan.cuts_samples {
        SHORTEST.saturating_mul(2u32.saturating_pow(number.trailing_ones()))
    } else {
        u32::MAX
    }
}

/// Takes as many samples as asked for, or until the budget ends.
pub(crate) fn search(context: &Context<'_, '_>, keep: &Keep<'_>) -> Outcome {
    let Context { program, explorer, settings, ref budget } = *context;
    let mut worker = Worker::new(program, settings, budget);
    worker.length = length(settings, 0);
    let sampler = match Sampler::new(settings.mode, explorer, settings.seed, &mut worker) {
        Ok(sampler) => sampler,
        Err(trial) => {
            worker.coverage.absorb(&worker.live.totals());
            return Outcome { stop: worker.stop(trial).unwrap_or(Stop::Samples.into()), coverage: worker.coverage };
        }
    };
    drop(worker);
    let sampler = |worker: &mut Worker<'_, '_>, number: u64| {
        worker.length = length(settings, number);
        sampler.sample(worker, number)
    };
    let take = |numbers: Numbers| parallel::sample(context, numbers, &sampler);
    let begin = || Sampled::from_starts(Coverage::new(settings), []);
    let mut sampled = keep.sampled(settings).unwrap_or_else(begin);
    let samples = settings.samples.unwrap_or(u64::MAX);
    let stop = sampled.take(samples, settings, budget, keep, take).unwrap_or_else(|| {
        keep.save(budget, || Saved::Sampling(sampled.clone()));
        Stop::Samples.into()
    });
    Outcome { coverage: sampled.coverage, stop }
}

pub(crate) fn walk(shape: Walk, worker: &mut Worker<'_, '_>, explorer: &AnyExplorer, seed: u64, number: u64) -> Sample {
    let Walk { depth, one_in } = shape;
    let mut random = generator(seed, u32::MAX, number);
    let mut choices = 0;
    let mut driven = Driven::begin(&mut worker.live, explorer);
    while driven.live.status() == Status::Running && driven.at.steps < depth.min(worker.length) {
        let count = driven.live.world().state.choice_count();
        let delays = if count > 1 && (one_in == 1 || random.below(one_in) == 0) {
            random.below(count as usize) as u32
        } else {
            0
        };
        choices += u32::from(count > 1);
        match driven.step_after(delays) {
            Ok(true) => {}
            Ok(false) => return Sample::Diverged(driven.at.steps),
            Err(unsound) => return Sample::Unsound(unsound),
        }
        if let Some(spent) = worker.meter.tick(|| progress(driven.live)) {
            return Sample::Spent(spent);
        }
    }
    let deviations = driven.at.deviations;
    worker.note(worker.live.status(), choices);
    if worker.live.status() == Status::Violated { Sample::Found(deviations) } else { worker.taken(number) }
}
