//! The changes of files and directories that have not been synced yet.
//!
//! The disk consists of *cells*: the sectors of a file, its length, and the names in a directory. A *change* sets one cell, or
//! several at once if it is a rename or a truncation. A crash keeps or loses each unsynced change independently, and each cell
//! ends up with the value of its last change that was kept. Only the changes of one name keep their order, because no file system
//! gives a name to a new file while the old file still has it.
//!
//! The real files always hold the newest values, as the page cache does. `crash.rs` lists the states that a crash can leave.
//!
//! Source: Pillai et al., "All file systems are not created equal" (OSDI 2014).

pub(crate) mod crash;
mod narration;
#[cfg(test)]
mod tests;

pub(crate) use crate::kernel::descriptors::Inode;
use crate::wire::{Site, mix};
use crash::Crash;
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    ops::Range,
    sync::Arc,
};

/// The unit in which the page cache holds a file, extends it and syncs a part of it.
pub(crate) const BLOCK_BYTES: u64 = 4096;

/// The unit in which a write can be torn.
const SECTOR_BYTES: u64 = 512;

/// The newest so many unsynced changes decide whether two crash points are alike.
const SHAPE_CHANGES: usize = 256;
const PATH_DEPTH_MAX: usize = 64;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Cell {
    Sector(Inode, u64),
    Length(Inode),
    Name(Inode, OsString),
}

impl Cell {
    /// The file or directory whose sync makes this cell durable.
    fn inode(&self) -> Inode {
        let (Self::Sector(inode, _) | Self::Length(inode) | Self::Name(inode, _)) = self;
        *inode
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Value {
    /// Without trailing zeros, so a hole is empty.
    Bytes(Vec<u8>),
    Length(u64),
    Link(Option<Inode>),
}

pub(crate) struct Edit {
    pub(crate) cell: Cell,
    pub(crate) before: Value,
    pub(crate) after: Value,
}

/// The call of the program that has made some changes.
#[derive(Clone, Default)]
pub(crate) struct Call {
    pub(crate) host: usize,
    pub(crate) site: Site,
    /// For reports: the number of its stack.
    pub(crate) stack: u32,
    /// For reports, such as "the rename of `a` to `b`".
    pub(crate) text: String,
    /// For reports: what has to be synced, such as "the directory of `b`".
    pub(crate) target: String,
    /// For reports: the index of the call in the timeline, if it is there.
    pub(crate) activity: Option<usize>,
}

/// Edits that reach the disk together or not at all. There is at least one.
struct Change {
    call: Arc<Call>,
    edits: Vec<Edit>,
}

impl Change {
    fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.edits.iter().map(|edit| &edit.cell)
    }

    fn is_name(&self) -> bool {
        matches!(self.edits[0].cell, Cell::Name(..))
    }

    fn is_sector(&self) -> bool {
        matches!(self.edits[0].cell, Cell::Sector(..))
    }
}

/// The length of a file and some of its blocks, by their indices. A missing block holds zeros.
#[derive(Clone, Default)]
pub(crate) struct Image {
    pub(crate) length: u64,
    pub(crate) blocks: BTreeMap<u64, Vec<u8>>,
}

impl Image {
    pub(crate) fn byte(&self, offset: u64) -> u8 {
        self.blocks
            .get(&(offset / BLOCK_BYTES))
            .and_then(|it| it.get((offset % BLOCK_BYTES) as usize))
            .map_or(0, |it| *it)
    }

    /// Changes the image as a write of `bytes` at `offset` does. The image has to hold all existing blocks that the write overlaps.
    pub(crate) fn write(&mut self, mut offset: u64, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (block, start) =
                (self.blocks.entry(offset / BLOCK_BYTES).or_default(), (offset % BLOCK_BYTES) as usize);
            let (part, rest) = bytes.split_at(bytes.len().min(BLOCK_BYTES as usize - start));
            block.resize(block.len().max(start + part.len()), 0);
            block[start..start + part.len()].copy_from_slice(part);
            (offset, bytes) = (offset + part.len() as u64, rest);
            self.length = self.length.max(offset);
        }
    }

    /// Changes the image as `ftruncate` does.
    pub(crate) fn truncate(&mut self, length: u64) {
        self.length = length;
        self.blocks.split_off(&length.div_ceil(BLOCK_BYTES));
        self.blocks.entry(length / BLOCK_BYTES).and_modify(|block| block.truncate((length % BLOCK_BYTES) as usize));
    }

    /// Some bytes of the block with this `index`, without trailing zeros.
    fn part(&self, index: u64, bytes: Range<u64>) -> &[u8] {
        let block = self.blocks.get(&index).map_or(&[][..], Vec::as_slice);
        trimmed(block.get(bytes.start as usize..block.len().min(bytes.end as usize)).unwrap_or_default())
    }
}

pub(crate) struct Disk {
    block_bytes: u64,
    pub(crate) sector_bytes: u64,
    /// Oldest first.
    changes: Vec<Change>,
    /// The host whose changes no sync makes durable, because all of them are going to be undone.
    doomed_host: Option<usize>,
    /// For each inode whose name was recorded: the directory of that name.
    parents: BTreeMap<Inode, Inode>,
    /// For each file: the node that has written to it last.
    writers: BTreeMap<Inode, usize>,
    /// Grows whenever changes stop being unsynced.
    pub(super) generation: u64,
}

impl Default for Disk {
    fn default() -> Self {
        Self {
            block_bytes: BLOCK_BYTES,
            sector_bytes: SECTOR_BYTES,
            changes: Vec::new(),
            doomed_host: None,
            parents: BTreeMap::new(),
            writers: BTreeMap::new(),
            generation: 0,
        }
    }
}

impl Disk {
    pub(crate) fn is_clean(&self) -> bool {
        self.changes.is_empty()
    }

    /// The unsynced changes of `host`, newest first: the site of each, and whether it is the write of a sector.
    pub(super) fn unsynced(&self, host: usize) -> impl Iterator<Item = (Site, bool)> {
        self.changes.iter().rev().filter(move |it| it.call.host == host).map(|it| (it.call.site, it.is_sector()))
    }

    /// The files and directories that a crash may have to restore.
    pub(crate) fn inodes(&self) -> BTreeSet<Inode> {
        inodes(&self.changes)
    }

    /// Records a change of names, which is atomic. The last of the `edits` is that of the new name.
    pub(crate) fn change_names(&mut self, call: Call, mut edits: Vec<Edit>) {
        edits.retain(|edit| edit.before != edit.after);
        self.changes.extend((!edits.is_empty()).then(|| Change { call: Arc::new(call), edits }));
    }

    /// `host` has made these `edits` of names. The directories above a new name now survive the crash of any other host.
    pub(crate) fn note_names(&mut self, host: usize, edits: &[Edit]) {
        for edit in edits {
            if let Value::Link(Some(inode)) = edit.after {
                self.parents.insert(inode, edit.cell.inode());
                // A new file may have the number of a removed one.
                if edits.len() == 1 {
                    self.writers.remove(&inode);
                }
                self.sync_path_of_others(host, edit.cell.inode());
            }
        }
    }

    /// The node `host` writes to `file`, whose path now survives the crash of any other host. Returns whether another node has written
    /// to that file before.
    pub(crate) fn note_writer(&mut self, host: usize, file: Inode) -> bool {
        let before = self.writers.insert(file, host);
        if before != Some(host) {
            self.sync_path_of_others(host, file);
        }
        before.is_some_and(|other| other != host)
    }

    /// Syncs the names that other hosts than `host` have given to `inode` and to the directories above.
    fn sync_path_of_others(&mut self, host: usize, inode: Inode) {
        let path = std::iter::successors(Some(inode), |inode| self.parents.get(inode).copied());
        // Reused numbers can make a cycle.
        let path: Vec<_> = path.take(PATH_DEPTH_MAX).map(|it| Value::Link(Some(it))).collect();
        let is_on_path =
            |change: &Change| change.call.host != host && change.edits.iter().any(|edit| path.contains(&edit.after));
        if self.changes.iter().any(is_on_path) {
            self.commit(is_on_path);
        }
    }

    /// Records the difference between two images of the same part of `file`.
    pub(crate) fn change_contents(&mut self, call: Call, file: Inode, before: &Image, after: &Image) {
        let (call, mut length, is_truncation) = (Arc::new(call), before.length, after.length < before.length);
        let mut resize = |to| {
            let from = std::mem::replace(&mut length, to);
            Edit { cell: Cell::Length(file), before: Value::Length(from), after: Value::Length(to) }
        };
        let Self { block_bytes, sector_bytes, .. } = *self;
        let per_block = block_bytes / sector_bytes;
        let differs = |block: &&u64| before.part(**block, 0..block_bytes) != after.part(**block, 0..block_bytes);
        let blocks = before.blocks.keys().chain(after.blocks.keys()).filter(differs);
        let mut indices: BTreeSet<u64> = blocks.flat_map(|block| block * per_block..(block + 1) * per_block).collect();
        let end = after.length.div_ceil(sector_bytes);
        let mut cut_off = indices.split_off(&end);
        let edit_sector = |index: u64| {
            let start = index % per_block * sector_bytes;
            let value =
                |image: &Image| Value::Bytes(image.part(index / per_block, start..start + sector_bytes).to_vec());
            Edit { cell: Cell::Sector(file, index), before: value(before), after: value(after) }
        };
        // A sector that holds zeros now may hold older data after a crash, so a truncation has to discard that sector too.
        let unsynced = if is_truncation { &self.changes[..] } else { &[] };
        cut_off.extend(unsynced.iter().flat_map(Change::cells).filter_map(|cell| match cell {
            Cell::Sector(inode, index) if *inode == file && *index >= end => Some(*index),
            _ => None,
        }));
        let discarded = cut_off.into_iter().map(edit_sector);
        let mut push = |edits| self.changes.push(Change { call: Arc::clone(&call), edits });
        for (index, edit) in indices.into_iter().map(|it| (it, edit_sector(it))).filter(|(_, it)| it.before != it.after)
        {
            push(vec![edit]);
            // A long append extends the file block by block.
            let sector_end = (index + 1) * sector_bytes;
            if sector_end.is_multiple_of(block_bytes) && before.length < sector_end && sector_end < after.length {
                push(vec![resize(sector_end)]);
            }
        }
        if after.length > before.length {
            push(vec![resize(after.length)]);
        } else if is_truncation {
            push([resize(after.length)].into_iter().chain(discarded).collect());
        }
    }

    /// Makes the changes durable that are chosen by `is_durable`, and the earlier values of their cells impossible.
    fn commit(&mut self, is_durable: impl Fn(&Change) -> bool) {
        let mut settled = BTreeSet::new();
        for change in self.changes.iter_mut().rev().filter(|change| Some(change.call.host) != self.doomed_host) {
            if is_durable(change) || change.is_name() && change.cells().any(|cell| settled.contains(cell)) {
                settled.extend(change.edits.drain(..).map(|edit| edit.cell));
            }
            change.edits.retain(|edit| !settled.contains(&edit.cell));
        }
        self.changes.retain(|change| !change.edits.is_empty());
        self.generation += u64::from(!settled.is_empty());
    }

    /// `fsync` or `fdatasync` of a file or a directory. That of a file does not sync its name, and only the new directory syncs a rename.
    pub(crate) fn sync(&mut self, inode: Inode) {
        self.commit(|change| change.cells().last().is_some_and(|cell| cell.inode() == inode));
    }

    /// Syncs the blocks with some `bytes` of `file`, and its length, as `msync` and a write with `O_SYNC` do.
    pub(crate) fn sync_range(&mut self, file: Inode, bytes: Range<u64>) {
        let blocks = bytes.start / self.block_bytes..bytes.end.div_ceil(self.block_bytes);
        let per_block = self.block_bytes / self.sector_bytes;
        let is_synced = |cell: &Cell| match cell {
            Cell::Sector(inode, index) => *inode == file && blocks.contains(&(index / per_block)),
            Cell::Length(inode) => *inode == file,
            Cell::Name(..) => false,
        };
        self.commit(|change| change.cells().any(is_synced));
    }

    pub(crate) fn sync_all_hosts(&mut self) {
        self.commit(|_| true);
    }

    pub(crate) fn sync_host(&mut self, host: usize) {
        self.commit(|change| change.call.host == host);
    }

    /// Syncs the names that `host` has changed, and leaves its writes unsynced.
    pub(crate) fn sync_names(&mut self, host: usize) {
        self.commit(|change| change.call.host == host && change.is_name());
    }

    /// Takes out the changes that a crash of `host` may lose. A crash never undoes what another host has done to the same cell.
    pub(crate) fn crash(&mut self, host: usize) -> Crash {
        let own = self.changes.iter().filter(|change| change.call.host == host);
        let cells: BTreeSet<Cell> = own.flat_map(Change::cells).cloned().collect();
        self.commit(|change| change.call.host != host && change.cells().any(|cell| cells.contains(cell)));
        self.take(|change| change.call.host == host)
    }

    /// Keeps all further changes of `host` unsynced, for [`Self::take_doomed`].
    pub(crate) fn doom(&mut self, host: usize) {
        self.doomed_host = Some(host);
    }

    pub(crate) fn take_doomed(&mut self) -> Crash {
        let host = self.doomed_host.take();
        self.take(|change| Some(change.call.host) == host)
    }

    /// Takes out the unsynced sectors that `host` has written to `file`, which a failed `fsync` drops.
    pub(crate) fn take_dirty_sectors(&mut self, host: usize, file: Inode) -> Crash {
        self.take(|change| change.call.host == host && change.is_sector() && change.edits[0].cell.inode() == file)
    }

    fn take(&mut self, is_taken: impl Fn(&Change) -> bool) -> Crash {
        self.generation += 1;
        Crash::new(self.changes.extract_if(.., |change| is_taken(change)).collect(), self.sector_bytes)
    }

    /// Equal for two moments at which the unsynced changes of `host` come from the same calls.
    pub(super) fn shape(&self, host: usize) -> u64 {
        let changes = self.unsynced(host).take(SHAPE_CHANGES);
        let hashes = changes.map(|(site, is_data)| mix(mix(site.caller.into(), site.own.into()), is_data.into()));
        hashes.collect::<BTreeSet<_>>().into_iter().fold(0, mix)
    }
}

fn inodes(changes: &[Change]) -> BTreeSet<Inode> {
    let linked = |value: &Value| if let Value::Link(inode) = value { *inode } else { None };
    let edits = changes.iter().flat_map(|change| &change.edits);
    edits.flat_map(|edit| [Some(edit.cell.inode()), linked(&edit.before), linked(&edit.after)]).flatten().collect()
}

/// `bytes` without trailing zeros.
fn trimmed(bytes: &[u8]) -> &[u8] {
    &bytes[..bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)]
}
