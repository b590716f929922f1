//! Samples that continue earlier ones. A sample runs at a natural pace with a few deviations (`pace.rs`). An execution that reaches new
//! behavior (`novelty.rs`) is kept (`archive.rs`), and half of the later samples start from a kept execution. A bug that needs an election,
//! a crash and a second election is then found in three small steps.
//!
//! Executions are grouped by their faults and by how often the monitors have changed. Longer samples, adaptive shares,
//! the contents of messages, and stalls that outlast a sample found no more bugs on the scoreboard.

mod archive;
mod novelty;
mod pace;

use super::ss::generator;
use crate::search::{
    budget::{Meter, Progress, Spent},
    execution::driven::{Driven, Position},
};
use archive::Archive;
use delay_core::random::SplitMix64;
use novelty::Novelty;
use pace::Pace;

/// The steps that a sample makes after its starting point. Both lengths get the same number of steps in all. Longer samples found fewer
/// bugs on the scoreboard, and executions still grow long by being continued.
const SHORT: u32 = 32;
const LONG: u32 = 128;

/// Most steps of an execution that is kept.
const KEPT_STEPS_MAX: u32 = 1 << 12;

/// See the module.
#[derive(Debug)]
pub(crate) struct Guided {
    novelty: Novelty,
    archive: Archive,
    random: SplitMix64,
}

impl Guided {
    pub(crate) fn new(seed: u64, round: u64) -> Self {
        Self { novelty: Novelty::default(), archive: Archive::default(), random: generator(seed, u32::MAX - 3, round) }
    }

    /// Takes one sample, and keeps what it reaches.
    ///
    /// # Errors
    /// The budget is spent.
    pub(crate) fn sample(&mut self, driven: &mut Driven<'_, '_>, meter: &mut Meter<'_>) -> Result<(), Spent> {
        let Self { novelty, archive, random } = self;
        let length = if random.below((SHORT + LONG) as usize) < LONG as usize { SHORT } else { LONG };
        let start = if random.below(2) == 0 { archive.draw(random) } else { Position::default() };
        let mut pace = Pace::new(start.steps, length, random);
        let mut stage = 0;
        novelty.begin();
        while let Some(first) = driven.first().filter(|_| driven.at.steps < start.steps + length) {
            let made = if driven.at.steps < start.steps {
                driven.follow(&start)
            } else {
                driven.step(pace.choose(driven.live.world(), first, random))
            };
            let (world, Some(choice)) = (driven.live.world(), made.and(driven.live.path().last())) else { break };
            let is_new = novelty.is_new(world, *choice);
            let has_entered = std::mem::replace(&mut stage, novelty.stage(world)) != stage;
            if (is_new || has_entered) && (start.steps + 1..KEPT_STEPS_MAX).contains(&driven.at.steps) {
                archive.offer(stage, &driven.at, world.state.environment.has_faults_left(), random);
            }
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
        Ok(())
    }
}
