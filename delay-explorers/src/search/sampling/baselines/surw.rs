//! SURW: URW decides in advance which task makes the next interesting step, and other tasks wait with theirs.
//!
//! Source: Zhao, Wolff, Mathur, Roychoudhury, "Selectively uniform concurrency testing", ASPLOS 2025. The interesting steps of a sample
//! are those on one shared target, drawn in proportion to its uses.
//!
//! Departures: the other steps are a plain random walk. If every enabled task is held back, one of them is drawn instead. An execution
//! that is much longer than the trial runs holds nothing back.

use super::{
    profile::Profile,
    scheduler::{Scheduler, Target, any, targets, weighted},
    urw::Urw,
};
use delay_core::{ids::Process, random::SplitMix64, world::World};

pub(super) struct Surw<'a> {
    urw: Urw<'a>,
    target: Target,
    intended: Option<Process>,
    /// The enabled processes that are not held back.
    free: Vec<Process>,
    steps: u64,
}

impl<'a> Surw<'a> {
    pub(super) fn new(profile: &'a Profile, random: &mut SplitMix64) -> Self {
        let target = weighted(&profile.shared, |(_, uses)| uses, random).map_or(Target::Unknown, |(target, _)| target);
        Self {
            urw: Urw::new(profile, Some(target)),
            target,
            intended: None,
            free: Vec::new(),
            steps: profile.longest as u64,
        }
    }

    fn intend(&mut self, world: &World, random: &mut SplitMix64) {
        let left = |urw: &Urw<'_>, task| if world.state.tasks.is_live(task) { urw.left(world, task) } else { 0 };
        while let Some(pair @ [parent, _]) = self.urw.next_spawn(world) {
            if self.intended == Some(parent) {
                self.intended = weighted(&pair, |task| self.urw.left(world, task), random);
            }
        }
        if !self.intended.is_some_and(|task| world.state.tasks.is_live(task)) {
            self.intended = weighted(world.state.tasks.present(), |task| left(&self.urw, task), random);
        }
    }
}

impl Scheduler for Surw<'_> {
    fn pick(&mut self, world: &World, enabled: &[Process], random: &mut SplitMix64) -> Process {
        self.intend(world, random);
        let is_interesting = |process| targets(world, process).any(|target| target == self.target);
        let is_held = |process| self.intended.is_some_and(|intended| intended != process) && is_interesting(process);
        self.free.clear();
        self.free.extend(enabled.iter().filter(|process| !is_held(**process)));
        let tasks = &enabled[..enabled.partition_point(|process| !process.is_environment())];
        if !tasks.is_empty() && self.free.iter().all(|process| process.is_environment()) {
            self.free.push(self.urw.draw(world, tasks, random));
        }
        let process = any(&self.free, random);
        if is_interesting(process) {
            self.urw.spend(process, 1);
            self.intended = None;
        }
        process
    }

    fn expected_steps(&self) -> Option<u64> {
        Some(self.steps)
    }
}
