//! The ready processes, in the explorer's order.

use crate::wire::{Explorer, mix};
use std::collections::BTreeMap;

/// For how many steps of others a ready process waits at most.
const PATIENCE: u32 = 100_000;

/// The same once a process has starved, and for a delayed one then. A turn may come at a bad moment, so it takes many.
const PATIENCE_AGAIN: u32 = 500;
const PATIENCE_AGAIN_DELAYED: u32 = 10_000;

/// The scheduler looks for a starving process once in this many steps. It is a power of two.
const LOOK_PERIOD: u64 = 1024;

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

pub(crate) struct Queue {
    explorer: Explorer,
    /// Processes and the steps at which they joined, by turn, rank and arrival.
    ready: BTreeMap<(Turn, u64, u64), (usize, u32)>,
    arrivals: u64,
    has_starved: bool,
}

impl Queue {
    pub(crate) fn new(explorer: Explorer) -> Self {
        Self { explorer, ready: BTreeMap::new(), arrivals: 0, has_starved: false }
    }

    pub(crate) fn len(&self) -> usize {
        self.ready.len()
    }

    pub(super) fn processes(&self) -> impl Iterator<Item = usize> {
        self.ready.values().map(|(process, _)| *process)
    }

    pub(crate) fn has_only_delayed(&self) -> bool {
        self.ready.keys().next().is_none_or(|(turn, ..)| *turn == Turn::Delayed)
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

    pub(crate) fn pop(&mut self) -> Option<usize> {
        self.ready.pop_first().map(|(_, (process, _))| process)
    }

    /// Whether to look for a starving process now. Once there was one, the looks keep no beat: a loop that fell in
    /// with it would be stopped at the same line each time, perhaps with its lock held.
    pub(super) fn is_time_to_look(&self, step: u32) -> bool {
        if self.has_starved { mix(0, step.into()) } else { step.into() }.is_multiple_of(LOOK_PERIOD)
    }

    /// No step from `step + 1` to the result is a [time to look](Self::is_time_to_look).
    pub(super) fn last_step_before_look(&self, step: u32) -> u32 {
        if self.has_starved { step } else { step | (LOOK_PERIOD as u32 - 1) }
    }

    /// Puts the process first that has waited longest, if that is too long.
    pub(super) fn promote_starving(&mut self, step: u32) -> Option<usize> {
        let patience = |turn| match turn {
            _ if !self.has_starved => PATIENCE,
            Turn::Delayed => PATIENCE_AGAIN_DELAYED,
            _ => PATIENCE_AGAIN,
        };
        let starving = self.ready.iter().filter(|((turn, ..), (_, since))| step - since > patience(*turn));
        let (&key, &entry) = starving.min_by_key(|(_, (_, since))| *since)?;
        self.ready.remove(&key);
        self.has_starved = true;
        self.ready.insert((Turn::First, 0, key.2), entry);
        Some(entry.0)
    }

    /// The processes that were stopped in the middle of their work.
    pub(crate) fn interrupted(&self) -> impl Iterator<Item = usize> {
        self.ready.iter().filter(|((turn, ..), _)| *turn != Turn::Ranked).map(|(_, (process, _))| *process)
    }

    pub(crate) fn retain(&mut self, keep: impl Fn(usize) -> bool) {
        self.ready.retain(|_, (process, _)| keep(*process));
    }
}
