//! Remembers the latest accesses to each eight bytes of memory, and finds the pairs that are a data race.
//!
//! Invariant: when a limit is reached, accesses are forgotten. That can hide a race, but cannot cause a false alarm.

use super::clocks::{Clock, Moment};
use crate::history::table::Table;
use std::ops::Range;

const CELL_BYTES: usize = 8;
const PAGE_BYTES: usize = 1 << 10;

/// How many accesses a cell remembers. An access replaces the weaker ones that happen before it, so most cells hold one or two.
const RECORDS: usize = 4;

/// At most 64 MiB of the program's memory are checked. Their records take four times that.
const PAGES_MAX: usize = (64 << 20) / PAGE_BYTES;

/// How many recently used pages are found without the hash table.
const RECENT_PAGES: usize = 64;

/// What an operation does to memory.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    #[default]
    Read,
    Write,
    AtomicRead,
    AtomicWrite,
    /// Freeing a block counts as writing all of it.
    Free,
}

impl Access {
    pub(super) fn writes(self) -> bool {
        !matches!(self, Self::Read | Self::AtomicRead)
    }

    pub(super) fn is_atomic(self) -> bool {
        matches!(self, Self::AtomicRead | Self::AtomicWrite)
    }

    fn conflicts_with(self, other: Self) -> bool {
        (self.writes() || other.writes()) && !(self.is_atomic() && other.is_atomic())
    }

    /// Whether each access that conflicts with `other` also conflicts with this one.
    fn includes(self, other: Self) -> bool {
        (self.writes() || !other.writes()) && (!self.is_atomic() || other.is_atomic())
    }
}

/// An earlier access that races with the present one, or that has freed the memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Conflict {
    /// One byte that both accesses touch.
    pub(super) address: usize,
    pub(super) moment: Moment,
    pub(super) access: Access,
}

/// What an access has found in the records of its memory.
#[derive(Clone, Copy, Default)]
pub(super) struct Found {
    pub(super) conflict: Option<Conflict>,
    /// Some of the memory has been used atomically.
    pub(super) has_atomics: bool,
}

#[derive(Clone, Copy, Default)]
struct Record {
    epoch: u32,
    thread: u16,
    /// One bit for each byte of the cell that the access has touched. An unused record has none.
    bytes: u8,
    access: Access,
}

impl Record {
    fn moment(self) -> Moment {
        Moment { thread: self.thread.into(), epoch: self.epoch }
    }

    fn is_like(self, other: Self) -> bool {
        (self.epoch, self.thread, self.access) == (other.epoch, other.thread, other.access)
    }
}

type Cell = [Record; RECORDS];
type Page = [Cell; PAGE_BYTES / CELL_BYTES];

#[derive(Clone)]
pub(super) struct Shadow {
    pages: Vec<Box<Page>>,
    /// The index of each page, by its address divided by [`PAGE_BYTES`].
    indices: Table<usize, usize>,
    /// Some entries of that table.
    recent: [(usize, usize); RECENT_PAGES],
}

impl Default for Shadow {
    fn default() -> Self {
        Self { pages: Vec::new(), indices: Table::default(), recent: [(usize::MAX, 0); RECENT_PAGES] }
    }
}

impl Shadow {
    #[inline]
    fn page(&mut self, number: usize, creates: bool) -> Option<&mut Page> {
        let recent = &mut self.recent[number % RECENT_PAGES];
        if recent.0 != number {
            let index = match self.indices.get(&number) {
                Some(index) => *index,
                None if creates && self.pages.len() < PAGES_MAX => {
                    self.pages.push(Box::new([Cell::default(); PAGE_BYTES / CELL_BYTES]));
                    *self.indices.entry(number).or_insert(self.pages.len() - 1)
                }
                None => return None,
            };
            *recent = (number, index);
        }
        Some(&mut self.pages[recent.1])
    }

    /// Calls `visit` with each cell in `range`, the cell's address, and the mask of its bytes that lie in the range. Skips the pages
    /// without any record, unless it `creates` those.
    #[inline]
    fn visit(&mut self, range: Range<usize>, creates: bool, mut visit: impl FnMut(&mut Cell, usize, u8)) {
        let mut at = range.start;
        while at < range.end {
            let end = range.end.min((at | (PAGE_BYTES - 1)).saturating_add(1));
            if let Some(page) = self.page(at / PAGE_BYTES, creates) {
                while at < end {
                    let (offset, length) = (at % CELL_BYTES, (CELL_BYTES - at % CELL_BYTES).min(end - at));
                    visit(
                        &mut page[at % PAGE_BYTES / CELL_BYTES],
                        at - offset,
                        (((1_u16 << length) - 1) << offset) as u8,
                    );
                    at += length;
                }
            }
            at = end;
        }
    }

    /// Checks and records an access of the thread that is at `now` and has this `clock`.
    #[inline]
    pub(super) fn access(&mut self, range: Range<usize>, access: Access, now: Moment, clock: &Clock) -> Found {
        let mut found = Found::default();
        // A large block returns to the allocator at once, so its records would never be read.
        let creates = access != Access::Free || range.len() <= super::quarantine::BLOCK_BYTES_MAX;
        self.visit(range, creates, |cell, address, bytes| {
            let record = Record { epoch: now.epoch, thread: now.thread as u16, bytes, access };
            if !cell.iter().any(|known| known.is_like(record) && known.bytes & bytes == bytes) {
                update(cell, address, record, clock, &mut found);
            }
        });
        found
    }

    /// Forgets all accesses to `range`.
    pub(super) fn forget(&mut self, range: Range<usize>) {
        self.visit(range, false, |cell, _, bytes| cell.iter_mut().for_each(|record| record.bytes &= !bytes));
    }

    /// Forgets the plain reads of `range` that a thread has made at `moment`.
    pub(super) fn forget_read(&mut self, range: Range<usize>, moment: Moment) {
        self.visit(range, false, |cell, _, bytes| {
            let reads = cell.iter_mut().filter(|record| (record.access, record.moment()) == (Access::Read, moment));
            reads.for_each(|record| record.bytes &= !bytes);
        });
    }
}

/// Compares a `new` record with those in the `cell` at `address`, and then adds it.
fn update(cell: &mut Cell, address: usize, new: Record, clock: &Clock, found: &mut Found) {
    for old in cell.iter_mut().filter(|old| old.bytes & new.bytes != 0) {
        let is_ordered = clock.covers(old.moment());
        if old.access == Access::Free || !is_ordered && old.access.conflicts_with(new.access) {
            let address = address + (old.bytes & new.bytes).trailing_zeros() as usize;
            found.conflict.get_or_insert(Conflict { address, moment: old.moment(), access: old.access });
        }
        found.has_atomics |= old.access.is_atomic();
        if (is_ordered || new.access == Access::Free) && new.access.includes(old.access) {
            old.bytes &= !new.bytes;
        }
    }
    if let Some(alike) = cell.iter_mut().find(|old| old.is_like(new)) {
        alike.bytes |= new.bytes;
    } else if let Some(least) = cell.iter_mut().min_by_key(|old| (old.bytes != 0, old.access.writes())) {
        *least = new;
    }
}
