//! Audit of an exhausted search: is what counted as visited what it seemed?
//!
//! Two states with one fingerprint must have one future. They have not if tasks share memory that the engine does not
//! see, or if a checkpoint leaves part of the state out. Executing a path again cannot show that: it does the same again.
//! So some of the executions that were cut short at a visited state are walked to their end after all, and every state
//! on the way must have been visited. And a process that has seen the same must wait for the same.
//!
//! Invariant: the audit changes no count of the coverage statement; it can only take the statement back.

use super::{halt::Halt, visited::Visited};
use crate::{any::AnyExplorer, search::execution::cursor::Cursor};
use delay_core::{
    live::{Footprint, Live, Status},
    world::Choice,
};
use delay_formats::{hash::IdMap, verdict::Deviation};

/// The maximum number of executions that are kept for the audit.
const HITS_MAX: usize = 256;

/// The maximum number of histories whose shapes are remembered. Those met later are not compared.
const SHAPES_MAX: usize = 1 << 20;

/// Steps an execution is walked on.
const WALK_MAX: u32 = 10_000;

/// Steps it is walked on where it goes round, at least.
const ROUND: u32 = 100;

/// An execution that was cut short at a visited state.
#[derive(Debug)]
pub(super) struct Hit {
    pub(super) path: Box<[Choice]>,
    pub(super) spent: Box<[Deviation]>,
    /// The explorer at its end.
    pub(super) explorer: AnyExplorer,
}

impl Hit {
    /// Walks it to its end along the explorer, or until it has gone round for as long as it took to get there: what is left out of the
    /// states may be how often. Says where the execution stands then.
    ///
    /// # Errors
    /// A state on the way was not visited.
    pub(super) fn walk_on(&self, live: &mut Live<'_>, visited: &impl Visited) -> Result<Status, Halt> {
        let mut explorer = self.explorer.clone();
        live.go_to(&self.path, &[]).map_err(Halt::Diverged)?;
        let (mut met, mut last_new, mut mover) = (IdMap::default(), 0, None);
        for steps in 0..WALK_MAX {
            if live.status() != Status::Running || steps > 2 * last_new + ROUND {
                break;
            }
            let cursor = Cursor::at(live.world(), explorer).map_err(Halt::Unsound)?;
            let status = live.step(mover.map_or(cursor.choice(), |process| Choice { process, alternative: 0 }));
            explorer = cursor.into_explorer();
            explorer.tell(live.world().events());
            let world = live.world();
            mover = world.reduction().next_mover();
            // Which of several copies comes to its choice first depends on their names.
            if mover.is_some() || world.ledger.assumptions.has_movers() && world.state.choosing().is_some() {
                continue;
            }
            let state = live.symmetry().key();
            if met.insert(state, steps).is_none() {
                last_new = steps;
            }
            if status != Status::Violated && !visited.contains(state) {
                let expected = "a state that was visited, as after the same state before";
                return Err(Halt::Diverged(live.divergence_here(expected, "another state")));
            }
        }
        Ok(live.status())
    }
}

/// A sample of the executions that were cut short, evenly spread.
#[derive(Debug)]
pub(super) struct Audit {
    pub(super) hits: Vec<Hit>,
    seen: u64,
    /// One of so many is kept, next this one.
    stride: u64,
    next_hit: u64,
    /// What a process waits for after each history.
    shapes: IdMap<u64, u64>,
    /// The number of the next state whose path is executed live.
    next: u64,
}

/// Of the states that are reached by what was learnt, the first so many are reached live too; later, one for each so many
/// of those before it.
const VERIFIED: u64 = 64;

impl Default for Audit {
    fn default() -> Self {
        Self { hits: Vec::new(), seen: 0, stride: 1, next_hit: 1, shapes: IdMap::default(), next: 0 }
    }
}

impl Audit {
    /// Whether a process waits for what it waited for when it had seen the same before.
    #[inline]
    pub(super) fn agrees(&mut self, footprint: &Footprint) -> bool {
        if footprint.is_foreign || self.shapes.len() >= SHAPES_MAX {
            return true;
        }
        *self.shapes.entry(footprint.history).or_insert(footprint.shape) == footprint.shape
    }

    /// Whether the path to the state with this number is to be executed live: many at first, then ever fewer.
    #[inline]
    pub(super) fn is_due(&mut self, states: u64) -> bool {
        let is_due = states >= self.next;
        if is_due {
            self.next = states + 1 + states / VERIFIED;
        }
        is_due
    }

    /// An execution is cut short here.
    #[inline]
    pub(super) fn hit(&mut self, hit: impl FnOnce() -> Hit) {
        self.seen += 1;
        if self.seen == self.next_hit {
            self.next_hit += self.stride;
            self.keep(hit());
        }
    }

    fn keep(&mut self, hit: Hit) {
        if self.hits.len() == HITS_MAX {
            self.hits = self.hits.drain(..).skip(1).step_by(2).collect();
            self.stride *= 2;
        }
        self.hits.push(hit);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bounded_number_of_hits_is_kept_from_all_over() {
        let (mut audit, explorer) = (Audit::default(), crate::registry::by_name("rtc", 0).unwrap());
        for number in 1..=10_000 {
            audit.hit(|| Hit {
                path: Box::default(),
                spent: Box::new([Deviation { step: number, delays: 1 }]),
                explorer: explorer.clone(),
            });
        }
        let kept: Vec<u32> = audit.hits.iter().map(|hit| hit.spent[0].step).collect();
        assert!(kept.len() <= HITS_MAX && kept.len() >= HITS_MAX / 2 - 1, "{}", kept.len());
        assert!(kept.is_sorted() && kept[0] < 200 && kept[kept.len() - 1] > 9_800, "{kept:?}");
    }
}
