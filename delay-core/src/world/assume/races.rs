//! Races: notices that an op which was joined to a step, or is part of a mover (`world/state/reduction.rs`), does not commute with
//! an op of another task.
//!
//! The table lives as long as the search and ignores the order of uses. Each distinct step is made on the World at least once,
//! so the table is whole even where steps are looked up and states are merged.
//!
//! # When an op races
//!
//! A step may hold right-movers, then one other op that *commits* it, and then left-movers (Lipton, 1975). An op after
//! the commit is *joined* to the step. A joined op races if another task has a use of the same part of an object that
//! could have come first with a different result:
//!
//! - A write, such as a send, `notify_one`, `try_lock` or an announcement, races with any use.
//! - A read, such as an empty `try_recv`, `borrow`, `is_finished` or a look at the clock, races with a change.
//! - A give, such as an unlock, a dropped handle or the end of a task, races with a read or a write, but not with an op
//!   that waits for it.
//! - A settled read, such as a refused send or a `try_recv` that finds a message, races with nothing.
//!
//! The right-movers are a start, a yield, a join, a receive from an unbounded mailbox, and a timer if the program reads
//! no clock. An abort, a second run of `observe`s, and a send or announcement on a node that may crash are never
//! joined.
//!
//! A send that waits for capacity counts as a use, because an early `try_send` could keep it waiting for good. If
//! another task takes permits, a give also races with a read by its own task, because a waiter may be handed the permit
//! and give up later.
//!
//! Because the table ignores order, it may split more steps than necessary, and it is complete only when the search is.
//! The workers of a search merge their tables after each bound. A resumed search fills a new table from the paths that
//! it walks.

use super::{Assumption, Assumptions};
use crate::{
    ids::Process,
    world::op::{Place, Usage},
};
use delay_formats::{
    hash::IdMap,
    settings::splits::{Class, Key},
};

/// The parts of an object. Uses of different aspects do not race.
pub mod aspect {
    /// Messages, permits, a value.
    pub const CONTENTS: u8 = 0;
    /// Room for more.
    pub const ROOM: u8 = 1;
    /// The messages of a broadcast that some receiver has yet to take.
    pub const KEPT: u8 = 2;
    pub const SENDERS: u8 = 3;
    pub const RECEIVERS: u8 = 4;
    /// How many handles there are, beyond whether there is one.
    pub const HANDLES: u8 = 5;
    /// The node that an endpoint is bound on.
    pub const HOST: u8 = 6;
    /// The order of what is sent from an endpoint.
    pub const OUTBOX: u8 = 7;
    /// The stores of a node, which count as one.
    pub const STORES: u8 = 8;
}

/// How an aspect is used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Use {
    Read,
    /// A read whose result no other task can change any more.
    Settled,
    Write,
    /// A change that at most enables an op that waits.
    Give,
    /// A change by an op that waits until it is possible.
    Take,
}

impl Use {
    /// Whether it matters that a later use by another task cannot come before this one.
    pub(in crate::world) fn races_with(self, later: Self) -> bool {
        match self {
            Self::Settled => false,
            Self::Read => !matches!(later, Self::Read | Self::Settled),
            Self::Give => !matches!(later, Self::Give | Self::Take),
            Self::Write | Self::Take => true,
        }
    }
}

/// One use of a place.
#[derive(Clone, Copy, Debug)]
pub(in crate::world) struct Entry<P = Process> {
    pub(in crate::world) aspect: u8,
    pub(in crate::world) how: Use,
    /// The split or the mover that is at stake if it races.
    pub(in crate::world) joined: Option<Key>,
    /// None for several tasks.
    pub(in crate::world) by: Option<P>,
}

/// The uses of each place, by canonical names. The workers of a search merge theirs: after a `checkpoint`, one may go on where another has been.
#[derive(Clone, Debug, Default)]
pub struct Races(IdMap<u64, Vec<Entry<u64>>>);

/// The same by ids, to tell quickly that a use is not new.
#[derive(Debug)]
pub(in crate::world) struct Entered {
    by_place: Vec<Vec<Entry>>,
    /// Uses that were found covered, packed, by their hash. Nearly every op finds its own here.
    recent: Box<[u128; 1024]>,
}

impl Default for Entered {
    fn default() -> Self {
        Self { by_place: Vec::new(), recent: Box::new([u128::MAX; 1024]) }
    }
}

impl Entered {
    /// Where a use stands among the recent ones, and as what.
    #[inline(always)]
    fn pack(place: Place, Entry { aspect, how, joined, by }: Entry) -> (usize, u128) {
        let key = joined.map_or(0, |key| u64::from(key.number()) << 32 | 1 << 16);
        let what = key | u64::from(by.is_some()) << 17 | u64::from(aspect) << 8 | how as u64;
        let whose = (place.index() as u64) << 32 | u64::from(by.map_or(0, Process::number));
        let hash = what.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(whose.wrapping_mul(0xc2b2_ae3d_27d4_eb4f));
        ((hash >> 54) as usize, u128::from(what) << 64 | u128::from(whose))
    }

    #[inline(always)]
    pub(in crate::world) fn is_recent(&self, place: Place, new: Entry) -> bool {
        let (at, packed) = Self::pack(place, new);
        self.recent[at] == packed
    }

    pub(in crate::world) fn covers(&mut self, place: Place, new: Entry) -> bool {
        let covers = |known: &Entry| known.is_like(new) && (known.by.is_none() || known.by == new.by);
        let is_covered = self.by_place.get(place.index()).is_some_and(|entries| entries.iter().any(covers));
        if is_covered {
            let (at, packed) = Self::pack(place, new);
            self.recent[at] = packed;
        }
        is_covered
    }

    pub(in crate::world) fn add(&mut self, place: Place, new: Entry) {
        self.by_place.resize_with(self.by_place.len().max(place.index() + 1), Vec::new);
        new.add_to(&mut self.by_place[place.index()]);
    }
}

impl Assumptions {
    /// The uses so far.
    pub fn races(&self) -> &Races {
        &self.races
    }

    /// Adds the uses that another worker has seen.
    pub fn merge_races(&mut self, other: &Races) {
        for (place, entries) in &other.0 {
            for entry in entries {
                self.add_use(*place, *entry);
            }
        }
    }

    /// A task uses a word of memory that is not watched, both by their names. `key` would have it watched.
    pub(crate) fn note_memory(&mut self, word: u64, task: u64, usage: Usage, key: Key) {
        let how = match usage {
            Usage::Read => Use::Read,
            Usage::Give => Use::Give,
            Usage::Try | Usage::Write | Usage::Take => Use::Write,
        };
        self.add_use(word, Entry { aspect: aspect::CONTENTS, how, joined: Some(key), by: Some(task) });
    }

    /// Adds a use, and refutes what was assumed of those that it races with.
    pub(in crate::world) fn add_use(&mut self, place: u64, new: Entry<u64>) {
        let mut entries = self.races.0.remove(&place).unwrap_or_default();
        for known in
            entries.iter().filter(|known| known.aspect == new.aspect && (known.by != new.by || new.by.is_none()))
        {
            for (first, later) in [(known, &new), (&new, known)] {
                // A mover's send is possible already, so more room changes nothing.
                let has_room = (first.aspect, first.how, later.how) == (aspect::ROOM, Use::Take, Use::Give)
                    && first.joined.is_some_and(|key| key.class() == Class::Mover);
                if first.how.races_with(later.how) && !has_room {
                    self.note_race(first);
                }
            }
        }
        new.add_to(&mut entries);
        // What is given goes to a waiter, which may give up later. A look can tell that, even the giver's own.
        let uses = |how| entries.iter().filter(move |entry| (entry.aspect, entry.how) == (new.aspect, how));
        if uses(Use::Read).chain(uses(Use::Write)).next().is_some() {
            for give in uses(Use::Give).filter(|give| uses(Use::Take).any(|take| take.by != give.by)) {
                self.note_race(give);
            }
        }
        self.races.0.insert(place, entries);
    }

    fn note_race(&mut self, entry: &Entry<u64>) {
        if let Some(key) = entry.joined {
            self.refute(if key.class() == Class::Mover { Assumption::Mover(key) } else { Assumption::Joined(key) });
        }
    }
}

impl<P: Copy + PartialEq> Entry<P> {
    fn add_to(self, entries: &mut Vec<Self>) {
        match entries.iter_mut().find(|known| known.is_like(self)) {
            Some(known) => known.by = known.by.filter(|by| Some(*by) == self.by),
            None => entries.push(self),
        }
    }

    #[inline]
    fn is_like(&self, other: Self) -> bool {
        (self.aspect, self.how, self.joined) == (other.aspect, other.how, other.joined)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_race_between_the_uses_of_two_workers_is_noticed() {
        let [mut reads, mut writes] = [(); 2].map(|()| Assumptions::default());
        reads.add_use(0, Entry { aspect: 0, how: Use::Read, joined: Some(Class::Clock.key()), by: Some(1) });
        writes.add_use(0, Entry { aspect: 0, how: Use::Write, joined: None, by: None });
        assert!(reads.splits.lacking().is_empty() && writes.splits.lacking().is_empty());
        writes.merge_races(reads.races());
        assert!(writes.splits.lacking().has_class(Class::Clock));
    }
}
