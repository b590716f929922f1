//! What an execution has allocated, and by whom. That names a word of memory in every execution, which its address does not.
//!
//! The name of a word consists of the task that allocated it, a hash of the calls that led there, and its offset.

use crate::ids::Process;
use std::collections::BTreeMap;

/// One allocation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Block {
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) by: Process,
    /// The hash of the calls that made it.
    pub(super) place: u64,
    /// The engine or a handle of `delay` has made it.
    pub(super) is_ours: bool,
    /// If it is a lock of `delay`, where the user's value begins and ends in it.
    pub(super) guards: Option<(usize, usize)>,
}

/// The two counts at the start of an `Arc`.
const COUNTS: usize = 2 * size_of::<usize>();

impl Block {
    /// Whether the World knows all that this word stands for: the counts of our handles, and the insides of our locks.
    fn is_own(&self, address: usize) -> bool {
        if address < self.start + COUNTS {
            self.is_ours
        } else {
            self.guards.is_some_and(|(from, to)| !(from..to).contains(&address))
        }
    }
}

/// The blocks by their starts. One that was freed stays until its memory is allocated again.
#[derive(Debug, Default)]
pub(super) struct Heap {
    blocks: BTreeMap<usize, Block>,
    /// A cache of `delay`'s own words, each in the slot of its address. The majority of atomic operations are on these.
    own: [usize; 31],
}

impl Heap {
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Whether a word is one of `delay`'s own.
    pub(super) fn is_own(&mut self, address: usize) -> bool {
        let slot = address / COUNTS % self.own.len();
        if self.own[slot] != address && self.block_of(address).is_some_and(|block| block.is_own(address)) {
            self.own[slot] = address;
        }
        self.own[slot] == address
    }

    pub(super) fn add(&mut self, block: Block) {
        self.own
            .iter_mut()
            .filter(|address| (block.start..block.end).contains(address))
            .for_each(|address| *address = 0);
        // An allocator mostly hands out what was just freed.
        if let Some(old) = self.blocks.get_mut(&block.start).filter(|old| old.end >= block.end) {
            *old = block;
            return;
        }
        while let Some(start) = self.last_before(block.end).filter(|old| old.end > block.start).map(|old| old.start) {
            self.blocks.remove(&start);
        }
        self.blocks.insert(block.start, block);
    }

    pub(super) fn block_of(&self, address: usize) -> Option<Block> {
        self.last_before(address + 1).filter(|block| address < block.end)
    }

    fn last_before(&self, end: usize) -> Option<Block> {
        self.blocks.range(..end).next_back().map(|(_, block)| *block)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_words_are_forgotten_with_their_block() {
        let (mut heap, lock) = (
            Heap::default(),
            Block { start: 64, end: 128, by: Process::BODY, place: 0, is_ours: false, guards: Some((96, 112)) },
        );
        heap.add(lock);
        assert_eq!([64, 80, 96, 112].map(|address| heap.is_own(address)), [false, true, false, true]);
        heap.add(Block { is_ours: true, guards: None, ..lock });
        assert_eq!([64, 80, 96, 112].map(|address| heap.is_own(address)), [true, false, false, false]);
    }

    #[test]
    fn a_block_takes_the_place_of_all_that_it_overlaps() {
        let mut heap = Heap::default();
        for (place, (start, end)) in (0..).zip([(0, 16), (16, 32), (32, 48), (48, 64), (24, 40)]) {
            heap.add(Block { start, end, by: Process::BODY, place, is_ours: false, guards: None });
        }
        let places = [8, 16, 24, 39, 40, 48, 64].map(|address| heap.block_of(address).map(|block| block.place));
        assert_eq!(places, [Some(0), None, Some(4), Some(4), None, Some(3), None]);
    }
}
