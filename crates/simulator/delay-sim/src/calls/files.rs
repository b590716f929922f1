//! The calls on files and directories, which reach the real ones. Each is a step, and `real/files/` records what it changes.

use super::{
    buffers,
    descriptors::{Descriptor, expose, not_modelled},
    paths::{is_own_link, look_up, read_link},
};
use crate::{
    devices::{fault_points::Before, incident::Call},
    history::races::Use,
    machine::{
        errno::{answer, errno, fail},
        frames,
    },
    places::signatures::{Signature, flags_of_stream},
    real::{
        descriptor::{self, is_open},
        files::{
            At, Change, Operation, Wording, descriptor_path, narrate_file_change, narrate_old_name, narrate_result,
            narrate_sync, resolve,
        },
        guard,
    },
    turns::{Sim, conflicts::touch_file, incident::Faults, shared, trial},
    wire::{Fact, FileAction, Usage},
};
use libc::{AT_FDCWD, c_char, c_void, iovec, msghdr};
use std::{ffi::CStr, path::Path, ptr};

/// `RWF_DSYNC` and `RWF_SYNC`, and `RWF_APPEND`.
const SYNCHRONOUS_WRITE: i32 = 0x2 | 0x4;
const APPENDING_WRITE: i32 = 0x10;

/// A name in a directory, for the time of one call on it.
pub(super) struct Name<'a> {
    pub(super) sim: &'a mut Sim,
    pub(super) name: At,
}

impl Name<'_> {
    /// # Safety
    /// The path of each name is null or a C string.
    pub(super) unsafe fn open(&mut self, flags: i32, mode: u32) -> i32 {
        self.open_by(flags, |(directory, path)| openat64::real(directory, path, flags, mode))
    }

    /// Makes a `call` that opens this name with these `flags`.
    ///
    /// # Safety
    /// The path of the name is null or a C string.
    pub(super) unsafe fn open_by(&mut self, flags: i32, call: impl Fn(At) -> i32) -> i32 {
        let name @ (_, path) = (self.name.0, own_path(self.sim, self.name.1));
        // The number of processors must not depend on the machine's quotas, nor the number of steps on their layout.
        if !path.is_null() && CStr::from_ptr(path) == c"/proc/self/cgroup" {
            return fail(libc::ENOENT);
        }
        self.sim.before_looking_at_files(|| resolve(name));
        expose_if_listed(self.sim, path);
        shared::opens_descriptor(self.sim);
        if flags & libc::O_ACCMODE != libc::O_RDONLY {
            shared::note_path(self.sim, || resolve(name), Usage::Changes);
        }
        if flags & (libc::O_CREAT | libc::O_TRUNC) != 0 {
            narrate_file_change(self.sim.scheduler);
            self.touch_changed(name);
        }
        let is_new = || flags & libc::O_CREAT != 0 && !resolve(name).exists();
        if trial::is_interruptible(self.sim) && (flags & libc::O_TRUNC != 0 || is_new()) {
            trial::may_kill(self.sim);
        }
        self.sim.crash_point(Before::FileCall);
        let action = match self.sim.scheduler.me().file_step {
            Some(_) if is_new() => FileAction::Creates,
            Some(_) if flags & libc::O_TRUNC != 0 => FileAction::Truncates,
            _ => FileAction::Other,
        };
        let fd = self.sim.files.open_file(
            self.sim.scheduler,
            &mut self.sim.devices.kernel,
            &mut self.sim.devices.fault_points,
            name,
            flags,
            || call(name),
        );
        narrate_result(self.sim.scheduler, action, fd);
        if fd >= 0
            && flags & libc::O_CREAT != 0
            && let Some(date) = self.sim.epochs.file_date(self.sim.scheduler)
        {
            let is_empty = || flags & (libc::O_TRUNC | libc::O_EXCL) != 0 || descriptor::status(fd).st_size == 0;
            let file = descriptor::identity(&self.sim.devices.kernel, fd).1;
            self.sim.epochs.file_times.note_creation(file, date, is_empty);
        }
        fd
    }

    /// With programs or a partner, the step of a call touches only one name. This adds a further `name` that the call may change.
    ///
    /// # Safety
    /// The path of the name is null or a C string.
    unsafe fn touch_changed(&mut self, name: At) {
        shared::note_path(self.sim, || resolve(name), Usage::Changes);
        if shared::tells_files_apart(self.sim) {
            touch_file(self.sim, || resolve(name), Use::Write);
        }
    }

    /// Makes a `call` that changes this name, and the `old` names that give way to it. `action` is a noun, such as Wording::RENAME.
    ///
    /// # Safety
    /// The path of each name is null or a C string.
    unsafe fn change_directory(
        &mut self,
        operation: Operation,
        wording: Wording<'_>,
        old: &[At],
        call: impl FnOnce() -> i32,
    ) -> i32 {
        let name = self.name;
        self.sim.before_file_change(|| resolve(name));
        for old in old {
            self.touch_changed(*old);
            narrate_old_name(self.sim.scheduler, || resolve(*old));
        }
        let result = match operation.may_fail(self.sim.scheduler, &mut self.sim.devices.fault_points, &resolve(name)) {
            Ok(()) => self.sim.files.change_names(self.sim.scheduler, &[old, &[name]].concat(), wording, call),
            Err(errno) => fail(errno),
        };
        narrate_result(self.sim.scheduler, if old.is_empty() { FileAction::Other } else { FileAction::Renames }, result)
    }

    /// # Safety
    /// The path of each name is null or a C string.
    pub(super) unsafe fn create(&mut self, call: impl FnOnce() -> i32) -> i32 {
        self.change_directory(Operation::Create, Wording::CREATION, &[], call)
    }

    /// # Safety
    /// The path of each name is null or a C string.
    unsafe fn remove(&mut self, call: impl FnOnce() -> i32) -> i32 {
        self.change_directory(Operation::Remove, Wording::REMOVAL, &[], call)
    }

    /// Moves the file at `from` to this name.
    ///
    /// # Safety
    /// The path of each name is null or a C string.
    unsafe fn rename(&mut self, from: At, call: impl FnOnce() -> i32) -> i32 {
        self.change_directory(Operation::Rename, Wording::RENAME, &[from], call)
    }
}

/// A call that writes to a regular file.
#[derive(Clone, Copy)]
struct Write<'a> {
    /// `None` for a write at the descriptor's position.
    offset: Option<i64>,
    length: usize,
    /// Those status flags of a file that the call adds to the descriptor's own.
    flags: i32,
    /// The bytes, unless the call copies them from another file.
    message: Option<&'a msghdr>,
}

/// `path`, unless that is `/proc/self/exe` in a program. The result is then the path of the program's executable.
///
/// # Safety
/// `path` is null or a C string.
pub(super) unsafe fn own_path(sim: &mut Sim, path: *const c_char) -> *const c_char {
    sim.programs.child().filter(|_| is_own_link(path)).map_or(path, |it| it.path.as_ptr())
}

/// Exposes the descriptors before the program looks at them through `path`, as with `/proc/self/fd`.
///
/// # Safety
/// `path` is null or a C string.
unsafe fn expose_if_listed(sim: &mut Sim, path: *const c_char) {
    if lists_descriptors(path) {
        shared::before_look_at_descriptors(sim);
        expose(sim);
    }
}

/// Whether `path` leads into a directory with an entry for each descriptor.
///
/// # Safety
/// `path` is null or a C string.
pub(super) unsafe fn lists_descriptors(path: *const c_char) -> bool {
    let path = if path.is_null() { &[] } else { CStr::from_ptr(path).to_bytes() };
    (path.starts_with(b"/proc/") || path.starts_with(b"/dev/")) && path.windows(3).any(|part| part == b"/fd")
}

impl Descriptor<'_> {
    fn read_at(&mut self, call: impl FnOnce() -> isize) -> isize {
        let result = self.sim.before_file_read(self.fd).map_or_else(fail, |()| call());
        narrate_result(self.sim.scheduler, FileAction::Reads, result)
    }

    /// Writes the parts of `message` to a file, at `offset` or else at its position. `flags` are those of `pwritev2`.
    ///
    /// # Safety
    /// The parts of `message` can be read.
    pub(super) unsafe fn write_parts(&mut self, message: &msghdr, offset: Option<i64>, flags: i32) -> isize {
        let fd = self.fd;
        if offset.is_some_and(|offset| offset < 0) {
            return fail(libc::EINVAL);
        }
        let synchronous = if flags & SYNCHRONOUS_WRITE == 0 { 0 } else { libc::O_DSYNC };
        let appending = if flags & APPENDING_WRITE == 0 { 0 } else { libc::O_APPEND };
        let write =
            |parts: &[iovec]| pwritev64v2::real(fd, parts.as_ptr(), parts.len() as i32, offset.unwrap_or(-1), flags);
        self.write_file(
            Write { offset, length: buffers::length(message), flags: synchronous | appending, message: Some(message) },
            |length| {
                if length == buffers::length(message) {
                    return write(buffers::parts(message));
                }
                let bytes = buffers::gather(message);
                write(&[buffers::part(bytes.as_ptr().cast(), length)])
            },
        )
    }

    /// Makes a `call` that copies up to `length` bytes from another file to this one, each at an offset or else at its position.
    ///
    /// # Safety
    /// `offset` and `start` are null, or can be read.
    pub(super) unsafe fn copy_to_file(
        &mut self,
        offset: *mut i64,
        (from, start): (i32, *mut i64),
        length: usize,
        call: impl FnOnce(usize) -> isize,
    ) -> isize {
        self.sim.looks_at_files();
        // Callers ask for far more than there is, and a partial write is to be a part of the real length.
        let start = start.as_ref().copied().unwrap_or_else(|| descriptor::position(&self.sim.devices.kernel, from));
        let left =
            usize::try_from(descriptor::status(from).st_size - start).ok().filter(|left| *left > 0 && start >= 0);
        let part = length.min(left.unwrap_or(length));
        let write = Write { offset: offset.as_ref().copied(), length: part, flags: 0, message: None };
        let copied = self.write_file(write, |allowed| call(if allowed < part { allowed } else { length }));
        self.sim.devices.kernel.table().set_offset(from, None);
        copied
    }

    fn allocate(&mut self, mode: i32, offset: i64, length: i64, call: impl FnOnce() -> i32) -> i32 {
        let start = offset.max(0) as u64;
        let end = match mode & !libc::FALLOC_FL_KEEP_SIZE {
            0 => start,
            libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_ZERO_RANGE => start.saturating_add(length.max(0) as u64),
            _ => {
                not_modelled(self.sim, "`fallocate` to move data");
                start
            }
        };
        let change = Change::Other(Wording { noun: "`fallocate`", verb: "calls `fallocate` on" });
        self.sim.resize((&descriptor_path(self.fd), Some(self.fd)), (start..end, change), call)
    }

    /// Unlike the other calls, `posix_fallocate` returns its error.
    fn posix_allocate(&mut self, offset: i64, length: i64) -> i32 {
        let fd = self.fd;
        // SAFETY: the call takes no pointer.
        let call = || match unsafe { posix_fallocate64::real(fd, offset, length) } {
            0 => 0,
            errno => fail(errno),
        };
        if self.allocate(0, offset, length, call) == 0 { 0 } else { errno() }
    }

    /// `fsync` and `fdatasync`, which are alike because the simulated disk keeps no times.
    fn sync(&mut self) -> i32 {
        let fd = self.fd;
        let (file_type, inode) = descriptor::identity(&self.sim.devices.kernel, fd);
        self.sim.before_sync(Some(inode), || descriptor_path(fd));
        match file_type {
            libc::S_IFREG | libc::S_IFDIR if is_open(&self.sim.devices.kernel, fd) => {
                let sync = |sim: &mut Sim| sim.sync_with(inode, &descriptor_path(fd), None);
                answer(Faults::of(self.sim).on_disk(Call::Sync, sync).map(|()| 0))
            }
            // SAFETY: the call takes no pointer.
            _ => unsafe { fsync::real(fd) },
        }
    }

    /// Makes a `call` that writes to this regular file. `call` takes the number of bytes.
    fn write_file(&mut self, write: Write<'_>, call: impl FnOnce(usize) -> isize) -> isize {
        let fd = self.fd;
        self.sim.before_file_change(|| descriptor_path(fd));
        if let Some(date) = self.sim.epochs.file_date(self.sim.scheduler) {
            self.sim.epochs.file_times.note_write(descriptor::identity(&self.sim.devices.kernel, fd).1, date);
        }
        let flags = |sim: &Sim| write.flags | descriptor::flags(&sim.devices.kernel, fd);
        let is_synchronous = self.sim.devices.outages.disk_latency().is_some() && flags(self.sim) & libc::O_DSYNC != 0;
        let kind = if is_synchronous { Call::Sync } else { Call::Write };
        Faults::of(self.sim).on_disk(kind, |sim| {
            let position = |sim: &Sim| write.offset.unwrap_or_else(|| descriptor::position(&sim.devices.kernel, fd));
            let offset = |sim: &Sim| (flags(sim) & libc::O_APPEND == 0).then(|| position(sim));
            let result = match trial::writable_bytes(sim, fd, offset, write.length) {
                0 if write.length > 0 => fail(libc::ENOSPC),
                length => Descriptor { sim, fd }.record_write(Write { length, ..write }, call),
            };
            narrate_result(sim.scheduler, FileAction::Writes, result)
        })
    }

    /// Moves the offset in the table past the bytes that a `write` has `written`.
    fn move_offset(&mut self, write: Write<'_>, written: isize) -> isize {
        let table = self.sim.devices.kernel.table();
        let appends = table.description(self.fd).is_some_and(|it| (it.flags | write.flags) & libc::O_APPEND != 0);
        match write.offset {
            Some(_) => {}
            None if appends => table.set_offset(self.fd, None),
            None => table.advance(self.fd, written),
        }
        written
    }

    /// Makes the `call` of [`Self::write_file`], and tells the simulated disk what has changed.
    fn record_write(&mut self, write: Write<'_>, call: impl FnOnce(usize) -> isize) -> isize {
        let (fd, Sim { scheduler, devices, files, .. }) = (self.fd, &mut *self.sim);
        let file = files.records(scheduler).then(|| descriptor::regular_file(&devices.kernel, fd)).flatten();
        let length = match files.may_fail_write(scheduler, &mut devices.fault_points, (fd, file), write.length) {
            Ok(length) => length,
            Err(errno) => return fail(errno),
        };
        let kernel = &*devices.kernel;
        let flags = file.map_or(0, |_| write.flags | descriptor::flags(kernel, fd));
        let is_synchronous = flags & libc::O_DSYNC != 0;
        let Some(file) = file else {
            files.skip_change();
            return self.move_offset(write, call(length));
        };
        // On Linux, even `pwrite` appends.
        let end_of_file = (flags & libc::O_APPEND != 0).then(|| files.length(kernel, fd, file));
        let start = end_of_file.or(write.offset).unwrap_or_else(|| descriptor::position(kernel, fd)).max(0) as u64;
        // SAFETY: the caller of `write_parts` vouches for the message.
        let bytes = write.message.map(|message| unsafe { buffers::gather(message) });
        let change = (start..start.saturating_add(length as u64), Change::Write(bytes.as_deref()));
        let written = files.change_file(scheduler, kernel, (&descriptor_path(fd), file), change, || call(length));
        self.move_offset(write, written);
        if is_synchronous && written > 0 {
            // The write is durable once it has returned, but a crash can still tear it.
            self.sim.crash_point(Before::Sync(Some(file)));
            self.sim.files.disk.sync_range(file, start..start + written as u64);
            narrate_sync(self.sim.scheduler, Some(&descriptor_path(fd)));
        }
        written
    }
}

/// Notes that a `function` opens a stream of libc in this `mode`. libc writes to a stream without passing through the wrappers.
///
/// # Safety
/// `mode` is a C string.
unsafe fn note_stream(sim: &mut Sim, function: &str, mode: *const c_char) {
    if flags_of_stream(CStr::from_ptr(mode).to_bytes()) != libc::O_RDONLY {
        not_modelled(sim, &format!("`{function}` for writing"));
    }
}

/// Makes a `call` that opens the file at `path` as a stream of libc. The call gets the path that the guard has chosen.
///
/// # Safety
/// `path` is null or a C string, and `mode` is a C string.
unsafe fn open_stream(
    (path, mode): (*const c_char, *const c_char),
    call: impl FnOnce(*const c_char) -> *mut libc::FILE,
) -> *mut libc::FILE {
    let mut arguments =
        [path.expose_provenance(), flags_of_stream(CStr::from_ptr(mode).to_bytes()) as usize, 0, 0, 0, 0];
    let Some(_paths) = guard::check(Signature::Open, &mut arguments) else { return ptr::null_mut() };
    call(ptr::with_exposed_provenance(arguments[0]))
}

impl Sim {
    fn truncate(&mut self, file: (&Path, Option<i32>), length: i64, call: impl FnOnce() -> i32) -> i32 {
        let verb = if length == 0 { "empties" } else { "changes the length of" };
        let wording = Wording { noun: &format!("change to {length} bytes"), verb };
        self.resize(file, (length.max(0) as u64..u64::MAX, Change::Truncation(wording)), call)
    }
}

/// As `wrap!`, for calls that may have several names.
macro_rules! wrap_each {
    ($(fn [$($name:ident),+] $parameters:tt -> $result:ty $(as $signature:ident)? $body:block)*) => {
        $(wrap_each!(@names [$($name)+] $parameters -> $result [$($signature)?] $body);)*
    };
    (@names [$($name:ident)+] $parameters:tt -> $result:ty [] $body:block) => {
        wrap! { @kernel $(fn $name $parameters -> $result $body)+ }
    };
    (@names [$($name:ident)+] $parameters:tt -> $result:ty [$signature:ident] $body:block) => {
        wrap! { @kernel $(fn $name $parameters -> $result as $signature $body)+ }
    };
}

wrap_each! {
    fn [openat](sim, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 as Openat {
        Name { sim, name: (directory, path) }.open(flags, mode)
    }

    // C code that is built with `_FORTIFY_SOURCE` calls these if it passes no mode.
    fn [__open_2, __open64_2](sim, path: *const c_char, flags: i32) -> i32 as Open {
        Name { sim, name: (AT_FDCWD, path) }.open(flags, 0)
    }

    fn [creat, creat64](sim, path: *const c_char, mode: u32) -> i32 as Creat {
        Name { sim, name: (AT_FDCWD, path) }.open(libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC, mode)
    }

    fn [pread](sim, fd: i32, buffer: *mut c_void, length: usize, offset: i64) -> isize {
        Descriptor { sim, fd }.read_at(|| libc::pread(fd, buffer, length, offset))
    }

    fn [preadv, preadv64](sim, fd: i32, parts: *const iovec, count: i32, offset: i64) -> isize {
        Descriptor { sim, fd }.read_at(|| libc::preadv(fd, parts, count, offset))
    }

    fn [pwrite](sim, fd: i32, buffer: *const c_void, length: usize, offset: i64) -> isize {
        Descriptor { sim, fd }.write_parts(&buffers::message(&buffers::part(buffer, length), 1), Some(offset), 0)
    }

    fn [pwritev, pwritev64](sim, fd: i32, parts: *const iovec, count: i32, offset: i64) -> isize {
        Descriptor { sim, fd }.write_parts(&buffers::message(parts, count), Some(offset), 0)
    }

    fn [pwritev2, pwritev64v2](sim, fd: i32, parts: *const iovec, count: i32, offset: i64, flags: i32) -> isize {
        Descriptor { sim, fd }.write_parts(&buffers::message(parts, count), (offset != -1).then_some(offset), flags)
    }

    fn [ftruncate](sim, fd: i32, length: i64) -> i32 as Fchmod {
        sim.truncate((&descriptor_path(fd), Some(fd)), length, || libc::ftruncate(fd, length))
    }

    fn [truncate, truncate64](sim, path: *const c_char, length: i64) -> i32 as Chmod {
        sim.truncate((&resolve((AT_FDCWD, path)), None), length, || libc::truncate(path, length))
    }

    fn [fallocate, fallocate64](sim, fd: i32, mode: i32, offset: i64, length: i64) -> i32 as Fchmod {
        Descriptor { sim, fd }.allocate(mode, offset, length, || libc::fallocate(fd, mode, offset, length))
    }

    fn [posix_fallocate, posix_fallocate64](sim, fd: i32, offset: i64, length: i64) -> i32 as Fchmod {
        Descriptor { sim, fd }.posix_allocate(offset, length)
    }

    fn [renameat](sim, base: i32, from: *const c_char, directory: i32, to: *const c_char) -> i32 as Renameat {
        Name { sim, name: (directory, to) }.rename((base, from), || libc::renameat(base, from, directory, to))
    }

    fn [renameat2](sim, base: i32, from: *const c_char, directory: i32, to: *const c_char, flags: u32) -> i32 as Renameat {
        Name { sim, name: (directory, to) }.rename((base, from), || renameat2::real(base, from, directory, to, flags))
    }

    fn [mkdirat](sim, directory: i32, path: *const c_char, mode: u32) -> i32 as Mkdirat {
        Name { sim, name: (directory, path) }.create(|| libc::mkdirat(directory, path, mode))
    }

    fn [link](sim, target: *const c_char, path: *const c_char) -> i32 as Link {
        Name { sim, name: (AT_FDCWD, path) }.create(|| libc::link(target, path))
    }

    fn [symlinkat](sim, target: *const c_char, directory: i32, path: *const c_char) -> i32 as Symlinkat {
        Name { sim, name: (directory, path) }.create(|| libc::symlinkat(target, directory, path))
    }

    fn [remove](sim, path: *const c_char) -> i32 as Unlink {
        Name { sim, name: (AT_FDCWD, path) }.remove(|| libc::remove(path))
    }

    fn [sync](sim) -> () {
        sim.sync_all();
    }

    fn [syncfs](sim, fd: i32) -> i32 {
        if !is_open(&sim.devices.kernel, fd) {
            return fail(libc::EBADF);
        }
        sim.sync_all();
        0
    }
}

wrap! {
    @kernel

    fn open64(sim, path: *const c_char, flags: i32, mode: u32) -> i32 as Open {
        Name { sim, name: (AT_FDCWD, path) }.open(flags, mode)
    }

    fn open(sim, path: *const c_char, flags: i32, mode: u32) -> i32 as Open {
        Name { sim, name: (AT_FDCWD, path) }.open(flags, mode)
    }

    fn openat64(sim, directory: i32, path: *const c_char, flags: i32, mode: u32) -> i32 as Openat {
        Name { sim, name: (directory, path) }.open(flags, mode)
    }

    fn unlinkat(sim, directory: i32, path: *const c_char, flags: i32) -> i32 as Unlinkat {
        Name { sim, name: (directory, path) }.remove(|| libc::unlinkat(directory, path, flags))
    }

    fn statx(sim, directory: i32, path: *const c_char, flags: i32, mask: u32, status: *mut libc::statx) -> i32 as Statx {
        let result = look_up(sim, (directory, path), || statx::real(directory, path, flags, mask, status));
        if result == 0 && let Some(date) = sim.epochs.file_date(sim.scheduler) {
            sim.epochs.file_times.translate(&mut *status, date);
            if !sim.scheduler.is_incident && frames::site().is_direct() { sim.scheduler.facts.learn(Fact::ReadsFileTimes); }
        }
        result
    }

    fn rename(sim, from: *const c_char, to: *const c_char) -> i32 as Rename {
        Name { sim, name: (AT_FDCWD, to) }.rename((AT_FDCWD, from), || libc::rename(from, to))
    }

    fn unlink(sim, path: *const c_char) -> i32 as Unlink {
        Name { sim, name: (AT_FDCWD, path) }.remove(|| libc::unlink(path))
    }

    fn mkdir(sim, path: *const c_char, mode: u32) -> i32 as Mkdir {
        Name { sim, name: (AT_FDCWD, path) }.create(|| libc::mkdir(path, mode))
    }

    fn rmdir(sim, path: *const c_char) -> i32 as Unlink {
        Name { sim, name: (AT_FDCWD, path) }.remove(|| libc::rmdir(path))
    }

    fn lseek64(sim, fd: i32, offset: i64, from: i32) -> i64 {
        sim.before_file_use(Use::Read, || descriptor_path(fd));
        let result = lseek64::real(fd, offset, from);
        sim.devices.kernel.table().set_offset(fd, result.try_into().ok());
        result
    }

    // These four are no steps. They only move the offset of a file.
    fn lseek(sim, fd: i32, offset: i64, from: i32) -> i64 {
        sim.devices.kernel.table().set_offset(fd, None);
        lseek::real(fd, offset, from)
    }

    fn __read_chk(sim, fd: i32, buffer: *mut c_void, length: usize, room: usize) -> isize {
        sim.devices.kernel.table().set_offset(fd, None);
        __read_chk::real(fd, buffer, length, room)
    }

    fn preadv2(sim, fd: i32, parts: *const iovec, count: i32, offset: i64, flags: i32) -> isize {
        sim.devices.kernel.table().set_offset(fd, None);
        preadv2::real(fd, parts, count, offset, flags)
    }

    fn preadv64v2(sim, fd: i32, parts: *const iovec, count: i32, offset: i64, flags: i32) -> isize {
        sim.as_program(|| preadv2(fd, parts, count, offset, flags))
    }

    // libc closes the descriptor of a directory or of a stream without passing through the wrappers.
    fn fdopendir(sim, fd: i32) -> *mut libc::DIR as Fdopendir {
        sim.devices.kernel.table().give_away(fd);
        fdopendir::real(fd)
    }

    fn chmod(sim, path: *const c_char, mode: u32) -> i32 as Chmod {
        sim.before_file_change(|| resolve((AT_FDCWD, path)));
        chmod::real(path, mode)
    }

    fn fchmod(sim, fd: i32, mode: u32) -> i32 as Fchmod {
        sim.before_file_change(|| descriptor_path(fd));
        fchmod::real(fd, mode)
    }

    fn opendir(sim, path: *const c_char) -> *mut libc::DIR as Opendir {
        sim.before_looking_at_files(|| resolve((AT_FDCWD, path)));
        expose_if_listed(sim, path);
        let directory = libc::opendir(path);
        narrate_result(sim.scheduler, FileAction::Other, if directory.is_null() { -1 } else { 0 });
        directory
    }

    fn copy_file_range(sim, from: i32, at: *mut i64, to: i32, offset: *mut i64, length: usize, flags: u32) -> isize {
        Descriptor { sim, fd: to }.copy_to_file(offset, (from, at), length, |length| libc::copy_file_range(from, at, to, offset, length, flags))
    }

    fn pwrite64(sim, fd: i32, buffer: *const c_void, length: usize, offset: i64) -> isize {
        Descriptor { sim, fd }.write_parts(&buffers::message(&buffers::part(buffer, length), 1), Some(offset), 0)
    }

    fn pread64(sim, fd: i32, buffer: *mut c_void, length: usize, offset: i64) -> isize {
        Descriptor { sim, fd }.read_at(|| libc::pread64(fd, buffer, length, offset))
    }

    fn ftruncate64(sim, fd: i32, length: i64) -> i32 as Fchmod {
        sim.truncate((&descriptor_path(fd), Some(fd)), length, || libc::ftruncate64(fd, length))
    }

    fn linkat(sim, base: i32, target: *const c_char, directory: i32, path: *const c_char, flags: i32) -> i32 as Linkat {
        Name { sim, name: (directory, path) }.create(|| libc::linkat(base, target, directory, path, flags))
    }

    fn symlink(sim, target: *const c_char, path: *const c_char) -> i32 as Symlink {
        Name { sim, name: (AT_FDCWD, path) }.create(|| libc::symlink(target, path))
    }

    fn readlink(sim, path: *const c_char, buffer: *mut c_char, length: usize) -> isize as Lstat {
        sim.before_looking_at_files(|| resolve((AT_FDCWD, path)));
        expose_if_listed(sim, path);
        read_link(sim.programs.child().map(|it| &*it.path), path, buffer, length)
    } else {
        if guard::is_outside_simulation() { return read_link(None, path, buffer, length); }
    }

    fn fsync(sim, fd: i32) -> i32 {
        Descriptor { sim, fd }.sync()
    }

    fn fdatasync(sim, fd: i32) -> i32 {
        Descriptor { sim, fd }.sync()
    }

    fn fopen(sim, path: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        note_stream(sim, "fopen", mode);
        open_stream((path, mode), |path| fopen::real(path, mode))
    } else {
        if guard::is_outside_simulation() { return open_stream((path, mode), |path| fopen::real(path, mode)); }
    }

    fn fopen64(sim, path: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        note_stream(sim, "fopen", mode);
        open_stream((path, mode), |path| fopen64::real(path, mode))
    } else {
        if guard::is_outside_simulation() { return open_stream((path, mode), |path| fopen64::real(path, mode)); }
    }

    fn fdopen(sim, fd: i32, mode: *const c_char) -> *mut libc::FILE {
        expose(sim);
        if sim.devices.kernel.object(fd).is_none() { sim.devices.kernel.table().give_away(fd); }
        note_stream(sim, "fdopen", mode);
        fdopen::real(fd, mode)
    }

    fn freopen(sim, path: *const c_char, mode: *const c_char, stream: *mut libc::FILE) -> *mut libc::FILE {
        note_stream(sim, "freopen", mode);
        open_stream((path, mode), |path| freopen::real(path, mode, stream))
    } else {
        if guard::is_outside_simulation() { return open_stream((path, mode), |path| freopen::real(path, mode, stream)); }
    }

    fn freopen64(sim, path: *const c_char, mode: *const c_char, stream: *mut libc::FILE) -> *mut libc::FILE {
        note_stream(sim, "freopen", mode);
        open_stream((path, mode), |path| freopen64::real(path, mode, stream))
    } else {
        if guard::is_outside_simulation() { return open_stream((path, mode), |path| freopen64::real(path, mode, stream)); }
    }

    fn aio_write(sim, request: *mut c_void) -> i32 {
        not_modelled(sim, "`aio_write`");
        aio_write::real(request)
    }

    fn aio_write64(sim, request: *mut c_void) -> i32 {
        not_modelled(sim, "`aio_write`");
        aio_write64::real(request)
    }

    // std calls this for the message of an `io::Error`.
    fn __xpg_strerror_r(sim, errno: i32, buffer: *mut c_char, length: usize) -> i32 {
        sim.scheduler.history.io_errors.formats_error(sim.scheduler.who(), errno);
        __xpg_strerror_r::real(errno, buffer, length)
    }
}
