//! Samples that continue earlier ones. A sample runs at a natural pace with a few deviations (`pace.rs`). An execution that reaches new
//! behavior (`novelty.rs`) is kept (`archive.rs`), and half of the later samples start from a kept execution. A bug that needs an election,
//! a crash and a second election is then found in three small steps.
//!
//! Executions are grouped by their faults and by how often the monitors have changed. Longer samples, adaptive shares,
//! the contents of messages, and stalls that outlast a sample found no more bugs on the scoreboard.
//!
//! Once a `sometimes!` condition has held, most samples start at or after a step at which one did (`milestones.rs`). These samples
//! prefer short executions, deviate within their first few steps, and often keep a stalled task waiting. Separate small searches from
//! each such step, and archives that tell more executions apart, found bugs no sooner.

mod archive;
mod milestones;
mod novelty;
mod pace;

use crate::search::{
    budget::{Meter, Progress, Spent},
    context::generator,
    execution::driven::{Driven, Position},
};
use archive::Archive;
use delay_core::{
    live::{milestone, sometimes::Milestone},
    random::SplitMix64,
};
use milestones::Milestones;
use novelty::Novelty;
use pace::Pace;

/// The steps that a sample makes after its starting point. Both lengths get the same number of steps in all. Longer samples found fewer
/// bugs on the scoreboard, and executions still grow long by being continued.
const SHORT: u32 = 32;
const LONG: u32 = 128;

/// Most steps of an execution that is kept.
pub(crate) const KEPT_STEPS_MAX: u32 = 1 << 12;

/// See the module.
#[derive(Debug)]
pub(crate) struct Guided {
    novelty: Novelty,
    archive: Archive,
    milestones: Milestones,
    random: SplitMix64,
}

impl Guided {
    pub(crate) fn new(seed: u64, round: u64) -> Self {
        Self {
            novelty: Novelty::default(),
            archive: Archive::default(),
            milestones: Milestones::default(),
            random: generator(seed, 0, round),
        }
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
        let Self { novelty, archive, milestones, random } = self;
        let length = if random.below((SHORT + LONG) as usize) < LONG as usize { SHORT } else { LONG };
        if milestones.restart_if_due() {
            novelty.forget_after_conditions();
        }
        milestones.tips.extend(tip);
        let start = milestones.draw(random);
        let is_tip = start.as_ref().is_some_and(|start| start.is_tip);
        let start = start.map(|start| start.position);
        let new_pace = if start.is_some() { Pace::after_condition } else { Pace::new };
        let start = start.or_else(|| (random.below(2) == 0).then(|| archive.draw(random))).unwrap_or_default();
        // The steps of a position from one of the archives have been offered before.
        let kept_steps = if is_tip { start.steps } else { start.steps + 1 }..KEPT_STEPS_MAX;
        let mut pace = new_pace(start.steps, length, random);
        let (mut stage, mut passed) = (0, Milestone::default());
        novelty.begin();
        while let Some(first) = driven.first().filter(|_| driven.at.steps < start.steps + length) {
            let made = if driven.at.steps < start.steps {
                driven.follow(&start)
            } else {
                driven.step(pace.choose(driven.live.world(), first, random))
            };
            let (world, Some(choice)) = (driven.live.world(), made.and(driven.live.path().last())) else { break };
            pace.note_step(world);
            let before = std::mem::replace(&mut passed, milestone(driven.live));
            let is_new = novelty.is_new(world, *choice, passed);
            let has_entered = std::mem::replace(&mut stage, novelty.stage(world)) != stage;
            if kept_steps.contains(&driven.at.steps) {
                let has_faults_left = || world.state.environment.has_faults_left();
                if is_new.overall || has_entered {
                    archive.offer(stage, &driven.at, has_faults_left(), random);
                }
                if (is_new.at_milestone || has_entered || passed != before)
                    && let Some(reached) = milestones.reached(passed)
                {
                    let archive = if passed == before { &mut reached.continuations } else { &mut reached.entries };
                    archive.offer(stage, &driven.at, has_faults_left(), random);
                }
            }
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
        Ok(())
    }
}
