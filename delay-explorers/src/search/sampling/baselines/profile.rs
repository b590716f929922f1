//! Estimates of how many steps a program makes, from a few trial runs.
//!
//! The estimates are fixed before the first sample, so that samples do not depend on each other. A trial run that fails is reported.
//!
//! The counts come from four trial runs and then stay fixed. An estimate that improved during the search would make a
//! sample depend on earlier ones, and therefore on threads, on shards and on where a search was resumed.

use super::scheduler::{Scheduler, Target, any, execute, targets};
use crate::{
    any::AnyExplorer,
    search::{
        context::generator,
        sampling::parallel::{Sample, Worker},
    },
};
use delay_core::{ids::Process, random::SplitMix64, world::World};
use std::{collections::BTreeMap, iter::successors};

const TRIALS: u64 = 4;

/// Steps by target (`None` for all steps) and name of process.
type Counts = BTreeMap<(Option<Target>, u64), usize>;

#[derive(Default)]
pub(super) struct Profile {
    /// The steps of the longest trial, without explicit choices.
    pub(super) longest: usize,
    /// The targets that several processes use, and how often.
    pub(super) shared: Vec<(Target, usize)>,
    counts: Counts,
}

impl Profile {
    pub(super) fn of(worker: &mut Worker<'_, '_>, explorer: &AnyExplorer, seed: u64) -> Result<Self, Sample> {
        let (mut profile, mut uses) = (Self::default(), BTreeMap::new());
        for number in 0..TRIALS {
            let mut trial = Trial { is_calm: number % 2 == 0, steps: 0, counts: Counts::new(), uses: &mut uses };
            execute(worker, explorer, None, &mut trial, &mut generator(seed, u32::MAX - 1, number))?;
            profile.longest = profile.longest.max(trial.steps);
            for (key, count) in trial.counts {
                let most = profile.counts.entry(key).or_default();
                *most = count.max(*most);
            }
        }
        uses.retain(|_, users| users.len() > 1);
        profile.shared = uses.into_iter().map(|(target, users)| (target, users.values().sum())).collect();
        Ok(profile)
    }

    /// The most steps that a process and its descendants made in a trial: on a target, or in all.
    pub(super) fn steps(&self, world: &World, process: Process, target: Option<Target>) -> usize {
        self.counts.get(&(target, name(world, process))).copied().unwrap_or(0)
    }
}

/// A random walk that counts its steps.
struct Trial<'a> {
    /// The environment moves only when no task can. Early timeouts and crashes would make every trial short.
    is_calm: bool,
    steps: usize,
    counts: Counts,
    uses: &'a mut BTreeMap<Target, BTreeMap<Process, usize>>,
}

impl Scheduler for Trial<'_> {
    fn pick(&mut self, world: &World, enabled: &[Process], random: &mut SplitMix64) -> Process {
        // A task may spin until a timer fires.
        let is_calm = self.is_calm && self.steps % 256 != 255;
        let tasks = enabled.partition_point(|process| !process.is_environment());
        let process = any(if is_calm { &enabled[..tasks.max(1)] } else { enabled }, random);
        self.steps += 1;
        for target in targets(world, process) {
            *self.uses.entry(target).or_default().entry(process).or_default() += 1;
        }
        for ancestor in successors(Some(process), |child| parent(world, *child)) {
            for target in targets(world, process).map(Some).chain([None]) {
                *self.counts.entry((target, name(world, ancestor))).or_default() += 1;
            }
        }
        process
    }
}

pub(super) fn parent(world: &World, process: Process) -> Option<Process> {
    (process != Process::BODY && !process.is_environment()).then(|| world.ledger.names.parent(process))
}

fn name(world: &World, process: Process) -> u64 {
    if process.is_environment() { process.number().into() } else { world.ledger.names.process_short(process) }
}
