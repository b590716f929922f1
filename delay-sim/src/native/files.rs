//! Files are the real ones. Each operation is a step, and a crash may undo what its node has written and not synced.

use super::{descriptors::fcntl, frames, io, turns::Sim};
use crate::{
    model::{Wait, races::Use},
    wire::{FILES, Kind},
};
use libc::{c_char, c_void};
use std::{
    collections::BTreeMap,
    ffi::CStr,
    fs::{self, File},
    os::unix::fs::FileExt as _,
};

#[derive(Default)]
pub(super) struct Files {
    unsynced: Vec<Unsynced>,
    /// The inodes that the test has locked, by descriptor.
    pub(super) locks: BTreeMap<i32, u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LockRequest {
    Wait,
    Try,
    Release,
}

struct Unsynced {
    host: usize,
    inode: u64,
    file: File,
    /// What it held before the first write since it was last synced.
    synced: Vec<u8>,
}

impl Sim {
    pub(super) fn before_file_use(&mut self) {
        self.point(Kind::Write, Some(frames::site()), FILES);
        self.model.touch(FILES, Use::Write);
    }

    fn before_file_change(&mut self) {
        self.before_file_use();
        self.crash_point();
    }

    pub(super) unsafe fn before_file_write(&mut self, fd: i32) {
        self.before_file_change();
        let (host, inode, path) = (self.model.me().host, io::status(fd).st_ino, format!("/proc/self/fd/{fd}"));
        if host != 0
            && fcntl::real(fd, libc::F_GETFL, 0) & libc::O_DSYNC == 0
            && self.files.unsynced.iter().all(|known| known.inode != inode)
            && let (Ok(file), Ok(synced)) = (File::options().write(true).open(&path), fs::read(&path))
        {
            self.files.unsynced.push(Unsynced { host, inode, file, synced });
        }
    }

    unsafe fn open(&mut self, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        // The number of processors must not depend on the machine's quotas, nor the number of steps on their layout.
        if !path.is_null() && CStr::from_ptr(path) == c"/proc/self/cgroup" {
            return super::fail(libc::ENOENT);
        }
        self.before_file_change();
        let fd = openat64::real(directory, path, flags, mode);
        if fd >= 0 && flags & libc::O_TRUNC != 0 {
            self.files.unsynced.retain(|file| file.inode != io::status(fd).st_ino);
        }
        fd
    }

    /// Nothing has to reach the real disk.
    unsafe fn sync(&mut self, fd: i32) -> i32 {
        self.before_file_change();
        let status = io::status(fd);
        self.files.unsynced.retain(|file| file.inode != status.st_ino);
        if matches!(status.st_mode & libc::S_IFMT, libc::S_IFREG | libc::S_IFDIR) { 0 } else { fsync::real(fd) }
    }

    /// Repeats `attempt`, which takes or releases a lock on `fd` without blocking, for as long as the program's call would block.
    fn lock(&mut self, fd: i32, request: LockRequest, attempt: impl Fn() -> i32) -> i32 {
        self.before_file_use();
        let inode = io::status(fd).st_ino;
        self.files.locks.remove(&fd);
        while attempt() != 0 {
            if request != LockRequest::Wait || super::errno() != libc::EWOULDBLOCK {
                return -1;
            }
            if self.files.locks.values().any(|held| *held == inode) {
                self.block(Wait::Release, None);
            } else {
                // Another process has it.
                self.give_way();
            }
        }
        self.files.locks.extend((request != LockRequest::Release).then_some((fd, inode)));
        self.made_room(0)
    }

    /// `F_OFD_SETLK` and `F_OFD_SETLKW`. Unlike POSIX's older locks, these exclude the threads of one process.
    pub(super) unsafe fn lock_range(&mut self, fd: i32, command: i32, range: *const libc::flock) -> i32 {
        let request = match command {
            _ if range.as_ref().is_some_and(|range| i32::from(range.l_type) == libc::F_UNLCK) => LockRequest::Release,
            libc::F_OFD_SETLKW => LockRequest::Wait,
            _ => LockRequest::Try,
        };
        self.lock(fd, request, || fcntl::real(fd, libc::F_OFD_SETLK, range.expose_provenance()))
    }

    pub(super) fn lose_unsynced(&mut self, host: usize) {
        let lost: Vec<_> = self.files.unsynced.extract_if(.., |file| file.host == host).collect();
        for Unsynced { file, synced, .. } in lost {
            let (old, new) = (synced.len() as u64, file.metadata().map_or(0, |metadata| metadata.len()));
            let outcomes = ["keeps the unsynced writes to a file", "keeps half of the unsynced end of a file"];
            let length = match self.model.choose(frames::site(), &outcomes) {
                0 => old,
                1 => continue,
                _ => old.midpoint(new.max(old)),
            };
            file.write_all_at(&synced, 0).and_then(|()| file.set_len(length)).expect("the file was writable before");
        }
    }
}

wrap! {
    fn open64(sim, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(libc::AT_FDCWD, path, flags, mode)
    }

    fn open(sim, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(libc::AT_FDCWD, path, flags, mode)
    }

    fn openat64(sim, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(directory, path, flags, mode)
    }

    fn unlinkat(sim, directory: i32, path: *const c_char, flags: i32) -> i32 {
        sim.before_file_change();
        libc::unlinkat(directory, path, flags)
    }

    fn statx(sim, directory: i32, path: *const c_char, flags: i32, mask: u32, status: *mut libc::statx) -> i32 {
        sim.before_file_use();
        statx::real(directory, path, flags, mask, status)
    }

    fn rename(sim, from: *const c_char, to: *const c_char) -> i32 {
        sim.before_file_change();
        libc::rename(from, to)
    }

    fn unlink(sim, path: *const c_char) -> i32 {
        sim.before_file_change();
        libc::unlink(path)
    }

    fn mkdir(sim, path: *const c_char, mode: u32) -> i32 {
        sim.before_file_change();
        libc::mkdir(path, mode)
    }

    fn rmdir(sim, path: *const c_char) -> i32 {
        sim.before_file_change();
        libc::rmdir(path)
    }

    fn flock(sim, fd: i32, operation: i32) -> i32 {
        let request = match operation {
            _ if operation & libc::LOCK_UN != 0 => LockRequest::Release,
            _ if operation & libc::LOCK_NB != 0 => LockRequest::Try,
            _ => LockRequest::Wait,
        };
        sim.lock(fd, request, || libc::flock(fd, operation | libc::LOCK_NB))
    }

    fn lseek64(sim, fd: i32, offset: i64, from: i32) -> i64 {
        sim.before_file_use();
        lseek64::real(fd, offset, from)
    }

    fn chmod(sim, path: *const c_char, mode: u32) -> i32 {
        sim.before_file_change();
        libc::chmod(path, mode)
    }

    fn fchmod(sim, fd: i32, mode: u32) -> i32 {
        sim.before_file_change();
        libc::fchmod(fd, mode)
    }

    fn opendir(sim, path: *const c_char) -> *mut libc::DIR {
        sim.before_file_use();
        libc::opendir(path)
    }

    fn copy_file_range(sim, from: i32, at: *mut i64, to: i32, offset: *mut i64, length: usize, flags: u32) -> isize {
        sim.before_file_write(to);
        libc::copy_file_range(from, at, to, offset, length, flags)
    }

    fn pwrite64(sim, fd: i32, buffer: *const c_void, length: usize, offset: i64) -> isize {
        sim.before_file_write(fd);
        libc::pwrite64(fd, buffer, length, offset)
    }

    fn pread64(sim, fd: i32, buffer: *mut c_void, length: usize, offset: i64) -> isize {
        sim.before_file_use();
        libc::pread64(fd, buffer, length, offset)
    }

    fn ftruncate64(sim, fd: i32, length: i64) -> i32 {
        sim.before_file_write(fd);
        libc::ftruncate64(fd, length)
    }

    fn linkat(sim, base: i32, target: *const c_char, directory: i32, path: *const c_char, flags: i32) -> i32 {
        sim.before_file_change();
        libc::linkat(base, target, directory, path, flags)
    }

    fn symlink(sim, target: *const c_char, path: *const c_char) -> i32 {
        sim.before_file_change();
        libc::symlink(target, path)
    }

    fn readlink(sim, path: *const c_char, buffer: *mut c_char, length: usize) -> isize {
        sim.before_file_use();
        libc::readlink(path, buffer, length)
    }

    fn fsync(sim, fd: i32) -> i32 {
        sim.sync(fd)
    }

    fn fdatasync(sim, fd: i32) -> i32 {
        sim.sync(fd)
    }
}
