//! Tells the model of the disk (`model/disk/`) what each call changes, by looking at the real files before and after the call.
//!
//! The changes of a node are always recorded, since the test may restart it. The test's own changes survive every crash, so they
//! are recorded only if a failed `fsync` could drop them, or if they could overwrite a change of a node.

mod crash;
mod errors;
mod inodes;
pub(super) mod mappings;
mod restore;

use super::{descriptors::fcntl, errno, frames, io, set_errno, turns::Sim};
use crate::{
    model::{
        disk::{Call, Cell, Edit, Inode, Value},
        fault_points::Before,
    },
    wire::Fault,
};
pub(super) use errors::Operation;
use inodes::Inodes;
pub(super) use inodes::descriptor_path;
use libc::c_char;
use std::{
    collections::BTreeMap,
    ffi::{CStr, OsStr},
    fs,
    ops::Range,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

/// All bytes of a file.
pub(super) const WHOLE: Range<u64> = 0..u64::MAX;

/// A directory's descriptor, and a path from that directory.
pub(super) type At = (i32, *const c_char);

#[derive(Default)]
pub(super) struct Recorder {
    inodes: Inodes,
    mappings: mappings::Mappings,
    /// By host: why a crash cannot be simulated, such as a call that has changed files unseen.
    obstacles: BTreeMap<usize, String>,
    /// The files whose last write was cut short, and whose next write fails.
    full: Vec<Inode>,
    /// The state of the disk that a deferred crash has chosen, until its workload has ended.
    deferred_crash: Option<crash::Reverted>,
}

pub(super) unsafe fn resolve((directory, path): At) -> PathBuf {
    let path = Path::new(OsStr::from_bytes(if path.is_null() { &[] } else { CStr::from_ptr(path).to_bytes() }));
    if directory == libc::AT_FDCWD { Path::new(".").join(path) } else { descriptor_path(directory).join(path) }
}

/// The inode of `fd`, if that is a regular file.
fn regular_file(fd: i32) -> Option<Inode> {
    let status = io::status(fd);
    (status.st_mode & libc::S_IFMT == libc::S_IFREG).then_some((status.st_dev, status.st_ino))
}

/// The path at which a file is now, if `path` is the [`descriptor_path`] of that file.
fn opened_path(path: &Path) -> Option<PathBuf> {
    fs::read_link(path).ok().filter(|_| path.parent() == Some(Path::new("/proc/self/fd")))
}

/// The last part of a path, as a report shows it. The rest is often a temporary directory with a random name.
fn shown(path: &Path) -> String {
    let target = opened_path(path);
    let name = target.as_deref().unwrap_or(path).file_name().unwrap_or_default().to_string_lossy();
    format!("`{}`", name.trim_end_matches(" (deleted)").escape_debug())
}

impl Sim {
    fn records(&self) -> bool {
        self.model.disk_host() != 0 || self.model.allows(Fault::IoError) || !self.model.disk.is_clean()
    }

    /// The running node has changed files in a way that the model does not know.
    pub(super) fn is_not_modelled(&mut self, call: &str) {
        self.obstruct(format!("a node that crashes has called {call}, which is not simulated"));
    }

    fn obstruct(&mut self, why: String) {
        let host = self.model.disk_host();
        self.files.recorder.obstacles.entry(host).or_insert(why);
    }

    /// A file that cannot be read cannot be restored either.
    fn or_obstruct<T>(&mut self, result: std::io::Result<T>) -> Option<T> {
        result.map_err(|error| self.obstruct(format!("the files of a node cannot be read: {error}"))).ok()
    }

    /// The present call. `describe` gives its text and its target, which only a report needs.
    fn call(&mut self, describe: impl FnOnce() -> [String; 2]) -> Call {
        let [text, target] = if self.model.limits.is_narrated { describe() } else { Default::default() };
        Call { host: self.model.disk_host(), site: self.model.user_site(frames::site()), text, target }
    }

    /// Makes a `call` that may change these `bytes` of the file at `path`, and its length. `action` begins the call's description.
    pub(super) fn change_contents<T>(
        &mut self,
        path: &Path,
        bytes: Range<u64>,
        action: impl FnOnce(&T) -> String,
        call: impl FnOnce() -> T,
    ) -> T {
        if !self.records() || !path.is_file() {
            return call();
        }
        self.record_stores();
        let inodes = &mut self.files.recorder.inodes;
        let before = inodes.hold(path).and_then(|file| Ok((file, inodes.image(file, bytes.clone())?)));
        let (result, errno) = (call(), errno());
        let images =
            before.and_then(|(file, before)| Ok((file, before, self.files.recorder.inodes.image(file, bytes)?)));
        if let Some((file, before, after)) = self.or_obstruct(images) {
            let call =
                self.call(|| [format!("{} {}", action(&result), shown(path)), format!("the file {}", shown(path))]);
            self.files.recorder.mappings.update(file, &before, &after);
            self.model.disk.change_contents(call, file, &before, &after);
        }
        set_errno(errno);
        result
    }

    /// Makes a `call` that may change what the `names` refer to. `action` is a noun, such as "rename".
    pub(super) unsafe fn change_names(&mut self, names: &[At], action: &str, call: impl FnOnce() -> i32) -> i32 {
        let host = self.model.disk_host();
        if host == 0 && self.model.disk.is_clean() || !self.model.schedule.settings.has_power_cuts() {
            return call();
        }
        self.release_inodes();
        let paths: Vec<PathBuf> = names.iter().map(|name| resolve(*name)).collect();
        let inodes = &mut self.files.recorder.inodes;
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
        let edits = before.and_then(|before| before.into_iter().map(edit).collect());
        if let Some(edits) = self.or_obstruct(edits) {
            let call = self.call(|| {
                let names: Vec<String> = paths.iter().map(|path| shown(path)).collect();
                [
                    format!("the {action} of {}", names.join(" to ")),
                    format!("the directory of {}", names[names.len() - 1]),
                ]
            });
            self.model.disk.change_names(call, edits);
        }
        if host == 0 {
            self.model.disk.sync_names(host);
        }
        result
    }

    /// Writes up to `length` bytes to the regular file `fd`, at `offset` or else at its position. `call` takes the number of bytes.
    pub(super) unsafe fn write_file(
        &mut self,
        fd: i32,
        offset: Option<i64>,
        length: usize,
        flags: i32,
        call: impl FnOnce(usize) -> isize,
    ) -> isize {
        self.before_file_change();
        let length = match self.may_fail_write(fd, length) {
            Ok(length) => length,
            Err(errno) => return super::fail(errno),
        };
        let Some(file) = self.records().then(|| regular_file(fd)).flatten() else { return call(length) };
        let flags = flags | fcntl::real(fd, libc::F_GETFL, 0);
        let (is_synchronous, has_power_cuts) =
            (flags & libc::O_DSYNC != 0, self.model.schedule.settings.has_power_cuts());
        if is_synchronous && !has_power_cuts {
            return call(length);
        }
        // On Linux, even `pwrite` appends.
        let end_of_file = (flags & libc::O_APPEND != 0).then(|| io::status(fd).st_size);
        let start = end_of_file.or(offset).unwrap_or_else(|| libc::lseek64(fd, 0, libc::SEEK_CUR)).max(0) as u64;
        let action = |written: &isize| {
            format!("the write of {written} byte{} at offset {start} to", if *written == 1 { "" } else { "s" })
        };
        let bytes = start..start.saturating_add(length as u64);
        let written = self.change_contents(&descriptor_path(fd), bytes, action, || call(length));
        if is_synchronous && written > 0 {
            // The write is durable once it has returned, but a crash can still tear it.
            self.crash_point(Before::FileCall);
            self.model.disk.sync_range(file, start..start + written as u64);
        }
        written
    }

    /// Makes a `call` that changes the length of the file at `path`, or these `bytes` of it.
    pub(super) fn resize(&mut self, path: &Path, bytes: Range<u64>, action: &str, call: impl FnOnce() -> i32) -> i32 {
        self.before_file_change();
        match self.may_fail(Operation::Resize, path) {
            Ok(()) => self.change_contents(path, bytes, |_| format!("the {action} of"), call),
            Err(errno) => super::fail(errno),
        }
    }

    /// `fsync` and `fdatasync`, which are alike because the model has no times. Nothing has to reach the real disk.
    pub(super) fn sync_descriptor(&mut self, fd: i32) -> Result<(), i32> {
        let status = io::status(fd);
        self.sync_with((status.st_dev, status.st_ino), &descriptor_path(fd), None)
    }

    /// Syncs some `bytes` of an inode, or all of it.
    fn sync_with(&mut self, inode: Inode, path: &Path, bytes: Option<Range<u64>>) -> Result<(), i32> {
        self.record_stores();
        self.may_fail(Operation::Sync, path).inspect_err(|_| self.drop_dirty_blocks(inode))?;
        match bytes {
            Some(bytes) => self.model.disk.sync_range(inode, bytes),
            None => self.model.disk.sync(inode),
        }
        self.release_inodes();
        Ok(())
    }

    /// `sync` and `syncfs`.
    pub(super) fn sync_all(&mut self) {
        self.before_file_change();
        self.record_stores();
        let host = self.model.disk_host();
        self.model.disk.sync_host(host);
    }

    /// Closes the handles that no crash needs. A deferred crash may need any.
    fn release_inodes(&mut self) {
        if self.has_deferred_crash() {
            return;
        }
        let super::turns::State { model, files, .. } = &mut **self;
        let Recorder { inodes, mappings, .. } = &mut files.recorder;
        inodes.retain(|| model.disk.inodes().into_iter().chain(mappings.files()).collect());
    }

    /// The running host has opened `fd`, or made it as a copy. If that is a file, a crash of the host closes it.
    pub(super) fn owns_file(&mut self, fd: i32) {
        let host = self.model.me().host;
        self.owners.remove(&fd);
        if host != 0 && self.model.schedule.settings.has_power_cuts() && regular_file(fd).is_some() {
            self.owners.insert(fd, host);
        }
    }

    /// `open`, once its step is done.
    pub(super) unsafe fn open_file(&mut self, name: At, flags: i32, call: impl FnOnce() -> i32) -> i32 {
        if !self.records() {
            return call();
        }
        let (path, creates) = (resolve(name), flags & libc::O_CREAT != 0);
        let is_new = creates && !path.exists();
        if let Err(errno) = self.may_fail(if is_new { Operation::Create } else { Operation::Open }, &path) {
            return super::fail(errno);
        }
        let fd = match flags & libc::O_TRUNC {
            _ if is_new => self.change_names(&[name], "creation", call),
            0 => call(),
            _ => self.change_contents(&path, WHOLE, |_| "the truncation of".to_owned(), call),
        };
        if fd >= 0 {
            self.owns_file(fd);
            let is_durable = flags & libc::O_TRUNC != 0 && !self.model.schedule.settings.has_power_cuts();
            regular_file(fd).filter(|_| is_durable).inspect(|file| self.model.disk.sync(*file));
        }
        fd
    }
}
