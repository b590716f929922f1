//! Decides what becomes of a call on a path: whether the call is made, and on which real file. `mod.rs` has the rules.

pub(crate) use super::walk::Caller;
use super::{Place, Places, SETTING, walk::Entry};
use crate::wire::{Fact, mix_bytes};
use std::{
    collections::BTreeMap,
    fs::{self, FileType},
    io,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{FileTypeExt as _, lchown, symlink},
    },
    path::{Path, PathBuf},
    sync::{
        Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

/// A larger file gets no stand-in, so even the first append goes to the real file. Such a file is assumed to be a log.
const REHEARSAL_BYTES_MAX: u64 = 256 << 20;

/// What a call does to a file that exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    None,
    /// The call changes nothing, but shows the entries of a directory.
    Lists,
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
        self.creates || !matches!(self.effect, Effect::None | Effect::Lists)
    }
}

/// Why a call is not made.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Denial {
    /// The path cannot be resolved, so the call fails with this error number.
    Error(i32),
    /// The call would change this path of the workspace, which has not been copied.
    NeedsCopy(PathBuf),
    /// The call needs the test's new files at their real paths. For example, a child process or a directory listing would miss a stand-in.
    NeedsRealFiles,
    /// Exploring the test would endanger the user's files. The text is the reason for the `OPEN` result.
    Unsafe(String),
}

/// The private file or directory that takes the place of a path during a rehearsal.
#[derive(Clone)]
pub(super) struct StandIn {
    pub(super) real: PathBuf,
    /// True if the test has created the path. Otherwise the stand-in is a copy of a user's file, to which the test appends.
    is_new: bool,
}

/// Applies the rules during one execution.
#[derive(Default)]
pub(crate) struct Judge {
    pub(crate) places: Places,
    stand_ins: Mutex<BTreeMap<PathBuf, StandIn>>,
    /// True once there is a stand-in.
    is_rehearsal: AtomicBool,
    /// The first file to which an append was rehearsed.
    appended: OnceLock<PathBuf>,
    /// True once the execution has changed a real file that later executions will see.
    has_lasting_change: AtomicBool,
    has_child: AtomicBool,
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
    pub(crate) fn new(places: Places) -> Self {
        Self { places, ..Self::default() }
    }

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
        let Some(entry) = self.walk(caller, directory, path, follows).map_err(Denial::Error)? else {
            return Ok(None);
        };
        let is_change = match (entry.kind, access.effect) {
            (None, _) => access.creates,
            (Some(_), Effect::Lists) if self.has_new_stand_in(|path| path.parent() == Some(&entry.path)) => {
                return Err(Denial::NeedsRealFiles);
            }
            (Some(_), Effect::None | Effect::Lists) => false,
            (Some(kind), Effect::Appends | Effect::Overwrites) => !is_stream(kind),
            (Some(_), Effect::Unlinks) => true,
        };
        match self.places.of(&entry.path) {
            _ if !is_change => {}
            Place::Private => {}
            Place::Workspace => self.check_in_workspace(caller, &entry, access.effect)?,
            _ if self.stand_in_above(&entry.path).is_some_and(|(_, it)| it.is_new) => {}
            _ if entry.kind.is_none() && self.rehearses_creations() => drop(self.add_stand_in(&entry.path, true)),
            // A stand-in may be on another file system, from which the test cannot move it onto this file.
            Place::Disposable if self.has_new_stand_in(|_| true) => return Err(Denial::NeedsRealFiles),
            Place::Disposable => self.has_lasting_change.store(true, Relaxed),
            Place::Outside => self.check_outside(caller, &entry, access.effect)?,
        }
        let is_redirected = self.redirects() && !path.is_empty();
        Ok(is_redirected.then(|| with_ending_of(path, self.real(&entry.path).into_owned())))
    }

    /// Whether a new file gets a stand-in. Not beside a child, which could not see it. Not after a change to a real file either: the
    /// test may be renaming that file, which would then be deleted with the stand-ins.
    fn rehearses_creations(&self) -> bool {
        !self.places.may_create && !self.has_child.load(Relaxed) && !self.has_lasting_change.load(Relaxed)
    }

    pub(super) fn stand_ins(&self) -> MutexGuard<'_, BTreeMap<PathBuf, StandIn>> {
        self.stand_ins.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the test has created a stand-in for a path that is `wanted`.
    fn has_new_stand_in(&self, wanted: impl Fn(&Path) -> bool) -> bool {
        self.is_rehearsal.load(Relaxed) && self.stand_ins().iter().any(|(path, it)| it.is_new && wanted(path))
    }

    /// The ancestor of `path` that has a stand-in, and that stand-in.
    pub(super) fn stand_in_above<'a>(&self, path: &'a Path) -> Option<(&'a Path, StandIn)> {
        let stand_ins = self.is_rehearsal.load(Relaxed).then(|| self.stand_ins())?;
        path.ancestors().find_map(|ancestor| Some((ancestor, stand_ins.get(ancestor)?.clone())))
    }

    /// Returns the real path of the stand-in, which does not exist yet. It keeps the file name of `path`, which reports show.
    fn add_stand_in(&self, path: &Path, is_new: bool) -> PathBuf {
        let mut stand_ins = self.stand_ins();
        let directory = self.places.stand_ins.join(stand_ins.len().to_string());
        // Without the directory, the test's call fails.
        _ = fs::create_dir_all(&directory);
        let real = directory.join(path.file_name().unwrap_or_default());
        stand_ins.insert(path.to_owned(), StandIn { real: real.clone(), is_new });
        self.is_rehearsal.store(true, Relaxed);
        real
    }

    /// What the execution has done with files so far.
    pub(crate) fn facts(&self) -> impl Iterator<Item = (Fact, String)> + use<> {
        let (is_rehearsal, is_lasting) = (self.is_rehearsal.load(Relaxed), self.has_lasting_change.load(Relaxed));
        let facts = [
            (Fact::SharesFiles, is_rehearsal || is_lasting),
            (Fact::LeavesFiles, is_lasting),
            (Fact::RehearsesCreation, self.has_new_stand_in(|_| true)),
        ];
        let append = self.appended.get().map(|path| (Fact::RehearsesAppend, self.places.shown(path)));
        facts.into_iter().filter(|(_, holds)| *holds).map(|(fact, _)| (fact, String::new())).chain(append)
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
                _ = lchown(self.real(path), None, None);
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
            // If the record cannot be written, a later change to this path is refused, which is safe.
            (None, _) => _ = symlink(path, self.record_of(path)),
            (_, Effect::Appends) if self.places.may_append => {}
            // Only the test's own append can go to a stand-in, so that of a child is refused below.
            (_, Effect::Appends) if caller == Caller::Test => {
                return self.rehearse_append(path).map_err(|_| self.refusal(caller, path));
            }
            _ => return Err(self.refusal(caller, path)),
        }
        self.has_lasting_change.store(true, Relaxed);
        Ok(())
    }

    fn record_of(&self, path: &Path) -> PathBuf {
        self.places.records.join(format!("{:016x}", mix_bytes(0, path.as_os_str().as_bytes())))
    }

    fn rehearse_append(&self, path: &Path) -> io::Result<()> {
        if self.stand_in_above(path).is_none() && path.metadata()?.len() <= REHEARSAL_BYTES_MAX {
            fs::copy(path, self.add_stand_in(path, false))?;
        }
        self.appended.get_or_init(|| path.to_owned());
        Ok(())
    }

    fn refusal(&self, caller: Caller, path: &Path) -> Denial {
        let subject = if caller == Caller::Test { "it" } else { "a child process" };
        Denial::Unsafe(format!("{subject} would change {}, which is not among the {SETTING}", self.places.shown(path)))
    }

    /// Fails if a child process would not see the files that the test sees.
    pub(crate) fn check_start_of_child(&self) -> Result<(), Denial> {
        self.has_child.store(true, Relaxed);
        if self.has_new_stand_in(|_| true) {
            return Err(Denial::NeedsRealFiles);
        }
        let Some(copy) = &self.places.copy else { return Ok(()) };
        Err(Denial::Unsafe(format!(
            "it changes {}, which is not among the {SETTING}, and its child process would not see the private copy",
            self.places.shown(&copy.cause)
        )))
    }

    /// Whether a simulated power cut or disk error may discard data in the file at a canonical `real` path. Never true for a user's file.
    pub(crate) fn may_damage(&self, real: &Path) -> bool {
        matches!(self.places.of(real), Place::Private | Place::Disposable)
    }

    /// Whether a `path` of the test leads to a real file of the user outside the workspace.
    pub(crate) fn is_outside(&self, path: &Path) -> bool {
        let entry = self.walk(Caller::Test, libc::AT_FDCWD, path.as_os_str().as_bytes(), true);
        entry.ok().flatten().is_some_and(|entry| self.places.of(&self.real(&entry.path)) == Place::Outside)
    }

    /// Whether a `path` of the test leads to its temporary directory.
    pub(crate) fn is_private(&self, path: &[u8]) -> bool {
        let entry = self.walk(Caller::Test, libc::AT_FDCWD, path, true);
        entry.ok().flatten().is_some_and(|entry| self.places.of(&entry.path) == Place::Private)
    }
}
