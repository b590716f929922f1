//! The calls on memory maps of files. `real/files/mappings.rs` finds the stores to those maps.

use super::descriptors::not_modelled;
use crate::{
    devices::incident::Call,
    machine::errno::answer,
    real::descriptor::{self, regular_file},
    turns::{Sim, incident::Faults},
};
use libc::c_void;
use std::{ops::Range, path::PathBuf};

fn whole_pages(address: *mut c_void, length: usize) -> Range<usize> {
    address.expose_provenance()..address.addr().saturating_add(length.saturating_add(4095) & !4095)
}

impl Sim {
    fn map(&mut self, address: *mut c_void, length: usize, flags: i32, fd: i32, offset: i64) -> *mut c_void {
        if let Some(program) = self.programs.child().filter(|_| address != libc::MAP_FAILED) {
            let range = whole_pages(address, length);
            program.resources.unmap(&range);
            program.resources.maps.push(range);
        }
        if flags & libc::MAP_FIXED != 0 && address != libc::MAP_FAILED {
            self.memory.forget(address.addr()..address.addr() + length);
        }
        if flags & libc::MAP_ANONYMOUS != 0 || address == libc::MAP_FAILED {
            return address;
        }
        self.looks_at_files();
        let is_shared = flags & libc::MAP_SHARED != 0;
        // `mprotect` can make the map writable later, so only the mode of the file counts.
        let is_writable = || descriptor::flags(&self.devices.kernel, fd) & libc::O_ACCMODE == libc::O_RDWR;
        if !is_shared || regular_file(&self.devices.kernel, fd).is_none() || !is_writable() {
            return address;
        }
        self.files.add_map(self.scheduler, address.addr()..address.addr() + length, fd, offset as u64);
        address
    }

    /// # Safety
    /// The arguments are valid for `msync`.
    unsafe fn sync_map(&mut self, address: *mut c_void, length: usize, flags: i32) -> i32 {
        // Without `MS_SYNC`, Linux only checks the arguments.
        let result = msync::real(address, length, flags & !libc::MS_SYNC);
        if result != 0 || flags & libc::MS_SYNC == 0 {
            return result;
        }
        let Some((file, start)) = self.files.mappings.position(address.addr()) else {
            self.before_file_change(PathBuf::new);
            not_modelled(self, "`msync` on a map that it has not made for writing");
            return 0;
        };
        self.before_sync(Some(file), PathBuf::new);
        let path = self.files.path_of(file);
        let sync = |sim: &mut Self| sim.sync_with(file, &path, Some(start..start + length as u64));
        answer(Faults::of(self).on_disk(Call::Sync, sync).map(|()| 0))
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
        let new = mremap::real(old, old_length, length, flags, wanted);
        if new != libc::MAP_FAILED {
            sim.memory.forget(old.addr()..old.addr() + old_length);
            if let Some(program) = sim.programs.child() {
                program.resources.unmap(&whole_pages(old, old_length));
                program.resources.maps.push(whole_pages(new, length));
            }
            sim.files.mappings.relocate(old.addr(), new.addr()..new.addr() + length);
        }
        new
    }

    fn munmap(sim, address: *mut c_void, length: usize) -> i32 {
        if sim.files.mappings.position(address.addr()).is_some() {
            sim.files.record_stores(sim.scheduler);
            sim.files.mappings.unmap(&(address.addr()..address.addr().saturating_add(length)));
        }
        sim.memory.forget(address.addr()..address.addr().saturating_add(length));
        sim.programs.child().into_iter().for_each(|it| it.resources.unmap(&whole_pages(address, length)));
        munmap::real(address, length)
    }

    fn msync(sim, address: *mut c_void, length: usize, flags: i32) -> i32 {
        sim.sync_map(address, length, flags)
    }
}
