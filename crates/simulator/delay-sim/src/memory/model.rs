//! The memory model: what plain accesses and atomic operations do to the clocks, the words and the shadow memory.
//!
//! This file knows nothing of schedules or reports, so that the tests can compare it with the axioms of C++20.

use super::{
    clocks::Threads,
    shadow::{Access, Conflict, Shadow},
    words::{Word, Words},
};
use std::{ops::Range, sync::atomic::Ordering};

/// An atomic word, with the value that real memory holds for it before an operation.
#[derive(Clone, Copy)]
pub(crate) struct Atomic {
    pub(crate) address: usize,
    pub(crate) bytes: usize,
    pub(crate) newest: u128,
}

impl Atomic {
    pub(super) fn range(self) -> Range<usize> {
        self.address..self.address + self.bytes
    }
}

/// What an atomic operation has done. A compare-and-swap that fails is a load.
#[derive(Clone, Copy)]
pub(crate) enum Operation {
    /// The age is 0 unless the load is stale.
    Load {
        age: usize,
    },
    Store(u128),
    Update(u128),
}

impl Operation {
    pub(super) fn access(self) -> Access {
        if matches!(self, Self::Load { .. }) { Access::AtomicRead } else { Access::AtomicWrite }
    }
}

#[derive(Clone, Default)]
pub(super) struct Model {
    pub(super) threads: Threads,
    pub(super) shadow: Shadow,
    /// How often all threads have waited for a timer.
    pub(super) clock_jumps: u32,
    words: Words,
}

impl Model {
    pub(super) fn word(&mut self, atomic: Atomic) -> (&mut Word, &mut Threads) {
        (self.words.get(atomic.range(), atomic.newest, self.clock_jumps, &mut self.threads), &mut self.threads)
    }

    /// The running thread reads, writes or frees `range` without atomics. Returns the earlier access that conflicts with that, if any.
    #[inline]
    pub(super) fn access(&mut self, range: Range<usize>, access: Access) -> Option<Conflict> {
        let found = self.shadow.access(range.clone(), access, self.threads.now(), self.threads.clock());
        if found.has_atomics && access.writes() {
            self.words.forget(range);
        }
        found.conflict
    }

    /// The running thread has done an atomic `operation`.
    pub(super) fn operate(&mut self, atomic: Atomic, operation: Operation, ordering: Ordering) -> Option<Conflict> {
        let word = self.words.get(atomic.range(), atomic.newest, self.clock_jumps, &mut self.threads);
        let threads = &mut self.threads;
        match operation {
            Operation::Load { age } => word.read(threads, age, ordering),
            Operation::Update(_) => word.read(threads, 0, ordering),
            Operation::Store(_) => {}
        }
        // The access itself comes after what the operation acquires, and is part of what the operation releases.
        let found = self.shadow.access(atomic.range(), operation.access(), threads.now(), threads.clock());
        if let Operation::Store(value) | Operation::Update(value) = operation {
            word.write(threads, value, ordering, matches!(operation, Operation::Update(_)));
        }
        found.conflict
    }

    /// The allocator or the kernel may hand `range` to any thread, and we do not see the lock that orders the two owners.
    pub(super) fn forget(&mut self, range: Range<usize>) {
        self.shadow.forget(range.clone());
        self.words.forget(range);
    }
}
