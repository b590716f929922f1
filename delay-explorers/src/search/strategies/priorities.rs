//! The published samplers as strategies. The default search has PCTCP, which schedules by random priorities, with swarm testing.

use super::{
    samples::{Drawn, Sampler},
    shared::Shared,
};
use crate::{
    any::AnyExplorer,
    search::{
        execution::run::adopt,
        sampling::{
            baselines,
            parallel::{Sample, Worker},
            ss,
        },
        saved::Start,
    },
};
use delay_formats::{
    limits::WARM_UP_STEPS_MAX,
    settings::{Algorithm, Settings},
};

/// The shortest and the longest sample of a program that never ends. Samples twice as long are half as many.
const ENDLESS_STEPS: (u32, u32) = (128, 1 << 10);

/// Stratified samples have up to so many delays.
const DELAYS_MAX: u64 = 8;

/// See the module.
pub(super) struct Priorities {
    algorithm: Algorithm,
    is_swarm: bool,
    /// The explorer of stratified samples, unless it is the test's own.
    explorer: Option<AnyExplorer>,
}

impl Priorities {
    pub(super) fn with_swarm(algorithm: Algorithm) -> Self {
        Self { algorithm, is_swarm: true, explorer: None }
    }

    pub(super) fn as_published(algorithm: Algorithm, explorer: Option<AnyExplorer>) -> Self {
        Self { algorithm, is_swarm: false, explorer }
    }

    fn stratified(&self, worker: &mut Worker<'_, '_>, shared: &Shared<'_, '_>, number: u64) -> Sample {
        let (explorer, delays) = (self.explorer.as_ref().unwrap_or(&shared.explorer), 1 + number % DELAYS_MAX);
        worker.live.cut_after(worker.length.min(shared.program.options.max_steps));
        let settings = Settings { seed: shared.seed_of(self.algorithm.name()), ..shared.settings };
        match ss::sample(None, worker, explorer, &settings, &[Start::default()], delays as u32, number) {
            Sample::Found(_) => {
                adopt(&mut worker.live, &shared.explorer).map_or_else(Sample::Uncontrolled, Sample::Found)
            }
            sample => sample,
        }
    }
}

/// The maximum number of steps of the sample with this number.
fn length(shared: &Shared<'_, '_>, number: u64) -> u32 {
    let (shortest, longest) = ENDLESS_STEPS;
    match shared.facts.default_steps {
        WARM_UP_STEPS_MAX.. => (shortest << number.trailing_ones().min(8)).min(longest),
        steps => (4 * steps).max(longest),
    }
}

impl Sampler for Priorities {
    type State = baselines::Sampler;

    fn prepare(&self, worker: &mut Worker<'_, '_>, shared: &mut Shared<'_, '_>, _: u64) -> Result<Self::State, Sample> {
        worker.length = length(shared, u64::MAX);
        let seed = shared.seed_of(self.algorithm.name());
        let sampler = baselines::Sampler::new(self.algorithm, &shared.explorer, seed, worker)?;
        Ok(if self.is_swarm { sampler.with_swarm() } else { sampler })
    }

    fn sample(
        &self,
        sampler: &mut Self::State,
        worker: &mut Worker<'_, '_>,
        shared: &mut Shared<'_, '_>,
        number: u64,
    ) -> Drawn {
        worker.length = length(shared, number);
        let sample = match self.algorithm {
            Algorithm::Ss => self.stratified(worker, shared, number),
            _ => sampler.sample(worker, number),
        };
        let is_taken = matches!(sample, Sample::Taken);
        let found = is_taken.then(|| shared.detector.check_path(&mut worker.live, &shared.explorer, &mut worker.meter));
        found.flatten().map_or(Drawn::Sample(sample), Drawn::Found)
    }
}
