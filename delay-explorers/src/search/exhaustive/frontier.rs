//! States with choices left: what SES holds on its stack, and what waits for a larger bound.

use super::paths::{Node, Paths};
use delay_core::live::Live;
use delay_formats::{hash::Fingerprint, verdict::Deviation};
use std::{ops::Range, sync::Arc};

/// A state with choices left, on the way down.
#[derive(Clone, Copy, Debug)]
pub(super) struct Frame {
    pub(super) state: Fingerprint,
    /// Transitions of this state executed so far: i in Figure 5.
    pub(super) executed: u32,
    /// |Choices(s)|.
    pub(super) choices: u32,
    /// Delays to the last executed transition, or to the first one: n in Figure 5.
    pub(super) delays: u32,
    /// True if the state's choices cost no delays.
    pub(super) is_free: bool,
}

/// A state that waits, as small as can be: there may be as many as there are states. All else follows from its path.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry {
    pub(super) node: Node,
    pub(super) executed: u32,
    /// Half of the state's short fingerprint: that the program comes here again is looked at.
    pub(super) check: u32,
}

impl Entry {
    pub(super) fn of(frame: &Frame, node: Node) -> Self {
        let Frame { state, executed, .. } = *frame;
        Self { node, executed, check: Self::check(state) }
    }

    /// What an entry keeps of a state's fingerprint.
    pub(super) fn check(state: Fingerprint) -> u32 {
        (state.short() >> 32) as u32
    }

    /// The delays to the last executed transition, or to the state if there was none, by those on the way to it.
    pub(super) fn delays(&self, spent: &[Deviation], live: &Live<'_>) -> u32 {
        let free = live.free_steps().iter().map(|step| live.path()[*step as usize].alternative).sum::<u32>();
        Deviation::sum(spent) - free + if live.is_free_choice() { 0 } else { self.executed.saturating_sub(1) }
    }
}

/// States that wait, in the order in which they are taken up, and the paths that lead to them.
#[derive(Debug, Default)]
pub(in crate::search) struct Frontier {
    pub(super) entries: Vec<Entry>,
    pub(super) paths: Arc<Paths>,
}

impl Frontier {
    /// For each entry, the delays on the way to its next transition, and where that stands in the execution.
    pub(super) fn deviations(&self) -> impl Iterator<Item = (Vec<Deviation>, u32)> {
        self.entries.iter().map(|entry| {
            let (mut deviations, step) = self.paths.deviations(entry.node);
            // One delay past the last executed transition, or the first one if none was.
            if entry.executed > 0 {
                deviations.push(Deviation { step, delays: entry.executed });
            }
            (deviations, step)
        })
    }

    /// What is left of it when only these entries are.
    pub(super) fn keep(&mut self, ranges: &[Range<usize>]) {
        self.entries = ranges.iter().flat_map(|range| self.entries[range.clone()].iter().copied()).collect();
    }
}
