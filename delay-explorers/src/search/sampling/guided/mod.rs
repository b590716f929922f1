//! Samples that learn. Each runs at a natural pace with a few departures (`pace.rs`). One that reaches something new (`novelty.rs`) is kept (`archive.rs`),
//! and later ones go on from there: a bug behind an election, a crash and a second election is three small steps.
//!
//! There are several ways to sample, and each gets steps by what it has yielded of late.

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

/// How many steps a sample makes of its own.
const LENGTHS: [u32; 3] = [32, 128, 512];

/// Most steps of an execution that is kept.
const KEPT_STEPS_MAX: u32 = 1 << 12;

/// One way to sample.
#[derive(Clone, Copy, Debug)]
struct Way {
    /// It goes on from an execution that was kept.
    builds_on: bool,
    shuffles: bool,
    length: u32,
    /// What it has cost and yielded. Older samples count less.
    steps: f64,
    news: f64,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Guided {
    ways: Vec<Way>,
    novelty: Novelty,
    archive: Archive,
    random: SplitMix64,
}

impl Guided {
    pub(crate) fn new(seed: u64, round: u64) -> Self {
        let kinds = [(false, false), (false, true), (true, false), (true, true)];
        let way =
            |length| kinds.map(|(builds_on, shuffles)| Way { builds_on, shuffles, length, steps: 0.0, news: 0.0 });
        Self {
            ways: LENGTHS.into_iter().flat_map(way).collect(),
            novelty: Novelty::default(),
            archive: Archive::default(),
            random: generator(seed, u32::MAX - 3, round),
        }
    }

    /// Takes one sample, and keeps what it reaches.
    ///
    /// # Errors
    /// The budget is spent.
    pub(crate) fn sample(&mut self, driven: &mut Driven<'_, '_>, meter: &mut Meter<'_>) -> Result<(), Spent> {
        let at = self.next_way();
        let Way { builds_on, shuffles, length, .. } = self.ways[at];
        let start = if builds_on { self.archive.draw(&mut self.random) } else { Position::default() };
        let mut pace = Pace::new(start.steps, length, shuffles, &mut self.random);
        let (mut has_news, mut stage) = (false, 0);
        self.novelty.begin();
        while let Some(first) = driven.first().filter(|_| driven.at.steps < start.steps + length) {
            let made = if driven.at.steps < start.steps {
                driven.follow(&start)
            } else {
                driven.step(pace.choose(driven.live.world(), first, &mut self.random))
            };
            let (world, Some(choice)) = (driven.live.world(), made.and(driven.live.path().last())) else { break };
            let is_new = self.novelty.is_new(world, *choice);
            let has_entered = std::mem::replace(&mut stage, self.novelty.stage(world)) != stage;
            has_news |= is_new;
            if (is_new || has_entered) && (start.steps + 1..KEPT_STEPS_MAX).contains(&driven.at.steps) {
                self.archive.offer(stage, &driven.at, world.state.environment.has_faults_left(), &mut self.random);
            }
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
        let way = &mut self.ways[at];
        way.steps = way.steps * 0.99 + f64::from(driven.at.steps + 1);
        way.news = way.news * 0.99 + f64::from(u8::from(has_news));
        Ok(())
    }

    /// Without news all ways get the same steps.
    fn next_way(&mut self) -> usize {
        let weight = |way: &Way| (way.news + 2.0) / (way.steps + 16.0 * f64::from(way.length));
        let mut left =
            self.ways.iter().map(weight).sum::<f64>() * self.random.below(1 << 20) as f64 / f64::from(1 << 20);
        let is_drawn = |way: &Way| {
            left -= weight(way);
            left < 0.0
        };
        self.ways.iter().position(is_drawn).unwrap_or(0)
    }
}
