//! The ready processes, in the explorer's order.

use crate::wire::{Explorer, mix};
use std::collections::{BTreeMap, BTreeSet};

/// For how many steps of others a ready process waits at most.
const PATIENCE: u32 = 100_000;

/// The same for one that has starved before. Its turn may have come at a bad moment, so it needs many.
const PATIENCE_AGAIN: u32 = 1_000;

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
    /// Processes and the steps until which they will wait, by turn, rank and arrival.
    ready: BTreeMap<(Turn, u64, u64), (usize, u32)>,
    arrivals: u64,
    starved: BTreeSet<usize>,
}

impl Queue {
    pub(super) fn new(explorer: Explorer) -> Self {
        Self { explorer, ready: BTreeMap::new(), arrivals: 0, starved: BTreeSet::new() }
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
        let patience = if turn != Turn::Delayed && self.starved.contains(&process) { PATIENCE_AGAIN } else { PATIENCE };
        self.ready.insert((turn, rank, self.arrivals), (process, step + patience));
    }

    pub(super) fn pop(&mut self) -> Option<usize> {
        self.ready.pop_first().map(|(_, (process, _))| process)
    }

    /// Whether to look for a starving process now. Once there was one, the looks keep no beat: a loop that fell in
    /// with it would be stopped at the same line each time, perhaps with its lock held.
    pub(super) fn is_time_to_look(&self, step: u32) -> bool {
        if self.starved.is_empty() { step.into() } else { mix(0, step.into()) }.is_multiple_of(1024)
    }

    /// Puts the process first that has waited longest, if that is too long.
    pub(super) fn promote_starving(&mut self, step: u32) -> bool {
        let oldest = self.ready.iter().min_by_key(|(_, (_, until))| *until);
        let Some((&key, &entry)) = oldest.filter(|(_, (_, until))| step > *until) else { return false };
        self.ready.remove(&key);
        self.starved.insert(entry.0);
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
