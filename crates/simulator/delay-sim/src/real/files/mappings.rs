//! Files that are written through shared memory maps.
//!
//! A store to a map is no call. So the simulator keeps a copy of each mapped file, and compares the two before each crash point,
//! write and sync. Whatever differs was stored since then. The maps of the test itself are only listed, until a workload begins.

use super::{Files, WHOLE, inodes::descriptor_path, present_call, shown};
use crate::{
    devices::disk::{Call, Image, Inode},
    machine::frames,
    scheduler::Scheduler,
    wire::Site,
};
use std::{collections::BTreeMap, ops::Range, path::PathBuf};

struct Mapping {
    addresses: Range<usize>,
    file: Inode,
    /// Of its first byte in the file.
    offset: u64,
    /// Who has made it, and where.
    host: usize,
    site: Site,
}

struct MappedFile {
    /// The call that has mapped the file stands for the stores.
    call: Call,
    copy: Image,
}

#[derive(Default)]
pub(crate) struct Mappings {
    mappings: Vec<Mapping>,
    files: BTreeMap<Inode, MappedFile>,
}

impl Mappings {
    pub(super) fn files(&self) -> impl Iterator<Item = Inode> {
        self.mappings.iter().map(|mapping| mapping.file)
    }

    /// Brings the copy of `file` up to date with a change that is recorded.
    pub(super) fn update(&mut self, file: Inode, before: &Image, after: &Image) {
        if let Some(MappedFile { copy, .. }) = self.files.get_mut(&file) {
            copy.blocks.retain(|index, _| !before.blocks.contains_key(index));
            copy.blocks.extend(after.blocks.clone());
            copy.length = after.length;
        }
    }

    pub(super) fn forget(&mut self, host: usize) {
        self.mappings.retain(|mapping| mapping.host != host);
        self.files.retain(|file, _| self.mappings.iter().any(|mapping| mapping.file == *file));
    }

    /// The file that is mapped at `address`, and the offset of that address in the file.
    pub(crate) fn position(&self, address: usize) -> Option<(Inode, u64)> {
        let mapping = self.mappings.iter().find(|mapping| mapping.addresses.contains(&address))?;
        Some((mapping.file, mapping.offset + (address - mapping.addresses.start) as u64))
    }

    /// The map that began at `old` has moved to these `addresses`.
    pub(crate) fn relocate(&mut self, old: usize, addresses: Range<usize>) {
        if let Some(mapping) = self.mappings.iter_mut().find(|it| it.addresses.start == old) {
            mapping.addresses = addresses;
        }
    }

    pub(crate) fn unmap(&mut self, addresses: &Range<usize>) {
        let mut rest = Vec::new();
        for mapping in self.mappings.drain(..) {
            let Range { start, end } = mapping.addresses;
            for addresses in [start..end.min(addresses.start), start.max(addresses.end)..end] {
                let offset = mapping.offset + (addresses.start - start) as u64;
                rest.extend((!addresses.is_empty()).then_some(Mapping { addresses, offset, ..mapping }));
            }
        }
        self.files.retain(|file, _| rest.iter().any(|mapping| mapping.file == *file));
        self.mappings = rest;
    }
}

impl Files {
    /// A path that leads to a mapped `file`.
    pub(crate) fn path_of(&self, file: Inode) -> PathBuf {
        self.inodes.path(file)
    }

    /// Records what has been stored to mapped files since the last look at them.
    pub(crate) fn record_stores(&mut self, scheduler: &Scheduler) {
        for (file, mapped, newest) in self.newest_images(scheduler) {
            self.disk.change_contents(mapped.call.clone(), file, &mapped.copy, &newest);
            self.mappings.files.insert(file, MappedFile { call: mapped.call, copy: newest });
        }
    }

    /// The simulator itself has changed files, and that is no store.
    pub(crate) fn reread_mappings(&mut self, scheduler: &Scheduler) {
        for (file, mapped, copy) in self.newest_images(scheduler) {
            self.mappings.files.insert(file, MappedFile { call: mapped.call, copy });
        }
    }

    /// Takes the mapped files out, each with its present contents.
    fn newest_images(&mut self, scheduler: &Scheduler) -> Vec<(Inode, MappedFile, Image)> {
        let files = std::mem::take(&mut self.mappings.files);
        let mut images: Vec<_> = files
            .into_iter()
            .filter_map(|(file, mapped)| {
                let image = self.inodes.image(file, WHOLE);
                Some((file, mapped, self.or_obstruct(scheduler, image)?))
            })
            .collect();
        // The numbers of inodes differ between executions, and the addresses do not.
        let mappings = &self.mappings.mappings;
        images.sort_by_key(|(file, ..)| mappings.iter().position(|mapping| mapping.file == *file));
        images
    }

    /// The program has mapped the file `fd` from `offset` on, so that it can store to that file at these `addresses`.
    pub(crate) fn add_map(&mut self, scheduler: &mut Scheduler, addresses: Range<usize>, fd: i32, offset: u64) {
        self.record_stores(scheduler);
        self.release_inodes();
        self.inodes.forget_contents();
        let held = self.inodes.hold(&descriptor_path(fd));
        let Some(file) = self.or_obstruct(scheduler, held) else { return };
        let host = scheduler.me().host;
        let site = scheduler.user_site(frames::site());
        self.mappings.mappings.push(Mapping { addresses, file, offset, host, site });
        if self.records(scheduler) {
            self.watch_stores(scheduler, file, scheduler.disk_host(), site);
        }
    }

    /// From now on, the stores to `file` are changes of `host` at this `site`.
    fn watch_stores(&mut self, scheduler: &Scheduler, file: Inode, host: usize, site: Site) {
        let inodes = &mut self.inodes;
        let (path, copy) = (inodes.path(file), inodes.image(file, WHOLE));
        if let Some(copy) = self.or_obstruct(scheduler, copy) {
            let call = present_call(scheduler, || {
                [format!("a store to the map of {}", shown(&path)), format!("the map of {}", shown(&path))]
            });
            self.mappings.files.insert(file, MappedFile { call: Call { host, site, ..call }, copy });
        }
    }

    /// The workload on `host` begins, and may store to any map of the test.
    pub(crate) fn watch_all_maps(&mut self, scheduler: &Scheduler, host: usize) {
        self.record_stores(scheduler);
        let mappings = self.mappings.mappings.iter();
        for (file, site) in mappings.map(|mapping| (mapping.file, mapping.site)).collect::<Vec<_>>() {
            self.watch_stores(scheduler, file, host, site);
        }
    }
}
