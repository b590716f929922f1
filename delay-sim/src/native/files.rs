//! The calls on files and directories, which reach the real ones. Each is a step, and `disk/` records what it changes.

use super::{
    answer,
    descriptors::fcntl,
    disk::{At, Operation, Recorder, descriptor_path, resolve},
    fail,
    file_locks::Locks,
    frames, io,
    turns::Sim,
};
use crate::{
    model::{fault_points::Before, races::Use},
    wire::{FILES, Kind},
};
use libc::{AT_FDCWD, c_char, c_void, iovec, msghdr};
use std::{ffi::CStr, path::Path};

/// `RWF_DSYNC` and `RWF_SYNC`, and `RWF_APPEND`.
const SYNCHRONOUS_WRITE: i32 = 0x2 | 0x4;
const APPENDING_WRITE: i32 = 0x10;

#[derive(Default)]
pub(super) struct Files {
    pub(super) recorder: Recorder,
    pub(super) locks: Locks,
}

/// Whether `fd` stands for an open file. One with `O_PATH` only names a file, and cannot be synced.
unsafe fn is_open(fd: i32) -> bool {
    // An error has all bits set.
    fcntl::real(fd, libc::F_GETFL, 0) & libc::O_PATH == 0
}

impl Sim {
    pub(super) fn before_file_use(&mut self) {
        self.model.me().is_at_file_call = true;
        self.point(Kind::Write, Some(frames::site()), FILES);
        self.model.me().is_at_file_call = false;
        self.touch(FILES, Use::Write);
    }

    pub(super) fn before_file_change(&mut self) {
        self.before_file_use();
        self.crash_point(Before::FileCall);
    }

    pub(super) unsafe fn open(&mut self, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        // The number of processors must not depend on the machine's quotas, nor the number of steps on their layout.
        if !path.is_null() && CStr::from_ptr(path) == c"/proc/self/cgroup" {
            return fail(libc::ENOENT);
        }
        self.before_looking_at_files();
        self.crash_point(Before::FileCall);
        self.open_file((directory, path), flags, || openat64::real(directory, path, flags, mode))
    }

    unsafe fn read_at(&mut self, fd: i32, call: impl FnOnce() -> isize) -> isize {
        self.before_file_read(fd).map_or_else(fail, |()| call())
    }

    /// Writes the parts of `message` to a file, at `offset` or else at its position. `flags` are those of `pwritev2`.
    pub(super) unsafe fn write_parts(&mut self, fd: i32, message: &msghdr, offset: Option<i64>, flags: i32) -> isize {
        if offset.is_some_and(|offset| offset < 0) {
            return fail(libc::EINVAL);
        }
        let synchronous = if flags & SYNCHRONOUS_WRITE == 0 { 0 } else { libc::O_DSYNC };
        let appending = if flags & APPENDING_WRITE == 0 { 0 } else { libc::O_APPEND };
        let write =
            |parts: &[iovec]| pwritev64v2::real(fd, parts.as_ptr(), parts.len() as i32, offset.unwrap_or(-1), flags);
        self.write_file(fd, offset, io::length(message), synchronous | appending, |length| {
            if length == io::length(message) {
                return write(io::parts(message));
            }
            let bytes = io::gather(message);
            write(&[io::part(bytes.as_ptr().cast(), length)])
        })
    }

    /// Makes a `call` that copies up to `length` bytes between two files, each at an offset or else at its position.
    pub(super) unsafe fn copy_to_file(
        &mut self,
        [(from, start), (to, offset)]: [(i32, *mut i64); 2],
        length: usize,
        call: impl FnOnce(usize) -> isize,
    ) -> isize {
        self.looks_at_files();
        // Callers ask for far more than there is, and a partial write is to be a part of the real length.
        let start = start.as_ref().copied().unwrap_or_else(|| lseek64::real(from, 0, libc::SEEK_CUR));
        let left = usize::try_from(io::status(from).st_size - start).ok().filter(|left| *left > 0 && start >= 0);
        let part = length.min(left.unwrap_or(length));
        self.write_file(to, offset.as_ref().copied(), part, 0, |allowed| {
            call(if allowed < part { allowed } else { length })
        })
    }

    fn truncate(&mut self, path: &Path, length: i64, call: impl FnOnce() -> i32) -> i32 {
        self.resize(path, length.max(0) as u64..u64::MAX, &format!("change to {length} bytes"), call)
    }

    unsafe fn allocate(&mut self, fd: i32, mode: i32, offset: i64, length: i64, call: impl FnOnce() -> i32) -> i32 {
        let start = offset.max(0) as u64;
        let end = match mode & !libc::FALLOC_FL_KEEP_SIZE {
            0 => start,
            libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE => start.saturating_add(length.max(0) as u64),
            _ => {
                self.is_not_modelled("`fallocate` to move data");
                start
            }
        };
        self.resize(&descriptor_path(fd), start..end, "`fallocate`", call)
    }

    /// Unlike the other calls, `posix_fallocate` returns its error.
    unsafe fn posix_allocate(&mut self, fd: i32, offset: i64, length: i64) -> i32 {
        let call = || match posix_fallocate64::real(fd, offset, length) {
            0 => 0,
            errno => fail(errno),
        };
        if self.allocate(fd, 0, offset, length, call) == 0 { 0 } else { super::errno() }
    }

    /// Makes a `call` that changes `names`, of which the last is the new one. `action` is a noun, such as "rename".
    unsafe fn change_directory(
        &mut self,
        operation: Operation,
        action: &str,
        names: &[At],
        call: impl FnOnce() -> i32,
    ) -> i32 {
        self.before_file_change();
        match self.may_fail(operation, &resolve(names[names.len() - 1])) {
            Ok(()) => self.change_names(names, action, call),
            Err(errno) => fail(errno),
        }
    }

    pub(super) unsafe fn create(&mut self, name: At, call: impl FnOnce() -> i32) -> i32 {
        self.change_directory(Operation::Create, "creation", &[name], call)
    }

    unsafe fn remove(&mut self, name: At, call: impl FnOnce() -> i32) -> i32 {
        self.change_directory(Operation::Remove, "removal", &[name], call)
    }

    unsafe fn rename(&mut self, from: At, to: At, call: impl FnOnce() -> i32) -> i32 {
        self.change_directory(Operation::Rename, "rename", &[from, to], call)
    }

    unsafe fn sync(&mut self, fd: i32) -> i32 {
        self.before_file_change();
        match io::status(fd).st_mode & libc::S_IFMT {
            libc::S_IFREG | libc::S_IFDIR if is_open(fd) => answer(self.sync_descriptor(fd).map(|()| 0)),
            _ => fsync::real(fd),
        }
    }

    /// libc writes to a stream without passing through these wrappers.
    unsafe fn opens_stream(&mut self, function: &str, mode: *const c_char) {
        if CStr::from_ptr(mode).to_bytes().iter().any(|letter| b"wa+".contains(letter)) {
            self.is_not_modelled(&format!("`{function}` for writing"));
        }
    }
}

wrap! {
    fn open64(sim, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(AT_FDCWD, path, flags, mode)
    }

    fn open(sim, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(AT_FDCWD, path, flags, mode)
    }

    fn openat64(sim, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(directory, path, flags, mode)
    }

    fn unlinkat(sim, directory: i32, path: *const c_char, flags: i32) -> i32 {
        sim.remove((directory, path), || libc::unlinkat(directory, path, flags))
    }

    fn statx(sim, directory: i32, path: *const c_char, flags: i32, mask: u32, status: *mut libc::statx) -> i32 {
        sim.before_looking_at_files();
        statx::real(directory, path, flags, mask, status)
    }

    fn rename(sim, from: *const c_char, to: *const c_char) -> i32 {
        sim.rename((AT_FDCWD, from), (AT_FDCWD, to), || libc::rename(from, to))
    }

    fn unlink(sim, path: *const c_char) -> i32 {
        sim.remove((AT_FDCWD, path), || libc::unlink(path))
    }

    fn mkdir(sim, path: *const c_char, mode: u32) -> i32 {
        sim.create((AT_FDCWD, path), || libc::mkdir(path, mode))
    }

    fn rmdir(sim, path: *const c_char) -> i32 {
        sim.remove((AT_FDCWD, path), || libc::rmdir(path))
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
        sim.before_looking_at_files();
        libc::opendir(path)
    }

    fn copy_file_range(sim, from: i32, at: *mut i64, to: i32, offset: *mut i64, length: usize, flags: u32) -> isize {
        sim.copy_to_file([(from, at), (to, offset)], length, |length| libc::copy_file_range(from, at, to, offset, length, flags))
    }

    fn pwrite64(sim, fd: i32, buffer: *const c_void, length: usize, offset: i64) -> isize {
        sim.write_parts(fd, &io::message(&io::part(buffer, length), 1), Some(offset), 0)
    }

    fn pread64(sim, fd: i32, buffer: *mut c_void, length: usize, offset: i64) -> isize {
        sim.read_at(fd, || libc::pread64(fd, buffer, length, offset))
    }

    fn ftruncate64(sim, fd: i32, length: i64) -> i32 {
        sim.truncate(&descriptor_path(fd), length, || libc::ftruncate64(fd, length))
    }

    fn linkat(sim, base: i32, target: *const c_char, directory: i32, path: *const c_char, flags: i32) -> i32 {
        sim.create((directory, path), || libc::linkat(base, target, directory, path, flags))
    }

    fn symlink(sim, target: *const c_char, path: *const c_char) -> i32 {
        sim.create((AT_FDCWD, path), || libc::symlink(target, path))
    }

    fn readlink(sim, path: *const c_char, buffer: *mut c_char, length: usize) -> isize {
        sim.before_looking_at_files();
        libc::readlink(path, buffer, length)
    }

    fn fsync(sim, fd: i32) -> i32 {
        sim.sync(fd)
    }

    fn fdatasync(sim, fd: i32) -> i32 {
        sim.sync(fd)
    }

    fn fopen(sim, path: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        sim.opens_stream("fopen", mode);
        fopen::real(path, mode)
    }

    fn fopen64(sim, path: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        sim.opens_stream("fopen", mode);
        fopen64::real(path, mode)
    }

    fn fdopen(sim, fd: i32, mode: *const c_char) -> *mut libc::FILE {
        sim.opens_stream("fdopen", mode);
        fdopen::real(fd, mode)
    }

    fn freopen(sim, path: *const c_char, mode: *const c_char, stream: *mut libc::FILE) -> *mut libc::FILE {
        sim.opens_stream("freopen", mode);
        freopen::real(path, mode, stream)
    }

    fn aio_write(sim, request: *mut c_void) -> i32 {
        sim.is_not_modelled("`aio_write`");
        aio_write::real(request)
    }

    fn aio_write64(sim, request: *mut c_void) -> i32 {
        sim.is_not_modelled("`aio_write`");
        aio_write64::real(request)
    }
}

/// As `wrap!`, for the calls that were no steps before revision 3. Older traces pass them on. Each may have several names.
macro_rules! wrap_since_power_cuts {
    ($(fn [$($name:ident),+] $parameters:tt -> $result:ty $body:block)*) => {
        $($(wrap_since_power_cuts!(@one $name $parameters -> $result $body);)+)*
    };
    (@one $name:ident($sim:ident $(, $argument:ident: $type:ty)*) -> $result:ty $body:block) => {
        wrap! {
            fn $name($sim $(, $argument: $type)*) -> $result {
                if $sim.model.schedule.settings.has_power_cuts() $body else { $name::real($($argument),*) }
            }
        }
    };
}

wrap_since_power_cuts! {
    fn [openat](sim, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 {
        sim.open(directory, path, flags, mode)
    }

    // C code that is built with `_FORTIFY_SOURCE` calls these if it passes no mode.
    fn [__open_2, __open64_2](sim, path: *const c_char, flags: i32) -> i32 {
        sim.open(AT_FDCWD, path, flags, 0)
    }

    fn [creat, creat64](sim, path: *const c_char, mode: u32) -> i32 {
        sim.open(AT_FDCWD, path, libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC, mode)
    }

    fn [pread](sim, fd: i32, buffer: *mut c_void, length: usize, offset: i64) -> isize {
        sim.read_at(fd, || libc::pread(fd, buffer, length, offset))
    }

    fn [preadv, preadv64](sim, fd: i32, parts: *const iovec, count: i32, offset: i64) -> isize {
        sim.read_at(fd, || libc::preadv(fd, parts, count, offset))
    }

    fn [pwrite](sim, fd: i32, buffer: *const c_void, length: usize, offset: i64) -> isize {
        sim.write_parts(fd, &io::message(&io::part(buffer, length), 1), Some(offset), 0)
    }

    fn [pwritev, pwritev64](sim, fd: i32, parts: *const iovec, count: i32, offset: i64) -> isize {
        sim.write_parts(fd, &io::message(parts, count), Some(offset), 0)
    }

    fn [pwritev2, pwritev64v2](sim, fd: i32, parts: *const iovec, count: i32, offset: i64, flags: i32) -> isize {
        sim.write_parts(fd, &io::message(parts, count), (offset != -1).then_some(offset), flags)
    }

    fn [ftruncate](sim, fd: i32, length: i64) -> i32 {
        sim.truncate(&descriptor_path(fd), length, || libc::ftruncate(fd, length))
    }

    fn [truncate, truncate64](sim, path: *const c_char, length: i64) -> i32 {
        sim.truncate(&resolve((AT_FDCWD, path)), length, || libc::truncate(path, length))
    }

    fn [fallocate, fallocate64](sim, fd: i32, mode: i32, offset: i64, length: i64) -> i32 {
        sim.allocate(fd, mode, offset, length, || libc::fallocate(fd, mode, offset, length))
    }

    fn [posix_fallocate, posix_fallocate64](sim, fd: i32, offset: i64, length: i64) -> i32 {
        sim.posix_allocate(fd, offset, length)
    }

    fn [renameat](sim, base: i32, from: *const c_char, directory: i32, to: *const c_char) -> i32 {
        sim.rename((base, from), (directory, to), || libc::renameat(base, from, directory, to))
    }

    fn [renameat2](sim, base: i32, from: *const c_char, directory: i32, to: *const c_char, flags: u32) -> i32 {
        sim.rename((base, from), (directory, to), || renameat2::real(base, from, directory, to, flags))
    }

    fn [mkdirat](sim, directory: i32, path: *const c_char, mode: u32) -> i32 {
        sim.create((directory, path), || libc::mkdirat(directory, path, mode))
    }

    fn [link](sim, target: *const c_char, path: *const c_char) -> i32 {
        sim.create((AT_FDCWD, path), || libc::link(target, path))
    }

    fn [symlinkat](sim, target: *const c_char, directory: i32, path: *const c_char) -> i32 {
        sim.create((directory, path), || libc::symlinkat(target, directory, path))
    }

    fn [remove](sim, path: *const c_char) -> i32 {
        sim.remove((AT_FDCWD, path), || libc::remove(path))
    }

    fn [sync](sim) -> () {
        sim.sync_all();
    }

    fn [syncfs](sim, fd: i32) -> i32 {
        if !is_open(fd) {
            return fail(libc::EBADF);
        }
        sim.sync_all();
        0
    }
}
