//! Carries out a sweep: delays once at each of many places (`places.rs`) in one execution.
//! `crates/simulator/delay-driver/src/search/strategies/sweeps.rs` defines and plans sweeps.
//!
//! After a delay the others wait, so the next places have nobody to let pass. But until the delayed process uses a
//! word that they have used meanwhile, the same delay at any of those places would have done the same. So it counts
//! for them too.

use super::{log::Entry, races::Use, table::Table};
use crate::wire::{Kind, SOCKETS, Visit, delay};

#[derive(Default)]
pub(crate) struct Sweep {
    /// By place, how many more steps there until it deviates.
    left: Table<u64, u32>,
    pub(crate) done: Vec<u64>,
    /// By process, the step at which it was delayed.
    delayed: Table<u32, u32>,
    /// That step of the running process, while its delay still counts for its places.
    counts_since: Option<u32>,
    /// By address and use, the last step while a process was delayed.
    used: Table<usize, [u32; 3]>,
}

impl Sweep {
    pub(crate) fn new(visits: &[Visit]) -> Self {
        Self { left: visits.iter().map(|visit| (visit.place, visit.nth)).collect(), ..Self::default() }
    }

    /// Counts a step at `place`, and returns whether it is the one to delay.
    fn is_due(&mut self, place: u64) -> bool {
        let Some(visits) = self.left.get_mut(&place) else { return false };
        *visits -= 1;
        *visits == 0 && {
            self.left.remove(&place);
            self.done.push(place);
            true
        }
    }

    /// The alternative for this step, or 0.
    pub(crate) fn alternative(&mut self, entry: &Entry) -> u32 {
        if self.left.is_empty() || entry.alternatives == 0 && self.counts_since.is_none() {
            return 0;
        }
        let is_due = entry.place_before().is_some_and(|place| self.is_due(place));
        if entry.alternatives == 0 {
            return 0;
        }
        if is_due {
            self.delayed.extend((entry.kind != Kind::Choice).then_some((entry.process, entry.step)));
            return delay::LONG;
        }
        let is_atomic = entry.kind.is_operation() && entry.address > SOCKETS;
        if is_atomic && self.is_due(entry.place_after()) { delay::AFTER } else { 0 }
    }

    /// `process` has the next turn, and so many `others` are ready.
    pub(crate) fn begin_turn(&mut self, process: u32, others: usize) {
        self.counts_since = self.delayed.remove(&process).filter(|_| others == 0);
    }

    pub(crate) fn touch(&mut self, address: usize, usage: Use, step: u32) {
        if !self.delayed.is_empty() {
            self.used.entry(address).or_default()[usage as usize] = step;
        }
        self.counts_since.take_if(|since| {
            let mut uses = self.used.get(&address).into_iter().flatten().zip(Use::ALL);
            uses.any(|(last, theirs)| *last >= *since && theirs.conflicts_with(usage))
        });
    }
}
