//! The state cache: the fingerprints of the states that a search has visited, in a hash table that its threads share.
//!
//! Read [`slots`] first, which is the table itself: open addressing, without a lock. [`table`] gives each thread access, counts the keys,
//! and grows the table within a budget of bytes. Both take their synchronisation types only from `sync.rs`, so that loom can run the same
//! source under all orders that the memory model allows (`delay-explorers/tests/cache_model.rs`).
//!
//! Memory: a slot has as many 8-byte words as a key. A table grows when 7 of 8 slots are used: it doubles while it is below 1 GiB, and
//! then grows by 30%. So a 64-bit key takes 9.1 bytes in a full table, 18.3 in one that has just doubled, and at most 11.9 in one above 1
//! GiB. 100 million keys fit in 1 GiB, at 10.7 bytes each.
//!
//! A probe of a large table costs one load from memory, which bounds the speed of a search. The table has no `unsafe`
//! and so cannot prefetch, but `GLIBC_TUNABLES=glibc.malloc.hugetlb=1` gives it huge pages.
//!
//! A full cache stops the search, because going on without inserting would expand the same states for ever.

pub mod slots;
mod sync;
pub mod table;

/// What became of an insertion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Inserted {
    /// The key was not there, and is now.
    New,
    /// The key was there.
    Known,
    /// The key is not there, and the budget has no room for it.
    Full,
}

#[cfg(test)]
mod tests;
