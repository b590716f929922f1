//! What an execution has allocated, and by whom. That names a word of memory in every execution, which its address does not.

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
}

/// The blocks by their starts. One that was freed stays until its memory is allocated again.
#[derive(Debug, Default)]
pub(super) struct Heap(BTreeMap<usize, Block>);

impl Heap {
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    pub(super) fn add(&mut self, block: Block) {
        while let Some(start) = self.last_before(block.end).filter(|old| old.end > block.start).map(|old| old.start) {
            self.0.remove(&start);
        }
        self.0.insert(block.start, block);
    }

    pub(super) fn block_of(&self, address: usize) -> Option<Block> {
        self.last_before(address + 1).filter(|block| address < block.end)
    }

    fn last_before(&self, end: usize) -> Option<Block> {
        self.0.range(..end).next_back().map(|(_, block)| *block)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_takes_the_place_of_all_that_it_overlaps() {
        let mut heap = Heap::default();
        for (place, (start, end)) in (0..).zip([(0, 16), (16, 32), (32, 48), (48, 64), (24, 40)]) {
            heap.add(Block { start, end, by: Process::BODY, place, is_ours: false });
        }
        let places = [8, 16, 24, 39, 40, 48, 64].map(|address| heap.block_of(address).map(|block| block.place));
        assert_eq!(places, [Some(0), None, Some(4), Some(4), None, Some(3), None]);
    }
}
