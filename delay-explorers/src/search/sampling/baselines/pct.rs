//! PCT: the process of highest priority runs, and at d - 1 of k steps its priority drops.
//!
//! Source: Burckhardt, Kothari, Musuvathi, Nagarakatte, "A randomized scheduler with probabilistic guarantees of finding bugs",
//! ASPLOS 2010. d = 5 and k = 5,000 are the parameters of the FSE 2015 evaluation.
//!
//! Departures:
//! - The estimate of k is the length of the longest of a few trial runs.
//! - The clock and the faults draw a new priority after each move, as if each timer and each fault were a thread.
//! - An execution that is much longer than k goes on as a random walk.

use super::scheduler::{Scheduler, highest};
use delay_core::{ids::Process, random::SplitMix64, world::World};
use delay_formats::hash::IdMap;

/// d - 1.
const CHANGES: usize = 4;

pub(super) struct Pct {
    /// By thread. Initial priorities are at least `CHANGES`.
    priorities: IdMap<usize, usize>,
    /// The thread that makes step `changes[i]` gets priority i.
    changes: [usize; CHANGES],
    step: usize,
    steps: usize,
}

impl Pct {
    pub(super) fn new(steps: usize, random: &mut SplitMix64) -> Self {
        let steps = steps.max(CHANGES);
        let (mut changes, mut drawn) = ([0; CHANGES], 0);
        while drawn < CHANGES {
            changes[drawn] = random.below(steps);
            drawn += usize::from(!changes[..drawn].contains(&changes[drawn]));
        }
        Self { priorities: IdMap::default(), changes, step: 0, steps }
    }

    /// Picks a process by the priority of the thread that its next step belongs to.
    pub(super) fn pick_by(
        &mut self,
        enabled: &[Process],
        thread: impl Fn(Process) -> usize,
        random: &mut SplitMix64,
    ) -> Process {
        let process = highest(enabled, |process| {
            *self.priorities.entry(thread(process)).or_insert_with(|| CHANGES + random.below(1 << 31))
        });
        if process.is_environment() {
            self.priorities.remove(&thread(process));
        }

        if let Some(priority) = self.changes.iter().position(|step| *step == self.step) {
            self.priorities.insert(thread(process), priority);
        }
        self.step += 1;
        process
    }
}

impl Scheduler for Pct {
    fn pick(&mut self, _: &World, enabled: &[Process], random: &mut SplitMix64) -> Process {
        self.pick_by(enabled, Process::index, random)
    }

    fn expected_steps(&self) -> Option<u64> {
        Some(self.steps as u64)
    }
}
