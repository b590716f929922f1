//! PCTCP: PCT whose threads are chains of causally ordered events, built as the execution runs.
//!
//! Source: Kulahcioglu Ozkan, Majumdar, Niksic, Tabaei Befrouei, Weissenbacher, "Randomized testing of distributed systems with
//! probabilistic guarantees", OOPSLA 2018, with the chain partition of Agarwal and Garg.
//!
//! Departures, besides those of `pct.rs`:
//! - An event is a step of a task, not a message. It follows the task's previous step and the step that enabled it.
//! - A chain's priority drops after the step at a change point, not before it.

use super::{pct::Pct, scheduler::Scheduler};
use delay_core::{ids::Process, random::SplitMix64, world::World};
use delay_formats::hash::IdMap;

pub(super) struct Pctcp {
    pct: Pct,
    chains: Chains,
    /// The chain of each task's next step, once it is enabled.
    pending: IdMap<Process, usize>,
    /// The vector clock of each task's latest event: how many events of each chain it follows or is.
    clocks: IdMap<Process, Vec<u32>>,
    /// The vector clock of the last step.
    last: Vec<u32>,
}

impl Pctcp {
    pub(super) fn new(steps: usize, random: &mut SplitMix64) -> Self {
        let pct = Pct::new(steps, random);
        Self { pct, chains: Chains::default(), pending: IdMap::default(), clocks: IdMap::default(), last: Vec::new() }
    }
}

impl Scheduler for Pctcp {
    fn pick(&mut self, _: &World, enabled: &[Process], random: &mut SplitMix64) -> Process {
        for task in enabled.iter().filter(|process| !process.is_environment()) {
            self.pending.entry(*task).or_insert_with(|| {
                let clock = self.clocks.entry(*task).or_default();
                clock.resize(self.chains.lengths.len() + 1, 0);
                for (own, last) in clock.iter_mut().zip(&self.last) {
                    *own = (*own).max(*last);
                }
                let chain = self.chains.choose(clock);
                self.chains.lengths[chain] += 1;
                clock[chain] += 1;
                chain
            });
        }
        let chain = |process: Process| self.pending.get(&process).copied().unwrap_or(process.index());
        let process = self.pct.pick_by(enabled, chain, random);
        self.pending.remove(&process);
        self.last.clone_from(self.clocks.entry(process).or_default());
        process
    }

    fn expected_steps(&self) -> Option<u64> {
        self.pct.expected_steps()
    }
}

#[derive(Default)]
struct Chains {
    lengths: Vec<u32>,
    /// Level i has at most i + 1 chains, whose last events are concurrent.
    levels: Vec<Vec<usize>>,
}

impl Chains {
    /// Returns the chain, possibly a new one, for an event with these predecessors.
    fn choose(&mut self, clock: &[u32]) -> usize {
        let fits = |chain: &usize| clock[*chain] == self.lengths[*chain];
        let open = self.levels.iter().enumerate().position(|(at, level)| level.len() <= at || level.iter().any(fits));
        let at = open.unwrap_or_else(|| {
            self.levels.push(Vec::new());
            self.levels.len() - 1
        });
        let chain = if let Some(place) = self.levels[at].iter().position(fits) {
            let chain = self.levels[at].remove(place);
            if self.levels[at].iter().any(fits) {
                self.levels.swap(at - 1, at);
            }
            chain
        } else {
            self.lengths.push(0);
            self.lengths.len() - 1
        };
        self.levels[at].push(chain);
        chain
    }
}
