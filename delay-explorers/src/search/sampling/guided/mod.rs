//! Samples that learn. Each runs at a natural pace with a few departures (`pace.rs`). One that reaches something new (`novelty.rs`) is kept (`archive.rs`),
//! and later ones go on from there: a bug behind an election, a crash and a second election is three small steps.
//!
//! There are several ways to sample, and each gets steps by what it has yielded of late. A sweep (`sweep.rs`) shares their look for dead ends.

mod archive;
mod novelty;
mod pace;
pub mod stalls;
mod sweep;

use super::{parallel::Worker, ss::generator};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Meter, Progress},
        execution::driven::{Driven, Position},
        liveness::{dead_end, dead_end::Walks},
    },
};
use archive::Archive;
use delay_core::random::SplitMix64;
use delay_formats::verdict::{Finding, Goal};
use novelty::Novelty;
pub(crate) use novelty::who;
use pace::Pace;
use std::ops::Range;
use sweep::Sweep;

/// How many steps a sample makes of its own.
const LENGTHS: [u32; 3] = [32, 128, 512];

/// Most steps of an execution that is kept.
const KEPT_STEPS_MAX: u32 = 1 << 12;

/// The steps that a goal is given at first, before it is looked into.
const PATIENCE_MIN: u32 = 256;

/// One sample in so many asks whether the body can return: it is owed for most of an execution, and a walk takes as long as a sample.
const BODY_ONE_IN: u32 = 8;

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
    /// None if goals are not looked at.
    patience: Option<u32>,
    can_return: Option<bool>,
    /// The steps of all samples, and those up to the last that was new.
    steps: u64,
    steps_to_news: u64,
}

impl Guided {
    pub(crate) fn new(seed: u64, round: u64, looks_for_dead_ends: bool) -> Self {
        let kinds = [(false, false), (false, true), (true, false), (true, true)];
        let way =
            |length| kinds.map(|(builds_on, shuffles)| Way { builds_on, shuffles, length, steps: 0.0, news: 0.0 });
        Self {
            ways: LENGTHS.into_iter().flat_map(way).collect(),
            novelty: Novelty::default(),
            archive: Archive::default(),
            random: generator(seed, u32::MAX - 3, round),
            patience: looks_for_dead_ends.then_some(PATIENCE_MIN),
            can_return: None,
            steps: 0,
            steps_to_news: 0,
        }
    }

    /// Runs the executions with one departure, until none is left or so many steps are made.
    pub(crate) fn sweep(&mut self, worker: &mut Worker<'_, '_>, explorer: &AnyExplorer, steps: u64) -> Option<Finding> {
        let mut sweep = Sweep::of(Driven::begin(&mut worker.live, explorer), &mut worker.meter);
        while let Some(whole) = sweep.next().filter(|_| self.steps < steps && !worker.meter.is_spent()) {
            let mut driven = Driven::begin(&mut worker.live, explorer);
            self.run(&mut driven, whole.steps..whole.steps, &mut worker.meter, |driven, _| driven.follow(&whole))?;
            let found = self.judge(driven, explorer, &mut worker.meter, if sweep.returns { 1 } else { BODY_ONE_IN });
            if found.is_some() {
                return found;
            }
        }
        None
    }

    /// Whether nothing was new for so many steps, and for as many again as it took to see the rest.
    pub(crate) fn is_dry(&self, steps: u64) -> bool {
        self.steps > 2 * self.steps_to_news + steps
    }

    /// Takes one sample.
    pub(crate) fn sample(&mut self, worker: &mut Worker<'_, '_>, explorer: &AnyExplorer) -> Option<Finding> {
        let mut driven = Driven::begin(&mut worker.live, explorer);
        self.run_next_way(&mut driven, &mut worker.meter)?;
        self.judge(driven, explorer, &mut worker.meter, BODY_ONE_IN)
    }

    /// The failure that an execution has ended in, or the dead end that it has come to.
    fn judge(
        &mut self,
        mut driven: Driven<'_, '_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
        body_one_in: u32,
    ) -> Option<Finding> {
        if driven.first().is_none() {
            return driven.finding();
        }
        let (goals, end) = (dead_end::owed(driven.live.world()), driven.at.clone());
        let (goal, patience) = (*goals.get(self.random.below(goals.len()))?, self.patience?);
        let one_in = patience / PATIENCE_MIN * if goal == Goal::Body { body_one_in } else { 1 };
        let is_meant = goal == Goal::Body
            && self.can_return == Some(false)
            && !driven.live.world().fairness().is_body_locked_out();
        if is_meant || self.random.below(one_in as usize) > 0 {
            return None;
        }
        if !dead_end::stays(&mut driven, goal, patience, self.random.below(usize::MAX) as u64, meter) {
            return driven.finding();
        }
        let extended = meter.budget().extended();
        let mut walks = Walks { live: driven.live, explorer, meter: &mut extended.meter() };
        if !walks.seems_dead(&end, goal) {
            return None;
        }
        let found = walks.locate(&end, goal, &mut self.can_return);
        self.patience = Some(patience.saturating_mul(2));
        found
    }

    /// None if the time is up.
    fn run_next_way(&mut self, driven: &mut Driven<'_, '_>, meter: &mut Meter<'_>) -> Option<()> {
        let at = self.next_way();
        let Way { builds_on, shuffles, length, .. } = self.ways[at];
        let start = if builds_on { self.archive.draw(&mut self.random) } else { Position::default() };
        let mut pace = Pace::new(start.steps, length, shuffles, &mut self.random);
        let has_news = self.run(driven, start.steps..start.steps + length, meter, |driven, random| {
            if driven.at.steps < start.steps {
                return driven.follow(&start);
            }
            driven.step(pace.choose(driven.live.world(), driven.first()?, random))
        })?;
        let way = &mut self.ways[at];
        way.steps = way.steps * 0.99 + f64::from(driven.at.steps + 1);
        way.news = way.news * 0.99 + f64::from(u8::from(has_news));
        Some(())
    }

    /// Makes steps up to the end of `own`, and keeps what those within it reach. Returns whether anything was new.
    fn run(
        &mut self,
        driven: &mut Driven<'_, '_>,
        own: Range<u32>,
        meter: &mut Meter<'_>,
        mut step: impl FnMut(&mut Driven<'_, '_>, &mut SplitMix64) -> Option<()>,
    ) -> Option<bool> {
        let (mut has_news, mut stage) = (false, 0);
        self.novelty.begin();
        while driven.first().is_some() && driven.at.steps < own.end {
            step(driven, &mut self.random)?;
            let world = driven.live.world();
            let is_new = self.novelty.is_new(world, *driven.live.path().last()?);
            let has_entered = std::mem::replace(&mut stage, self.novelty.stage(world)) != stage;
            has_news |= is_new;
            if (is_new || has_entered) && (own.start + 1..KEPT_STEPS_MAX).contains(&driven.at.steps) {
                self.archive.offer(stage, &driven.at, world.state.environment.has_faults_left(), &mut self.random);
            }
            if meter.tick(Progress::default).is_some() {
                return None;
            }
        }
        self.steps += u64::from(driven.at.steps);
        if has_news {
            self.steps_to_news = self.steps;
        }
        Some(has_news)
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
