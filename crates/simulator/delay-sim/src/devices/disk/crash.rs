//! The states that a crash can leave on the disk, simplest first.
//!
//! A state is given by the changes that it loses. The first state loses nothing. Then come those that one missing sync explains,
//! those that lose or keep a single call, and those that tear a write. The rest are all other subsets if there are few changes,
//! and random subsets otherwise. A state is skipped if a program could not tell it from an earlier one.

use super::{Cell, Change, Edit, Inode, Value, inodes, trimmed};
use crate::wire::mix;
use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher as _},
    sync::Arc,
};

/// A family of states, such as those that lose one call, has at most this many members. That leaves room for the later families.
const FAMILY_MAX: usize = 28;

/// With up to this many changes, every subset is listed.
const EXHAUSTIVE_CHANGES_MAX: usize = 12;
const RANDOM_SUBSETS: u64 = 256;

/// For each change of a [`Crash`], whether it is lost.
pub(crate) type Lost = Vec<bool>;

type Values<'a> = BTreeMap<&'a Cell, &'a Value>;

/// What the file system says of an inode at the time of the crash.
#[derive(Clone, Copy)]
pub(crate) struct Status {
    /// How many names it has.
    pub(crate) links: u64,
    pub(crate) length: u64,
}

/// The changes that were unsynced at a crash, oldest first.
pub(crate) struct Crash {
    pub(super) changes: Vec<Change>,
    sector_bytes: u64,
}

impl Crash {
    pub(super) fn new(changes: Vec<Change>, sector_bytes: u64) -> Self {
        Self { changes, sector_bytes }
    }

    pub(crate) fn inodes(&self) -> BTreeSet<Inode> {
        inodes(&self.changes)
    }

    /// The inodes that have changes, in the order of their first change.
    fn changed_inodes(&self) -> Vec<Inode> {
        let mut seen = BTreeSet::new();
        self.changes.iter().flat_map(Change::cells).map(Cell::inode).filter(|inode| seen.insert(*inode)).collect()
    }

    /// The inodes whose creation is among the `lost` changes.
    pub(crate) fn lost_inodes(&self, lost: &[bool]) -> impl Iterator<Item = Inode> {
        let changes = self.changes.iter().zip(lost).filter(|(_, is_lost)| **is_lost);
        changes.filter_map(|(change, _)| match change.edits[..] {
            [Edit { after: Value::Link(inode), .. }] => inode,
            _ => None,
        })
    }

    pub(crate) fn losing_all(&self) -> Lost {
        vec![true; self.changes.len()]
    }

    /// The state that loses the changes of one file or directory.
    fn losing(&self, inode: Inode) -> Lost {
        self.changes.iter().map(|change| change.cells().any(|cell| cell.inode() == inode)).collect()
    }

    /// The distinct states. `statuses` has each of [`Self::inodes`], and `seed` picks from the families that are too large.
    pub(crate) fn states(&self, statuses: &BTreeMap<Inode, Status>, seed: u64) -> impl Iterator<Item = Lost> {
        let (mut seen, mut digests) = (BTreeSet::new(), BTreeMap::new());
        let newest = self.values(&vec![false; self.changes.len()]);
        let subsets = self.simple_subsets(seed).into_iter().chain(self.other_subsets(seed));
        subsets
            .map(|lost| self.with_names_in_order(lost))
            .filter(move |lost| seen.insert(self.fingerprint(&self.values(lost), &newest, statuses, &mut digests)))
    }

    /// The cells that have another value in a state than before the crash, with that value.
    pub(crate) fn reverted(&self, lost: &[bool]) -> Vec<(&Cell, &Value)> {
        let newest = self.values(&vec![false; lost.len()]);
        self.values(lost).into_iter().filter(|(cell, value)| newest[cell] != *value).collect()
    }

    fn simple_subsets(&self, seed: u64) -> Vec<Lost> {
        let count = self.changes.len();
        let subset = |is_lost: &dyn Fn(usize) -> bool| (0..count).map(is_lost).collect::<Lost>();
        // A call is represented by the index of its first change.
        let mut call_of: Vec<usize> = (0..count).collect();
        for at in (1..count).filter(|at| Arc::ptr_eq(&self.changes[at - 1].call, &self.changes[*at].call)) {
            call_of[at] = call_of[at - 1];
        }
        let is_sector = |at: usize| self.changes[at].is_sector();
        let calls_with = |has: &dyn Fn(usize) -> bool| {
            let mut calls: Vec<usize> = (0..count).rev().filter(|at| has(*at)).map(|at| call_of[at]).collect();
            calls.dedup();
            spread(calls, seed)
        };
        let changes = spread((0..count).rev().collect(), seed);

        let mut subsets = vec![vec![false; count]];
        subsets.extend(spread(self.changed_inodes(), seed).into_iter().map(|inode| self.losing(inode)));
        subsets.push(self.losing_all());
        for call in calls_with(&|at| !is_sector(at)) {
            subsets.push(subset(&|at| call_of[at] == call && !is_sector(at)));
        }
        subsets.push(subset(&|at| !is_sector(at)));
        subsets.push(subset(&is_sector));
        for call in calls_with(&is_sector) {
            subsets.push(subset(&|at| call_of[at] == call && is_sector(at)));
        }
        for call in calls_with(&|_| true) {
            subsets.extend([subset(&|at| at >= call), subset(&|at| call_of[at] != call)]);
        }
        for change in changes {
            subsets.extend([subset(&|at| at == change), subset(&|at| at >= change)]);
        }
        subsets
    }

    fn other_subsets(&self, seed: u64) -> Vec<Lost> {
        let count = self.changes.len();
        if count > EXHAUSTIVE_CHANGES_MAX {
            let eighths_lost = |nth: u64| [4, 1, 7][nth as usize % 3];
            let subset = |nth| (0..count as u64).map(|at| mix(mix(seed, nth), at) % 8 < eighths_lost(nth)).collect();
            return (0..RANDOM_SUBSETS).map(subset).collect();
        }
        // A caller may take only the first states, so the order of the larger subsets depends on the seed.
        let mut masks: Vec<u64> = (0..1 << count).collect();
        masks.sort_by_cached_key(|mask| (mask.count_ones().min(3), mix(seed, *mask)));
        masks.into_iter().map(|mask| (0..count).map(|at| mask >> at & 1 == 1).collect()).collect()
    }

    /// Also loses each change of a name whose previous change is lost.
    fn with_names_in_order(&self, mut lost: Lost) -> Lost {
        let mut stale = BTreeSet::new();
        for (change, is_lost) in self.changes.iter().zip(&mut lost).filter(|(change, _)| change.is_name()) {
            *is_lost |= change.cells().any(|cell| stale.contains(cell));
            stale.extend(change.cells().filter(|_| *is_lost));
        }
        lost
    }

    /// The value of each changed cell in a state.
    fn values(&self, lost: &[bool]) -> Values<'_> {
        let mut values = Values::new();
        for (change, is_lost) in self.changes.iter().zip(lost) {
            for edit in &change.edits {
                let value = values.entry(&edit.cell).or_insert(&edit.before);
                if !is_lost {
                    *value = &edit.after;
                }
            }
        }
        values
    }

    /// A hash of what a program can see of `values`. `digests` keeps the hashes of sectors, by their addresses and lengths.
    fn fingerprint(
        &self,
        values: &Values<'_>,
        newest: &Values<'_>,
        statuses: &BTreeMap<Inode, Status>,
        digests: &mut BTreeMap<(usize, usize), u64>,
    ) -> u64 {
        let (reachable, mut hasher) = (reachable(values, newest, statuses), DefaultHasher::new());
        for (cell, value) in values.iter().filter(|(cell, _)| reachable.contains(&cell.inode())) {
            match (cell, value) {
                (Cell::Sector(file, index), Value::Bytes(bytes)) => {
                    let length = match values.get(&Cell::Length(*file)) {
                        Some(Value::Length(length)) => *length,
                        _ => statuses[file].length,
                    };
                    let bytes =
                        trimmed(&bytes[..bytes.len().min(length.saturating_sub(index * self.sector_bytes) as usize)]);
                    let digest = digests.entry((bytes.as_ptr().addr(), bytes.len())).or_insert_with(|| {
                        let mut hasher = DefaultHasher::new();
                        hasher.write(bytes);
                        hasher.finish()
                    });
                    (cell, *digest).hash(&mut hasher);
                }
                (_, Value::Length(length)) => (cell, length).hash(&mut hasher),
                (_, Value::Link(inode)) => (cell, inode).hash(&mut hasher),
                (_, Value::Bytes(_)) => unreachable!("only a sector holds bytes"),
            }
        }
        hasher.finish()
    }
}

/// The inodes that have a path in the state with these `values`.
fn reachable(values: &Values<'_>, newest: &Values<'_>, statuses: &BTreeMap<Inode, Status>) -> BTreeSet<Inode> {
    let links = |values: &Values<'_>| -> Vec<(Inode, Inode)> {
        let link = |(cell, value): (&&Cell, &&Value)| match value {
            Value::Link(Some(inode)) => Some((cell.inode(), *inode)),
            _ => None,
        };
        values.iter().filter_map(link).collect()
    };
    let mut unchanged_links: BTreeMap<Inode, u64> = statuses.iter().map(|(inode, it)| (*inode, it.links)).collect();
    for (_, inode) in links(newest) {
        unchanged_links.entry(inode).and_modify(|links| *links = links.saturating_sub(1));
    }
    let mut reachable: BTreeSet<Inode> = unchanged_links.into_iter().filter(|it| it.1 > 0).map(|it| it.0).collect();
    let mut pending = links(values);
    loop {
        let found: Vec<_> = pending.extract_if(.., |(directory, _)| reachable.contains(directory)).collect();
        if found.is_empty() {
            return reachable;
        }
        reachable.extend(found.into_iter().map(|(_, inode)| inode));
    }
}

/// At most [`FAMILY_MAX`] of the `items`: the first two, the last, and a sample of the others.
fn spread<T>(items: Vec<T>, seed: u64) -> Vec<T> {
    let last = items.len().saturating_sub(1);
    let mut items: Vec<(usize, T)> = items.into_iter().enumerate().collect();
    items.sort_by_key(|(at, _)| if *at < 2 || *at == last { 0 } else { mix(seed, *at as u64) });
    items.truncate(FAMILY_MAX);
    items.sort_by_key(|(at, _)| *at);
    items.into_iter().map(|(_, item)| item).collect()
}
