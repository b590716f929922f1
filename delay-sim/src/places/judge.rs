//! Decides what becomes of a call on a path: whether the call is made, and on which real file. `mod.rs` has the rules.

pub(crate) use super::walk::Caller;
use super::{Place, Places, REHEARSAL_EXTENSION, SETTING, walk::Entry};
use crate::wire::mix_bytes;
use std::{
    fs::{self, FileType},
    io,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{FileTypeExt as _, lchown, symlink},
    },
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

/// A larger file is not copied for a rehearsal. It is a log or a data set, which no test restores.
const REHEARSAL_BYTES_MAX: u64 = 256 << 20;

/// The extension of the symbolic link beside the copy of a rehearsal. The link leads to the user's file.
const ORIGINAL_EXTENSION: &str = "original";

/// What a call does to a file that exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    None,
    Appends,
    /// The call changes the contents or the metadata, or gives the file another name through which it can be changed.
    Overwrites,
    /// The call takes the name away from the file or directory.
    Unlinks,
}

/// How a call uses one of its paths.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access {
    pub(crate) effect: Effect,
    /// True if the call creates the entry where there is none.
    pub(crate) creates: bool,
    /// True if the call follows a symbolic link at the end of the path.
    pub(crate) follows: bool,
}

impl Access {
    pub(crate) fn may_change(self) -> bool {
        self.creates || self.effect != Effect::None
    }
}

/// Why a call is not made.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Denial {
    /// The path cannot be resolved, so the call fails with this error number.
    Error(i32),
    /// The call would change this path of the workspace, which has not been copied.
    NeedsCopy(PathBuf),
    /// Exploring the test would endanger the user's files. The text is the reason for the `OPEN` result.
    Unsafe(String),
}

/// Applies the rules during one execution.
#[derive(Default)]
pub(crate) struct Judge {
    pub(crate) places: Places,
    /// True once the execution has changed a file that later executions will see.
    pub(crate) has_lasting_change: AtomicBool,
    /// True once an append has gone to a copy of its file. See [`Places::may_append`].
    pub(crate) is_rehearsal: AtomicBool,
}

/// Writing to one of these changes no file.
fn is_stream(kind: FileType) -> bool {
    kind.is_char_device() || kind.is_fifo() || kind.is_socket()
}

/// `real` with the end of the program's `path`, since the kernel treats `a/` and `a/.` differently from `a`.
fn with_ending_of(path: &[u8], real: PathBuf) -> PathBuf {
    match path.rsplit(|byte| *byte == b'/').find(|name| !name.is_empty()) {
        Some(b"." | b"..") => real.join("."),
        _ if path.ends_with(b"/") => real.join(""),
        _ => real,
    }
}

impl Judge {
    /// Whether some paths lead to other files than the kernel would find.
    pub(crate) fn redirects(&self) -> bool {
        self.places.copy.is_some() || self.is_rehearsal.load(Relaxed)
    }

    /// Judges a call on a `path` from a `directory` descriptor, or on that descriptor if the path is empty.
    /// Returns the absolute path that the call has to use instead, if there is one.
    pub(crate) fn check(
        &self,
        caller: Caller,
        (directory, path): (i32, &[u8]),
        access: Access,
    ) -> Result<Option<PathBuf>, Denial> {
        let follows = access.follows || path.ends_with(b"/") && !access.creates && access.effect != Effect::Unlinks;
        let Some(entry) = self.places.walk(caller, directory, path, follows).map_err(Denial::Error)? else {
            return Ok(None);
        };
        let is_change = match (entry.kind, access.effect) {
            (None, _) => access.creates,
            (Some(_), Effect::None) => false,
            (Some(kind), Effect::Appends | Effect::Overwrites) => !is_stream(kind),
            (Some(_), Effect::Unlinks) => true,
        };
        match self.places.of(&entry.path) {
            _ if !is_change => {}
            Place::Private => self.check_private(caller, &entry, access.effect)?,
            Place::Disposable => self.has_lasting_change.store(true, Relaxed),
            Place::Workspace => self.check_in_workspace(caller, &entry, access.effect)?,
            Place::Outside => self.check_outside(caller, &entry, access.effect)?,
        }
        let rehearsed = self.is_rehearsal.load(Relaxed).then(|| self.rehearsal_copy(&entry.path));
        let copied = || self.places.copy.as_ref().filter(|_| entry.has_passed_workspace);
        let real = rehearsed.filter(|copy| copy.exists());
        let real = real.or_else(|| copied().map(|_| self.places.real(&entry.path).into_owned()));
        Ok(real.filter(|_| !path.is_empty()).map(|real| with_ending_of(path, real)))
    }

    /// The test can reach the copy of a rehearsal through its descriptor, for example to cut off what it has appended.
    fn check_private(&self, caller: Caller, entry: &Entry, effect: Effect) -> Result<(), Denial> {
        if effect == Effect::Appends || entry.path.parent() != Some(&self.places.records) {
            return Ok(());
        }
        let original = entry.path.with_extension(ORIGINAL_EXTENSION).read_link();
        Err(self.refusal(caller, original.as_ref().unwrap_or(&entry.path)))
    }

    fn check_in_workspace(&self, caller: Caller, entry: &Entry, effect: Effect) -> Result<(), Denial> {
        let (path, is_unlinked) = (&entry.path, effect == Effect::Unlinks);
        if caller != Caller::Test || is_unlinked && *path == self.places.workspace {
            return Err(self.refusal(caller, path));
        }
        match &self.places.copy {
            Some(copy) if !(copy.lacks(path) || is_unlinked && copy.holes_in(path).next().is_some()) => {
                // This sets only the time of the last status change, by which cargo-delay finds the files to reset. On some file
                // systems a store to a memory map leaves no other sign.
                _ = lchown(self.places.real(path), None, None);
                Ok(())
            }
            _ => Err(Denial::NeedsCopy(path.clone())),
        }
    }

    fn check_outside(&self, caller: Caller, entry: &Entry, effect: Effect) -> Result<(), Denial> {
        let path = &entry.path;
        let is_created = path.ancestors().any(|ancestor| self.record_of(ancestor).symlink_metadata().is_ok());
        match (entry.kind, effect) {
            _ if is_created => {}
            // Without the record, the test is only stopped sooner.
            (None, _) => _ = symlink(path, self.record_of(path)),
            (_, Effect::Appends) if self.places.may_append => {}
            // The paths of a child cannot be redirected, so its appends cannot be rehearsed.
            (_, Effect::Appends) if caller == Caller::Test => {
                self.rehearse_append(path).map_err(|_| self.refusal(caller, path))?;
            }
            _ => return Err(self.refusal(caller, path)),
        }
        self.has_lasting_change.store(true, Relaxed);
        Ok(())
    }

    fn record_of(&self, path: &Path) -> PathBuf {
        self.places.records.join(format!("{:016x}", mix_bytes(0, path.as_os_str().as_bytes())))
    }

    fn rehearsal_copy(&self, path: &Path) -> PathBuf {
        self.record_of(path).with_extension(REHEARSAL_EXTENSION)
    }

    fn rehearse_append(&self, path: &Path) -> io::Result<()> {
        let copy = self.rehearsal_copy(path);
        if !copy.exists() && path.metadata()?.len() <= REHEARSAL_BYTES_MAX {
            _ = symlink(path, copy.with_extension(ORIGINAL_EXTENSION));
            fs::copy(path, copy)?;
        }
        self.is_rehearsal.store(true, Relaxed);
        Ok(())
    }

    fn refusal(&self, caller: Caller, path: &Path) -> Denial {
        let subject = if caller == Caller::Test { "it" } else { "a child process" };
        Denial::Unsafe(format!("{subject} would change {}, which is not among the {SETTING}", self.places.shown(path)))
    }

    /// Fails if a child process would not see the files that the test sees.
    pub(crate) fn check_start_of_child(&self) -> Result<(), Denial> {
        let Some(copy) = &self.places.copy else { return Ok(()) };
        Err(Denial::Unsafe(format!(
            "it changes {}, which is not among the {SETTING}, and its child process would not see the private copy",
            self.places.shown(&copy.cause)
        )))
    }

    /// Whether the simulator itself may change the file at a canonical `real` path, for a power cut or a disk error.
    pub(crate) fn may_damage(&self, real: &Path) -> bool {
        matches!(self.places.of(real), Place::Private | Place::Disposable)
    }

    /// Whether a `path` of the test leads to a file that is outside the workspace and may not be damaged.
    pub(crate) fn is_outside(&self, path: &Path) -> bool {
        let entry = self.places.walk(Caller::Test, libc::AT_FDCWD, path.as_os_str().as_bytes(), true);
        entry.ok().flatten().is_some_and(|entry| self.places.of(&entry.path) == Place::Outside)
    }

    /// Whether a `path` of the test leads to its temporary directory.
    pub(crate) fn is_private(&self, path: &[u8]) -> bool {
        let entry = self.places.walk(Caller::Test, libc::AT_FDCWD, path, true);
        entry.ok().flatten().is_some_and(|entry| self.places.of(&entry.path) == Place::Private)
    }
}
