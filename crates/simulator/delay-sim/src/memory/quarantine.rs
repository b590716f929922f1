//! Keeps freed blocks from the allocator for a while, so that a later use finds poison and not another object.

use std::{collections::VecDeque, ops::Range};

/// Fills freed memory. Memory that is full of this byte is not a valid pointer, `bool` or UTF-8 string.
pub(crate) const POISON: u8 = 0xde;

/// A larger block returns to the allocator at once.
pub(crate) const BLOCK_BYTES_MAX: usize = 64 << 10;

/// The oldest blocks return to the allocator when all together are larger than this.
const BYTES_MAX: usize = 512 << 10;

#[derive(Default)]
pub(super) struct Quarantine {
    /// The oldest block comes first.
    blocks: VecDeque<Range<usize>>,
    bytes: usize,
}

impl Quarantine {
    pub(super) fn add(&mut self, block: Range<usize>) {
        self.bytes += block.len();
        self.blocks.push_back(block);
    }

    /// Removes the oldest block, if the quarantine is over its limit.
    pub(super) fn evict(&mut self) -> Option<Range<usize>> {
        let block = if self.bytes > BYTES_MAX { self.blocks.pop_front()? } else { return None };
        self.bytes -= block.len();
        Some(block)
    }

    /// This looks at every block, so callers ask only about an `address` at which they have found poison.
    pub(super) fn holds(&self, address: usize) -> bool {
        self.blocks.iter().any(|block| block.contains(&address))
    }
}
