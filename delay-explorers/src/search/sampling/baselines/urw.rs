//! URW: a random walk that weights each process by the steps it has left, including those of tasks it has yet to spawn.
//!
//! Source: Zhao, Wolff, Mathur, Roychoudhury, "Selectively uniform concurrency testing", ASPLOS 2025. All interleavings are equally
//! likely if the counts are exact and nothing blocks.
//!
//! Departures: the counts are the largest of a few trial runs, and a process that exceeds its count keeps a weight of 1.

use super::{
    profile::{Profile, parent},
    scheduler::{Scheduler, Target, weighted},
};
use delay_core::{ids::Process, random::SplitMix64, world::World};
use delay_formats::hash::IdMap;

pub(super) struct Urw<'a> {
    profile: &'a Profile,
    /// If set, only steps on this target count.
    target: Option<Target>,
    /// Steps that a process has made or passed on to its children.
    spent: IdMap<Process, usize>,
    /// How many of the World's processes were seen.
    seen: usize,
}

impl<'a> Urw<'a> {
    pub(super) fn new(profile: &'a Profile, target: Option<Target>) -> Self {
        Self { profile, target, spent: IdMap::default(), seen: 1 }
    }

    pub(super) fn left(&self, world: &World, process: Process) -> usize {
        self.profile.steps(world, process, self.target).saturating_sub(self.spent.get(&process).copied().unwrap_or(0))
    }

    pub(super) fn spend(&mut self, process: Process, steps: usize) {
        *self.spent.entry(process).or_default() += steps;
    }

    /// Takes the steps of the next new task from its parent, and returns parent and task.
    pub(super) fn next_spawn(&mut self, world: &World) -> Option<[Process; 2]> {
        let child = *world.state.tasks.present().get(self.seen)?;
        self.seen += 1;
        let parent = parent(world, child)?;
        self.spend(parent, self.left(world, child));
        Some([parent, child])
    }

    pub(super) fn draw(&self, world: &World, among: &[Process], random: &mut SplitMix64) -> Process {
        let drawn = weighted(among, |process| self.left(world, process).max(1), random);
        drawn.unwrap_or_else(|| crate::bug!("no process to draw"))
    }
}

impl Scheduler for Urw<'_> {
    fn pick(&mut self, world: &World, enabled: &[Process], random: &mut SplitMix64) -> Process {
        while self.next_spawn(world).is_some() {}
        let process = self.draw(world, enabled, random);
        self.spend(process, 1);
        process
    }
}
