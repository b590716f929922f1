//! Tells the simulated disk (`devices/disk/`) what each call changes, from an image of the file before and after the call.
//!
//! The simulator remembers the blocks that were changed last, and computes the effect of a write or a truncation. It reads the real file
//! instead if the file is mapped, or once the descriptors are exposed to code that it does not see.
//!
//! The changes of a node are always recorded, since the test may restart it. The test's own changes survive every crash, so they
//! are recorded only if a failed `fsync` could drop them, or if they could overwrite a change of a node.

pub(crate) mod crash;
mod errors;
mod inodes;
pub(crate) mod locks;
pub(crate) mod mappings;
mod narration;
mod restore;
pub(crate) mod shared;

use super::descriptor::{self, regular_file};
use crate::{
    devices::{
        disk::{Call, Cell, Disk, Edit, Image, Inode, Value},
        fault_points::FaultPoints,
        kernel::KernelDevice,
    },
    kernel::{Kernel, descriptors::FdKind, timeline::BYTES_KEPT},
    machine::{
        errno::{errno, fail, set_errno},
        frames,
    },
    scenario::Text,
    scheduler::Scheduler,
    wire::{Act, Activity, Fact, Fault},
};
pub(crate) use errors::{Operation, is_on_disk};
use inodes::Inodes;
pub(crate) use inodes::{descriptor_of, descriptor_path};
use libc::c_char;
use locks::Locks;
pub(crate) use narration::{absolute, narrate_file, narrate_file_change, narrate_old_name, narrate_result};
use std::{
    collections::BTreeMap,
    env,
    ffi::{CStr, OsStr},
    fs,
    ops::Range,
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::{Path, PathBuf},
};

/// All bytes of a file.
const WHOLE: Range<u64> = 0..u64::MAX;

/// A directory's descriptor, and a path from that directory.
pub(crate) type At = (i32, *const c_char);

/// How a report words a change of a file: as a noun that the name of the file follows, and as a verb.
#[derive(Clone, Copy)]
pub(crate) struct Wording<'a> {
    pub(crate) noun: &'a str,
    pub(crate) verb: &'a str,
}

impl Wording<'_> {
    pub(crate) const CREATION: Self = Self { noun: "creation", verb: "creates" };
    pub(crate) const REMOVAL: Self = Self { noun: "removal", verb: "removes" };
    pub(crate) const RENAME: Self = Self { noun: "rename", verb: "renames" };
    const TRUNCATION: Self = Self { noun: "truncation", verb: "truncates" };
}

/// A call that changes the contents of a file, as far as its effect can be computed.
#[derive(Clone, Copy)]
pub(crate) enum Change<'a> {
    /// The call writes as many of these bytes as it returns. A copy from another file has `None`.
    Write(Option<&'a [u8]>),
    /// The call makes the file end where the changed bytes begin.
    Truncation(Wording<'a>),
    Other(Wording<'a>),
}

/// The real files of an execution, and what a crash would do to them.
#[derive(Default)]
pub(crate) struct Files {
    pub(crate) disk: Disk,
    pub(crate) locks: Locks,
    inodes: Inodes,
    pub(crate) mappings: mappings::Mappings,
    /// By host: why a crash cannot be simulated, such as a call that has changed files unseen.
    obstacles: BTreeMap<usize, String>,
    /// The files whose last write was cut short, and whose next write fails.
    full: Vec<Inode>,
    /// The state of the disk that a deferred crash has chosen, until its workload has ended.
    deferred_crash: Option<crash::Reverted>,
}

/// # Safety
/// The path is null or a C string.
pub(crate) unsafe fn resolve((directory, path): At) -> PathBuf {
    let path = Path::new(OsStr::from_bytes(if path.is_null() { &[] } else { CStr::from_ptr(path).to_bytes() }));
    if directory == libc::AT_FDCWD { Path::new(".").join(path) } else { descriptor_path(directory).join(path) }
}

/// The path at which a file is now, if `path` is the [`descriptor_path`] of that file.
fn opened_path(path: &Path) -> Option<PathBuf> {
    (path.parent() == Some(Path::new("/proc/self/fd"))).then(|| fs::read_link(path).ok())?
}

/// The last part of a path, as a report shows it. The rest is often a temporary directory with a random name.
fn shown(path: &Path) -> String {
    let target = opened_path(path);
    let path = target.as_deref().unwrap_or(path);
    let name =
        if path == env::temp_dir() { "$TMPDIR".into() } else { path.file_name().unwrap_or_default().to_string_lossy() };
    format!("`{}`", name.trim_end_matches(" (deleted)").escape_debug())
}

/// The present call. `describe` gives its text and its target, which only a report needs.
fn present_call(scheduler: &Scheduler, describe: impl FnOnce() -> [String; 2]) -> Call {
    let [text, target] = if scheduler.limits.is_narrated { describe() } else { Default::default() };
    let stack = scheduler.processes[scheduler.current].origin.stack;
    Call { host: scheduler.disk_host(), site: scheduler.user_site(frames::site()), stack, text, target, activity: None }
}

/// Adds a `call` that changes the disk to the timeline, if there is one.
fn narrate_change<'s>(
    scheduler: &'s mut Scheduler,
    call: &mut Call,
    act: Act,
    text: impl FnOnce() -> String,
) -> Option<&'s mut Activity> {
    let timeline = scheduler.timeline()?;
    call.activity = Some(timeline.activities.len());
    let activity = timeline.add(act, (call.host, call.host), &text());
    activity.site = call.site;
    Some(activity)
}

/// Adds the sync of one file, or of all, to the timeline of a node.
pub(crate) fn narrate_sync(scheduler: &mut Scheduler, path: Option<&Path>) {
    let host = scheduler.disk_host();
    if let Some(timeline) = scheduler.timeline().filter(|_| host != 0) {
        timeline.add(Act::Sync, (host, host), &path.map_or_default(shown));
    }
}

impl Files {
    /// A real node would have its own limit on descriptors.
    pub(crate) fn make_room_for_node(&mut self) {
        self.inodes.raise_limit_once();
    }

    pub(crate) fn records(&self, scheduler: &Scheduler) -> bool {
        scheduler.disk_host() != 0 || scheduler.budgets.allows(Fault::IoError) || !self.disk.is_clean()
    }

    /// The running node has changed files in a way that the simulated disk does not know.
    pub(crate) fn is_not_modelled(&mut self, scheduler: &Scheduler, call: &str) {
        self.obstruct(scheduler, format!("a node that crashes has called {call}, which is not simulated"));
    }

    fn obstruct(&mut self, scheduler: &Scheduler, why: String) {
        let host = scheduler.disk_host();
        self.obstacles.entry(host).or_insert(why);
    }

    /// A file that cannot be read cannot be restored either.
    fn or_obstruct<T>(&mut self, scheduler: &Scheduler, result: std::io::Result<T>) -> Option<T> {
        result.map_err(|error| self.obstruct(scheduler, format!("the files of a node cannot be read: {error}"))).ok()
    }

    /// A call changes the contents of a file without being recorded.
    pub(crate) fn skip_change(&mut self) {
        self.inodes.forget_contents();
    }

    /// The length of the regular `file` that is open as `fd`.
    pub(crate) fn length(&self, kernel: &Kernel, fd: i32, file: Inode) -> i64 {
        let remembered = self.inodes.remembered_length(file).filter(|_| !kernel.descriptors.are_exposed);
        remembered.map_or_else(|| descriptor::status(fd).st_size, |length| length as i64)
    }

    /// Makes a `call` that may change these `bytes` of the file at `path`, and its length. `file` is its inode, if the caller knows that.
    pub(crate) fn change_contents(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &Kernel,
        (path, file): (&Path, Option<Inode>),
        (bytes, change): (Range<u64>, Change<'_>),
        call: impl FnOnce() -> i32,
    ) -> i32 {
        let look_up = || path.metadata().ok().filter(fs::Metadata::is_file).map(|it| (it.dev(), it.ino()));
        let Some(file) = self.records(scheduler).then(|| file.or_else(look_up)).flatten() else {
            self.skip_change();
            return call();
        };
        self.change_file(scheduler, kernel, (path, file), (bytes, change), || call() as isize) as i32
    }

    /// The images of some `bytes` of a held `file` before and after a `call`, and the result of that call.
    fn images(
        &mut self,
        kernel: &Kernel,
        file: std::io::Result<Inode>,
        (bytes, change): (Range<u64>, Change<'_>),
        call: impl FnOnce() -> isize,
    ) -> (std::io::Result<(Inode, Image, Image)>, isize, i32) {
        let is_mapped = self.mappings.files().any(|mapped| file.as_ref().is_ok_and(|file| *file == mapped));
        let (inodes, is_private) = (&mut self.inodes, !kernel.descriptors.are_exposed && !is_mapped);
        let read = if is_private { Inodes::remembered_image } else { Inodes::image };
        let before = file.and_then(|file| Ok((file, read(inodes, file, bytes.clone())?)));
        let (result, errno) = (call(), errno());
        let images = before.and_then(|(file, before)| {
            let mut after = before.clone();
            match change {
                Change::Write(Some(written)) if is_private && result >= 0 => {
                    after.write(bytes.start, &written[..result as usize]);
                }
                Change::Truncation(_) if is_private && result >= 0 => {
                    after.truncate(bytes.start);
                    // `cancel_flush_on_close` closes the file, which would release the program's `F_SETLK` locks on that file.
                    if after.length == 0 && kernel.descriptors.iter().all(|(_, it)| it.process_locker.is_none()) {
                        inodes.cancel_flush_on_close(file);
                    }
                }
                _ => {
                    inodes.forget_contents();
                    after = inodes.image(file, bytes)?;
                }
            }
            if is_private {
                inodes.remember(file, after.clone());
            }
            Ok((file, before, after))
        });
        (images.inspect_err(|_| inodes.forget_contents()), result, errno)
    }

    /// As [`Self::change_contents`], for a regular `file` whose changes are recorded, and to which `path` leads.
    pub(crate) fn change_file(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &Kernel,
        (path, file): (&Path, Inode),
        (bytes, change): (Range<u64>, Change<'_>),
        call: impl FnOnce() -> isize,
    ) -> isize {
        self.record_stores(scheduler);
        let held = self.inodes.hold_known(path, file);
        let (images, result, errno) = self.images(kernel, held, (bytes.clone(), change), call);
        let wording =
            if let Change::Truncation(wording) | Change::Other(wording) = change { Some(wording) } else { None };
        if let Some((file, before, after)) = self.or_obstruct(scheduler, images) {
            let (start, length) = (bytes.start, bytes.end.min(after.length).saturating_sub(bytes.start) as usize);
            let mut call = present_call(scheduler, || {
                let write =
                    || format!("write of {length} byte{} at offset {start} to", if length == 1 { "" } else { "s" });
                let noun = wording.map_or_else(write, |wording| format!("{} of", wording.noun));
                [format!("the {noun} {}", shown(path)), format!("the file {}", shown(path))]
            });
            if let Some(Wording { verb, .. }) = wording {
                narrate_change(scheduler, &mut call, Act::Change, || format!("{verb} {}", shown(path)));
            } else if let Some(write) = narrate_change(scheduler, &mut call, Act::Write, || shown(path)) {
                let written: Vec<u8> = bytes.take(length.min(BYTES_KEPT)).map(|at| after.byte(at)).collect();
                (write.source, write.length, write.bytes) = (start as usize, length, Text::of_bytes(&written));
            }
            let is_node = !scheduler.workloads.is_in_test_process(call.host);
            if is_node && self.disk.note_writer(call.host, file) && !scheduler.facts.has(Fact::NodesShareFile) {
                scheduler.facts.set(Fact::NodesShareFile, &shown(path));
            }
            self.mappings.update(file, &before, &after);
            self.disk.change_contents(call, file, &before, &after);
        }
        set_errno(errno);
        result
    }

    /// Makes a `call` that may change what the `names` refer to.
    ///
    /// # Safety
    /// The path of each name is null or a C string.
    pub(crate) unsafe fn change_names(
        &mut self,
        scheduler: &mut Scheduler,
        names: &[At],
        wording: Wording<'_>,
        call: impl FnOnce() -> i32,
    ) -> i32 {
        let host = scheduler.disk_host();
        if host == 0 && self.disk.is_clean() {
            return call();
        }
        self.release_inodes();
        let paths: Vec<PathBuf> = names.iter().map(|name| resolve(*name)).collect();
        let inodes = &mut self.inodes;
        let look_before = |path: &PathBuf| {
            let (directory, name) = (inodes.hold(path.parent().unwrap_or(path))?, path.file_name().unwrap_or_default());
            Ok((directory, name.to_owned(), inodes.look_up(directory, name)?))
        };
        let before: std::io::Result<Vec<_>> = paths.iter().map(look_before).collect();
        let result = call();
        if result < 0 {
            return result;
        }
        let edit = |(directory, name, before): (Inode, std::ffi::OsString, Option<Inode>)| {
            let after = Value::Link(inodes.look_up(directory, &name)?);
            Ok(Edit { cell: Cell::Name(directory, name), before: Value::Link(before), after })
        };
        let edits: std::io::Result<Vec<Edit>> = before.and_then(|before| before.into_iter().map(edit).collect());
        if let Some(edits) = self.or_obstruct(scheduler, edits) {
            let name = |path: &PathBuf| match path.parent() {
                Some(directory) if paths.iter().any(|it| it.parent() != Some(directory)) => {
                    format!("{} in {}", shown(path), shown(directory))
                }
                _ => shown(path),
            };
            let names = || paths.iter().map(name).collect::<Vec<_>>().join(" to ");
            let mut call = present_call(scheduler, || {
                [
                    format!("the {} of {}", wording.noun, names()),
                    format!("the directory of {}", name(&paths[paths.len() - 1])),
                ]
            });
            narrate_change(scheduler, &mut call, Act::Change, || format!("{} {}", wording.verb, names()));
            self.disk.note_names(host, &edits);
            self.disk.change_names(call, edits);
        }
        if host == 0 {
            self.disk.sync_names(host);
        }
        result
    }

    /// Closes the handles that no crash needs. A deferred crash may need any.
    pub(crate) fn release_inodes(&mut self) {
        if self.has_deferred_crash() {
            return;
        }
        let Self { disk, inodes, mappings, .. } = self;
        inodes.retain(|| disk.inodes().into_iter().chain(mappings.files()).collect());
    }

    /// `open`, once its step is done.
    ///
    /// # Safety
    /// The path is null or a C string.
    pub(crate) unsafe fn open_file(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        fault_points: &mut FaultPoints,
        name: At,
        flags: i32,
        call: impl FnOnce() -> i32,
    ) -> i32 {
        if !self.records(scheduler) {
            if flags & libc::O_TRUNC != 0 {
                self.skip_change();
            }
            return add_opened(scheduler, kernel, call(), flags);
        }
        let (path, creates) = (resolve(name), flags & libc::O_CREAT != 0);
        let is_new = creates && !path.exists();
        let operation = if is_new { Operation::Create } else { Operation::Open };
        if let Err(errno) = operation.may_fail(scheduler, fault_points, &path) {
            return fail(errno);
        }
        let fd = match flags & libc::O_TRUNC {
            _ if is_new => self.change_names(scheduler, &[name], Wording::CREATION, call),
            0 => call(),
            _ => self.change_contents(
                scheduler,
                kernel,
                (&path, None),
                (WHOLE, Change::Truncation(Wording::TRUNCATION)),
                call,
            ),
        };
        if let Some(file) = (add_opened(scheduler, kernel, fd, flags) >= 0).then(|| regular_file(kernel, fd)).flatten()
        {
            own_file(scheduler, kernel, fd);
            if is_new {
                self.inodes.remember_empty(file);
            }
        }
        fd
    }
}

/// Returns the result `fd` of an `open` with these `flags`, and adds it to the table.
fn add_opened(scheduler: &mut Scheduler, kernel: &mut KernelDevice, fd: i32, flags: i32) -> i32 {
    let status = (fd >= 0 && !kernel.descriptors.are_exposed).then(|| descriptor::status(fd));
    let kind = match status.map(|it| (it.st_mode & libc::S_IFMT, (it.st_dev, it.st_ino))) {
        Some((libc::S_IFREG, inode)) => FdKind::File(inode),
        Some((libc::S_IFDIR, inode)) => FdKind::Directory(inode),
        _ => FdKind::Unknown,
    };
    kernel.as_it_is(scheduler).open(fd, kind, flags)
}

/// The running host has opened `fd`, or made it as a copy. If that is a file, a crash of the host closes it.
pub(crate) fn own_file(scheduler: &mut Scheduler, kernel: &mut KernelDevice, fd: i32) {
    if scheduler.me().host != 0 && regular_file(kernel, fd).is_some() {
        kernel.table().entry(fd).into_iter().for_each(|it| it.owner = Some(scheduler.me().host));
    }
}

/// Returns `fd`, which is a new real socket or an error. A crash of the running node closes that socket.
pub(crate) fn own_socket(scheduler: &mut Scheduler, kernel: &mut KernelDevice, fd: i32) -> i32 {
    kernel.as_it_is(scheduler).open(fd, FdKind::Unknown, 0);
    kernel.table().get_mut(fd).into_iter().for_each(|it| it.owner = Some(scheduler.me().host));
    fd
}

/// Closes `fd` in the table and in the real kernel, and returns the result of `close`.
pub(crate) fn close(scheduler: &mut Scheduler, kernel: &mut KernelDevice, locks: &Locks, fd: i32) -> i32 {
    if kernel.descriptors.get(fd).is_some_and(|it| it.lock.is_some()) {
        locks.close(fd);
    }
    let is_placeholder = kernel.descriptors.is_placeholder(fd);
    kernel.now(scheduler).close(fd);
    kernel.table().spares.extend(is_placeholder.then_some(fd));
    // SAFETY: the call takes no pointer.
    if is_placeholder { 0 } else { unsafe { libc::close(fd) } }
}

/// The sockets and files of `host` close, as those of a process that is killed.
pub(crate) fn close_all(scheduler: &mut Scheduler, kernel: &mut KernelDevice, host: usize) {
    kernel.now(scheduler).kill(host);
    let owned = kernel.descriptors.iter().filter(|(_, descriptor)| descriptor.owner == Some(host));
    for fd in owned.map(|(fd, _)| fd).collect::<Vec<_>>() {
        // SAFETY: the descriptor stays open for its owner, as a copy of /dev/null.
        unsafe { libc::dup2(kernel.descriptors.null, fd) };
        kernel.table().kill(fd, libc::S_IFCHR);
    }
}
