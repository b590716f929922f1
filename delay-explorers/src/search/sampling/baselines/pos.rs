//! POS: each pending step has a random priority, which is drawn again when a conflicting step is made.
//!
//! Source: Yuan, Yang, Gu, "Partial order aware concurrency sampling", CAV 2018.
//!
//! Departures: conflicts are judged by the operations that tasks wait for, not by the rest of their steps. Steps whose target is not
//! known in advance all conflict with each other. Timers and faults conflict with nothing.

use super::scheduler::{Scheduler, highest, targets};
use delay_core::{ids::Process, random::SplitMix64, world::World};
use delay_formats::hash::IdMap;

#[derive(Default)]
pub(super) struct Pos {
    priorities: IdMap<Process, usize>,
}

impl Scheduler for Pos {
    fn pick(&mut self, world: &World, enabled: &[Process], random: &mut SplitMix64) -> Process {
        let process =
            highest(enabled, |process| *self.priorities.entry(process).or_insert_with(|| random.below(1 << 31)));
        self.priorities.remove(&process);
        for target in targets(world, process) {
            for other in enabled.iter().filter(|other| targets(world, **other).any(|other| other == target)) {
                self.priorities.remove(other);
            }
        }
        process
    }
}
