//! Writes the journal, by looking at each path before and after a call that may change it.
//!
//! The log is opened anew for each entry, so the program gets the same descriptors as without a journal. An error in writing the
//! journal is ignored: a path without an entry is not undone, and a file without a copy is named as a leftover.

use super::{
    leftovers_file,
    log::{DIRECTORY, Entry, FILE, LOG, SYMLINK, State},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    fs::{self, File},
    io::{self, Write as _},
    os::{
        fd::AsRawFd as _,
        unix::{
            ffi::OsStrExt as _,
            fs::{OpenOptionsExt as _, symlink},
        },
    },
    path::{Component, Path, PathBuf},
};

/// A larger file is not copied, because each execution that opens it for writing would make that copy again.
const COPY_BYTES_MAX: u64 = 64 << 20;

/// How many dangling symbolic links in a row are followed.
const LINKS_MAX: usize = 8;

/// What a call may change.
pub(crate) enum Target<'a> {
    /// These entries of directories. If there are two, the call may move all that is below one to the other.
    Names(&'a [PathBuf]),
    /// The contents, the permissions or the time of the file to which this path leads.
    Contents(&'a Path),
    /// The contents of an open file, by the number of its inode.
    Inode(u64),
}

/// The paths of a call that has begun.
#[must_use]
pub(crate) struct Change(Vec<PathBuf>);

/// Where a journal is written, and which directory it leaves out.
#[derive(Clone)]
pub(crate) struct Directories {
    pub(crate) journal: PathBuf,
    /// The test's `TMPDIR`.
    pub(crate) temporary: PathBuf,
}

/// The journal of one execution. Without directories, nothing is recorded.
#[derive(Default)]
pub(crate) struct Recorder {
    directories: Option<Directories>,
    /// The state of each recorded path after the execution's last call on it.
    states: BTreeMap<PathBuf, State>,
    /// The inodes that the program can write without a call: through a memory map, or a stream of libc.
    unwatched: BTreeSet<u64>,
    /// The paths that earlier executions of the run have left behind, once they are read.
    leftovers: Option<Vec<PathBuf>>,
}

/// The canonical form of an existing path. `fs::canonicalize` would call `malloc`, and so shift the program's later addresses.
fn canonical(path: &Path) -> Option<PathBuf> {
    let file = File::options().read(true).custom_flags(libc::O_PATH).open(path).ok()?;
    fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).ok().filter(|path| path.is_absolute())
}

/// The canonical path of an entry in a directory. The entry need not exist, and a symbolic link is not followed.
fn entry_path(path: &Path) -> Option<PathBuf> {
    Some(canonical(path.parent()?)?.join(path.file_name()?))
}

/// The canonical path of the file to which `path` leads, or which opening it would create.
fn followed(path: &Path) -> Option<PathBuf> {
    canonical(path).or_else(|| {
        let follow = |path: &PathBuf| entry_path(&path.parent()?.join(fs::read_link(path).ok()?));
        std::iter::successors(entry_path(path), follow).take(LINKS_MAX).last()
    })
}

/// Adds the paths of everything below `root.join(below)` to `found`, relative to `root`.
fn list(root: &Path, below: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(root.join(below)).into_iter().flatten().flatten() {
        let path = below.join(entry.file_name());
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            list(root, &path, found);
        }
        found.push(path);
    }
}

impl Directories {
    /// Whether a path is plainly below `TMPDIR`. Most paths of most tests are, and this check needs no system call.
    fn is_temporary(&self, path: &Path) -> bool {
        path.starts_with(&self.temporary) && path.components().all(|part| part != Component::ParentDir)
    }

    /// The canonical paths of the user's files that a call on these `names` may change.
    fn paths_of_names(&self, names: &[PathBuf]) -> Vec<PathBuf> {
        if names.iter().all(|name| self.is_temporary(name)) {
            return Vec::new();
        }
        let roots: Vec<PathBuf> = names.iter().filter_map(|name| entry_path(name)).collect();
        let mut moved = Vec::new();
        if roots.len() > 1 && roots.iter().any(|root| self.is_users(root)) {
            let directories = roots.iter().filter(|root| State::of(root).kind() == DIRECTORY);
            directories.for_each(|root| list(root, Path::new(""), &mut moved));
        }
        let below = roots.iter().flat_map(|root| moved.iter().map(move |path| root.join(path)));
        roots.iter().cloned().chain(below).filter(|path| self.is_users(path)).collect()
    }

    fn is_users(&self, path: &Path) -> bool {
        let is_device = path.starts_with("/dev") && !path.starts_with("/dev/shm");
        let is_system = is_device || path.starts_with("/proc") || path.starts_with("/sys");
        !is_system && !canonical(&self.temporary).is_some_and(|temporary| path.starts_with(temporary))
    }

    fn log(&self, entry: Entry, path: &Path) {
        let log = File::options().create(true).append(true).open(self.journal.join(LOG));
        _ = log.and_then(|mut log| log.write_all(&entry.to_bytes(path)));
    }

    /// Copies a file or a symbolic link into the journal, under this `number`.
    fn copy(&self, path: &Path, state: State, number: usize) -> io::Result<()> {
        fs::create_dir_all(&self.journal)?;
        let copy = self.journal.join(number.to_string());
        match state.kind() {
            FILE if state.length <= COPY_BYTES_MAX => {
                let copied = io::copy(&mut File::open(path)?, &mut File::create(&copy)?);
                copied.map(drop).or_else(|_| fs::remove_file(copy))
            }
            SYMLINK => symlink(fs::read_link(path)?, copy),
            _ => Ok(()),
        }
    }
}

impl Recorder {
    pub(crate) fn new(directories: Option<Directories>) -> Self {
        Self { directories, ..Self::default() }
    }

    /// Whether the execution has touched none of the user's files, so that no open file can be one of those.
    pub(crate) fn is_empty(&self) -> bool {
        self.states.is_empty()
    }

    fn paths_of_inode(&self, inode: u64) -> impl Iterator<Item = PathBuf> {
        self.states.iter().filter(move |(_, state)| state.inode == inode && inode != 0).map(|(path, _)| path.clone())
    }

    fn paths(&self, directories: &Directories, target: &Target<'_>) -> Vec<PathBuf> {
        match *target {
            Target::Names(names) => directories.paths_of_names(names),
            Target::Contents(path) if directories.is_temporary(path) => Vec::new(),
            Target::Contents(path) => {
                let Some(path) = followed(path).filter(|path| directories.is_users(path)) else { return Vec::new() };
                // The file may have other names.
                let others = self.paths_of_inode(State::of(&path).inode).filter(|other| *other != path);
                others.chain([path.clone()]).collect()
            }
            Target::Inode(inode) => self.paths_of_inode(inode).collect(),
        }
    }

    /// Saves what a call may change, and notes what other processes have changed there since the last call.
    pub(crate) fn begin(&mut self, target: &Target<'_>) -> Change {
        let Some(directories) = &self.directories else { return Change(Vec::new()) };
        let paths = self.paths(directories, target);
        for path in &paths {
            let (now, number) = (State::of(path), self.states.len());
            match self.states.insert(path.clone(), now) {
                None => {
                    _ = directories.copy(path, now, number);
                    directories.log(Entry::Original(now), path);
                }
                Some(last) if last != now && !self.unwatched.contains(&last.inode) => {
                    directories.log(Entry::Foreign, path);
                }
                Some(_) => {}
            }
            directories.log(Entry::Changing, path);
        }
        Change(paths)
    }

    /// Records the result of a call. If the call has failed, any change is due to another process.
    pub(crate) fn end(&mut self, Change(paths): Change, has_succeeded: bool) {
        let Some(directories) = &self.directories else { return };
        for path in paths {
            let now = State::of(&path);
            let is_unwatched = self.unwatched.contains(&now.inode);
            if self.states.insert(path.clone(), now) != Some(now) && !has_succeeded && !is_unwatched {
                directories.log(Entry::Foreign, &path);
            }
            if !is_unwatched {
                directories.log(Entry::Left(now), &path);
            }
        }
    }

    /// From now on, each change of this inode counts as the execution's own, because the program can write it without a call.
    pub(crate) fn stop_watching(&mut self, inode: u64) {
        let Change(paths) = self.begin(&Target::Inode(inode));
        self.unwatched.extend((!paths.is_empty()).then_some(inode));
    }

    /// The simulator itself has changed recorded paths, to put them into their state after a crash.
    pub(crate) fn accept_all_changes(&mut self) {
        self.end(Change(self.states.keys().cloned().collect()), true);
    }

    /// The leftover of an earlier execution that a call on `path` can notice: the path itself, one above it, or an entry of it.
    pub(crate) fn leftover_at(&mut self, path: impl FnOnce() -> PathBuf) -> Option<&Path> {
        let journal = &self.directories.as_ref()?.journal;
        let leftovers = self.leftovers.get_or_insert_with(|| {
            let bytes = fs::read(leftovers_file(journal)).unwrap_or_default();
            bytes.split(|byte| *byte == 0).filter(|it| !it.is_empty()).map(|it| OsStr::from_bytes(it).into()).collect()
        });
        let path = followed(&(!leftovers.is_empty()).then(path)?)?;
        leftovers.iter().map(PathBuf::as_path).find(|left| path.starts_with(left) || left.parent() == Some(&path))
    }
}
