//! Files that are written through shared memory maps.
//!
//! A store to a map is no call. So the simulator keeps a copy of each mapped file, and compares the two before each crash point,
//! write and sync. Whatever differs was stored since then. The maps of the test itself are only listed, until a workload begins.

use super::{WHOLE, descriptor_path, regular_file, shown};
use crate::{
    model::disk::{Call, Image, Inode},
    native::{answer, descriptors::fcntl, frames, turns::Sim},
    wire::Site,
};
use libc::c_void;
use std::{collections::BTreeMap, ops::Range};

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
pub(super) struct Mappings {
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

    fn at(&self, address: usize) -> Option<&Mapping> {
        self.mappings.iter().find(|mapping| mapping.addresses.contains(&address))
    }

    fn unmap(&mut self, addresses: &Range<usize>) {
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

impl Sim {
    /// Records what has been stored to mapped files since the last look at them.
    pub(super) fn record_stores(&mut self) {
        for (file, mapped, newest) in self.newest_images() {
            let Call { host, site, text, target } = &mapped.call;
            let call = Call { host: *host, site: *site, text: text.clone(), target: target.clone() };
            self.model.disk.change_contents(call, file, &mapped.copy, &newest);
            self.files.recorder.mappings.files.insert(file, MappedFile { call: mapped.call, copy: newest });
        }
    }

    /// The simulator itself has changed files, and that is no store.
    pub(super) fn reread_mappings(&mut self) {
        for (file, mapped, copy) in self.newest_images() {
            self.files.recorder.mappings.files.insert(file, MappedFile { call: mapped.call, copy });
        }
    }

    /// Takes the mapped files out, each with its present contents.
    fn newest_images(&mut self) -> Vec<(Inode, MappedFile, Image)> {
        let files = std::mem::take(&mut self.files.recorder.mappings.files);
        let mut images: Vec<_> = files
            .into_iter()
            .filter_map(|(file, mapped)| {
                let image = self.files.recorder.inodes.image(file, WHOLE);
                Some((file, mapped, self.or_obstruct(image)?))
            })
            .collect();
        // The numbers of inodes differ between executions, and the addresses do not.
        let mappings = &self.files.recorder.mappings.mappings;
        images.sort_by_key(|(file, ..)| mappings.iter().position(|mapping| mapping.file == *file));
        images
    }

    unsafe fn map(&mut self, address: *mut c_void, length: usize, flags: i32, fd: i32, offset: i64) -> *mut c_void {
        if flags & libc::MAP_ANONYMOUS != 0 || address == libc::MAP_FAILED {
            return address;
        }
        self.looks_at_files();
        let is_shared = flags & libc::MAP_SHARED != 0;
        // `mprotect` can make the map writable later, so only the mode of the file counts.
        let is_writable = || fcntl::real(fd, libc::F_GETFL, 0) & libc::O_ACCMODE == libc::O_RDWR;
        if !is_shared || regular_file(fd).is_none() || !self.model.schedule.settings.has_power_cuts() || !is_writable()
        {
            return address;
        }
        self.record_stores();
        self.release_inodes();
        let held = self.files.recorder.inodes.hold(&descriptor_path(fd));
        let Some(file) = self.or_obstruct(held) else { return address };
        let (addresses, host) = (address.addr()..address.addr() + length, self.model.me().host);
        let site = self.model.user_site(frames::site());
        self.files.recorder.mappings.mappings.push(Mapping { addresses, file, offset: offset as u64, host, site });
        if self.records() {
            self.watch_stores(file, self.model.disk_host(), site);
        }
        address
    }

    /// From now on, the stores to `file` are changes of `host` at this `site`.
    fn watch_stores(&mut self, file: Inode, host: usize, site: Site) {
        let inodes = &self.files.recorder.inodes;
        let (path, copy) = (inodes.path(file), inodes.image(file, WHOLE));
        if let Some(copy) = self.or_obstruct(copy) {
            let call = self
                .call(|| [format!("a store to the map of {}", shown(&path)), format!("the map of {}", shown(&path))]);
            self.files.recorder.mappings.files.insert(file, MappedFile { call: Call { host, site, ..call }, copy });
        }
    }

    /// The workload on `host` begins, and may store to any map of the test.
    pub(super) fn watch_all_maps(&mut self, host: usize) {
        self.record_stores();
        let mappings = self.files.recorder.mappings.mappings.iter();
        for (file, site) in mappings.map(|mapping| (mapping.file, mapping.site)).collect::<Vec<_>>() {
            self.watch_stores(file, host, site);
        }
    }

    unsafe fn sync_map(&mut self, address: *mut c_void, length: usize, flags: i32) -> i32 {
        // Without `MS_SYNC`, Linux only checks the arguments.
        let result = msync::real(address, length, flags & !libc::MS_SYNC);
        if result != 0 || flags & libc::MS_SYNC == 0 || !self.model.schedule.settings.has_power_cuts() {
            return result;
        }
        self.before_file_change();
        let Some(&Mapping { ref addresses, file, offset, .. }) = self.files.recorder.mappings.at(address.addr()) else {
            self.is_not_modelled("`msync` on a map that it has not made for writing");
            return 0;
        };
        let start = offset + (address.addr() - addresses.start) as u64;
        let path = self.files.recorder.inodes.path(file);
        answer(self.sync_with(file, &path, Some(start..start + length as u64)).map(|()| 0))
    }
}

wrap! {
    fn mmap(sim, address: *mut c_void, length: usize, protection: i32, flags: i32, fd: i32, offset: i64) -> *mut c_void {
        sim.map(mmap::real(address, length, protection, flags, fd, offset), length, flags, fd, offset)
    }

    fn mmap64(sim, address: *mut c_void, length: usize, protection: i32, flags: i32, fd: i32, offset: i64) -> *mut c_void {
        sim.map(mmap64::real(address, length, protection, flags, fd, offset), length, flags, fd, offset)
    }

    fn mremap(sim, old: *mut c_void, old_length: usize, length: usize, flags: i32, wanted: *mut c_void) -> *mut c_void {
        let (new, mappings) = (mremap::real(old, old_length, length, flags, wanted), &mut sim.files.recorder.mappings.mappings);
        if let Some(mapping) = mappings.iter_mut().find(|it| it.addresses.start == old.addr() && new != libc::MAP_FAILED) {
            mapping.addresses = new.addr()..new.addr() + length;
        }
        new
    }

    fn munmap(sim, address: *mut c_void, length: usize) -> i32 {
        if sim.files.recorder.mappings.at(address.addr()).is_some() {
            sim.record_stores();
            sim.files.recorder.mappings.unmap(&(address.addr()..address.addr().saturating_add(length)));
        }
        munmap::real(address, length)
    }

    fn msync(sim, address: *mut c_void, length: usize, flags: i32) -> i32 {
        sim.sync_map(address, length, flags)
    }
}
