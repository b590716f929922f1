//! Random executions that continue from a step at which a `sometimes!` condition has held. Read `milestones.rs` first, which keeps those
//! starting points.
//!
//! Each execution runs as a real cluster would, apart from a few deviations (`pace.rs`), and is kept if it makes a further condition true.
//! A bug that needs three conditions is then found in three short stages.

mod milestones;
mod pace;

use crate::search::{
    budget::{Meter, Progress, Spent},
    context::generator,
    execution::driven::{Driven, Position},
};
use delay_core::{
    live::{milestone, sometimes::Milestone},
    random::SplitMix64,
};
use milestones::Milestones;
use pace::Pace;

/// The steps that a sample makes after its starting point. Both lengths get the same number of steps in all.
/// Executions still grow long by being continued.
const SHORT: u32 = 32;
const LONG: u32 = 128;

/// The maximum number of steps in an execution that is kept.
pub(crate) const KEPT_STEPS_MAX: u32 = 1 << 12;

/// See the module.
#[derive(Debug)]
pub(crate) struct Guided {
    milestones: Milestones,
    random: SplitMix64,
}

impl Guided {
    pub(crate) fn new(seed: u64, round: u64) -> Self {
        Self { milestones: Milestones::default(), random: generator(seed, 0, round) }
    }

    /// Takes one sample, and keeps what it reaches. A `tip` is a position at which some strategy has first made a condition true.
    ///
    /// # Errors
    /// The budget is spent.
    pub(crate) fn sample(
        &mut self,
        driven: &mut Driven<'_, '_>,
        meter: &mut Meter<'_>,
        tip: Option<Position>,
    ) -> Result<(), Spent> {
        let Self { milestones, random } = self;
        let length = if random.below((SHORT + LONG) as usize) < LONG as usize { SHORT } else { LONG };
        let is_tip = tip.is_some();
        let start = tip.or_else(|| milestones.draw(random)).unwrap_or_default();
        // The steps that lead to a kept position have been looked at before.
        let new_steps = if is_tip { 0 } else { start.steps + 1 }..KEPT_STEPS_MAX;
        let (mut pace, mut passed) = (Pace::new(start.steps, length, random), Milestone::default());
        while let Some(first) = driven.first().filter(|_| driven.at.steps < start.steps + length) {
            let made = if driven.at.steps < start.steps {
                driven.follow(&start)
            } else {
                driven.step(pace.choose(driven.live.world(), first, random))
            };
            if made.is_none() {
                break;
            }
            let (world, before) = (driven.live.world(), std::mem::replace(&mut passed, milestone(driven.live)));
            pace.note_step(world);
            if passed != before && new_steps.contains(&driven.at.steps) {
                let environment = &world.state.environment;
                milestones.add(
                    (passed, environment.faults().into()),
                    &driven.at,
                    environment.has_faults_left(),
                    random,
                );
            }
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
        Ok(())
    }
}
