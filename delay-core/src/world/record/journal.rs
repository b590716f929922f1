//! What a task did while it was polled, as data. The door (`world/door/mod.rs`) writes this journal, and learned execution applies
//! the journal again without the task. A *digest* sums up what an op told the task, if other tasks could influence that.
//!
//! Invariant: up to an entry with a digest, what a task does is a function of its state before. Where that is not so, the recorder
//! forces live execution.

use crate::world::op::Op;
use delay_formats::site::Site;

/// One op of a poll.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry {
    pub op: Op,
    pub site: Site,
    /// True if the op was answered with a slot to wait in.
    pub waits: bool,
}

/// The ops of a poll, each with a digest of what it told the task, if other tasks had a say in that.
#[derive(Debug, Default)]
pub struct Journal {
    entries: Vec<Entry>,
    digests: Vec<Option<u64>>,
    is_open: bool,
}

impl Journal {
    #[inline]
    pub(super) fn open(&mut self) {
        self.entries.clear();
        self.digests.clear();
        self.is_open = true;
    }

    /// What was written down. Nothing more is.
    #[inline]
    pub fn close(&mut self) -> (&[Entry], &[Option<u64>]) {
        self.is_open = false;
        (&self.entries, &self.digests)
    }

    /// How many entries there are.
    pub fn written(&self) -> usize {
        self.entries.len()
    }

    #[inline]
    pub(in crate::world) fn is_open(&self) -> bool {
        self.is_open
    }

    pub(in crate::world) fn write(&mut self, entry: Entry, digest: Option<u64>) {
        self.entries.push(entry);
        self.digests.push(digest);
    }
}
