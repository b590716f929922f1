//! The ready processes, in the explorer's order.

use crate::wire::{Explorer, mix};
use std::collections::BTreeMap;

/// For how many steps of others a ready process waits at most.
const PATIENCE: u32 = 100_000;

/// Where a process joins the queue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Turn {
    First,
    /// After the one that is first now.
    Next,
    /// Where the explorer puts it.
    Ranked,
    Last,
    Delayed,
}

pub(super) struct Queue {
    explorer: Explorer,
    /// Processes and the steps at which they joined, by turn, rank and arrival.
    ready: BTreeMap<(Turn, u64, u64), (usize, u32)>,
    arrivals: u64,
}

impl Queue {
    pub(super) fn new(explorer: Explorer) -> Self {
        Self { explorer, ready: BTreeMap::new(), arrivals: 0 }
    }

    pub(super) fn len(&self) -> usize {
        self.ready.len()
    }

    /// `hash` and `nth` identify the process and its step, so a random rank does not depend on what others do.
    pub(super) fn push(&mut self, process: usize, turn: Turn, (hash, nth): (u64, u32), step: u32) {
        self.arrivals += 1;
        let rank = match (turn, self.explorer) {
            (Turn::Ranked, Explorer::Rtc) => !self.arrivals,
            (Turn::Ranked, Explorer::Prr) => mix(hash, nth.into()),
            (Turn::Ranked, Explorer::Ordered) => hash,
            _ => 0,
        };
        if turn == Turn::Next
            && let Some((_, first)) = self.ready.pop_first()
        {
            self.ready.insert((Turn::First, 0, 0), first);
        }
        self.ready.insert((turn, rank, self.arrivals), (process, step));
    }

    pub(super) fn pop(&mut self) -> Option<usize> {
        self.ready.pop_first().map(|(_, (process, _))| process)
    }

    /// Puts the process first that has waited longest, if that is too long.
    pub(super) fn promote_starving(&mut self, step: u32) -> bool {
        let oldest = self.ready.iter().min_by_key(|(_, (_, since))| *since);
        let Some((&key, &entry)) = oldest.filter(|(_, (_, since))| step - since > PATIENCE) else { return false };
        self.ready.remove(&key);
        self.ready.insert((Turn::First, 0, key.2), entry);
        true
    }

    /// The processes that were stopped in the middle of their work.
    pub(super) fn interrupted(&self) -> impl Iterator<Item = usize> {
        self.ready.iter().filter(|((turn, ..), _)| *turn != Turn::Ranked).map(|(_, (process, _))| *process)
    }

    pub(super) fn retain(&mut self, keep: impl Fn(usize) -> bool) {
        self.ready.retain(|_, (process, _)| keep(*process));
    }
}
