//! Decides what becomes of a call on a path: whether the call is made, and on which real file. `mod.rs` has the rules.

pub(crate) use super::walk::Caller;
use super::{
    Place, Places, SETTING, TREE_EXTENSION, moved, path_of, permission,
    view::{Extent, Node, Wanted},
    walk::Entry,
};
use crate::wire::{Fact, FactName, Learned, mix_bytes};
use std::{
    collections::BTreeMap,
    fs,
    io::ErrorKind,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{FileTypeExt as _, MetadataExt as _, lchown, symlink},
    },
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

/// What a call does to a file that exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    None,
    /// The call changes nothing, but shows the entries of a directory.
    Lists,
    Executes,
    /// The call opens the file for writing.
    Writes,
    /// The call changes the length or the metadata, or gives the file another name through which it can be changed.
    Alters,
    Removes,
    /// The call renames the file or directory, or puts another one in its place.
    Moves,
    /// The call creates a file without a name in this directory.
    Fills,
}

/// What becomes of the old contents of a file that is opened for writing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Writing {
    InPlace,
    Appends,
    Truncates,
}

/// What a call that has been allowed is about to change.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Changed {
    Nothing,
    /// The file at this real path, which is in the run's temporary directory or in the view.
    Private(PathBuf),
    /// Something that outlasts the execution, such as a disposable file, a device or a named pipe.
    Real,
}

/// How a call uses one of its paths.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access {
    pub(crate) effect: Effect,
    pub(crate) writing: Writing,
    /// True if the call creates the entry where there is none.
    pub(crate) creates: bool,
    /// True if the call follows a symbolic link at the end of the path.
    pub(crate) follows: bool,
}

impl Access {
    pub(crate) fn may_change(self) -> bool {
        self.creates || !matches!(self.effect, Effect::None | Effect::Lists | Effect::Executes)
    }

    /// What has to be private for this access to an `entry`. `None` if the call changes no file.
    fn extent(self, entry: &Entry) -> Option<Extent> {
        let Some(kind) = entry.kind else { return self.creates.then_some(Extent::Name) };
        match self.effect {
            Effect::None | Effect::Lists | Effect::Executes | Effect::Fills => None,
            Effect::Writes => (kind.is_file() || kind.is_block_device()).then_some(Extent::File),
            Effect::Alters => (!kind.is_char_device()).then_some(Extent::File),
            Effect::Removes => Some(Extent::Name),
            Effect::Moves => Some(Extent::Tree),
        }
    }
}

/// Why a call is not made.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Denial {
    /// The kernel would fail the call with this error number.
    Error(i32),
    NeedsCopy(Wanted),
    /// A real child needs real files in this directory, so cargo-delay has to release the directory and start the test anew.
    NeedsRelease(PathBuf),
    /// A real child would execute this path, such as `target/debug/NAME`. It cannot see the view, so it would miss the present build.
    NeedsBuildPaths(PathBuf),
    /// Exploring the test would endanger the user's files. The text is the reason for the `OPEN` result.
    Unsafe(String),
}

/// What one execution has done so far.
#[derive(Default)]
struct Progress {
    /// A path that the test has changed in the view, and the directory whose release would make that change real, if there is one.
    /// A change without such a directory replaces one that has it, because no release could then help a child process.
    change: Option<(PathBuf, Option<PathBuf>)>,
    /// How many threads are starting a real child at this moment.
    starts: usize,
    has_started_child: bool,
    /// The facts that have been reported to cargo-delay.
    told: Vec<FactName>,
}

/// Applies the rules during one execution.
pub(crate) struct Judge {
    pub(crate) places: Places,
    /// The visible path of each private one.
    pub(super) visible_paths: BTreeMap<PathBuf, PathBuf>,
    /// Returns whether a real child, or a descendant of one, still exists.
    has_children: fn() -> bool,
    /// Reports a fact at once, since the execution may be killed.
    tell: fn(Learned),
    progress: Mutex<Progress>,
}

/// `real` with the end of the program's `path`, since the kernel treats `a/` and `a/.` differently from `a`.
fn with_ending_of(path: &[u8], real: PathBuf) -> PathBuf {
    match path.rsplit(|byte| *byte == b'/').find(|name| !name.is_empty()) {
        Some(b"." | b"..") => real.join("."),
        _ if path.ends_with(b"/") => real.join(""),
        _ => real,
    }
}

/// Whether `path` is where proptest saves failing inputs. A test may read those files, but a change is refused.
///
/// The change would go to the private view and be discarded, so proptest would wrongly say that it has saved the input. It would also
/// turn a `FAIL` into an `OPEN`, because a changed view can be the cause of a failure.
fn holds_regressions(path: &Path) -> bool {
    path.iter().chain(path.extension()).any(|name| name == "proptest-regressions")
}

impl Judge {
    pub(crate) fn new(places: Places, has_children: fn() -> bool, tell: fn(Learned)) -> Self {
        let inverse = |(path, node): (&PathBuf, &Node)| match node {
            Node::Sparse(private) | Node::Whole(private) => Some((private.clone(), path.clone())),
            Node::Hole => None,
        };
        let visible_paths = places.view.nodes.iter().filter_map(inverse).collect();
        Self { places, visible_paths, has_children, tell, progress: Mutex::default() }
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reports a `fact` to cargo-delay, unless this execution has reported it already.
    pub(crate) fn learn(&self, fact: impl Into<Learned>) {
        let fact = fact.into();
        if !self.progress().told.contains(&fact.name()) {
            self.progress().told.push(fact.name());
            (self.tell)(fact);
        }
    }

    /// The same for a `fact` whose value is a `path`. Only the first path is made readable, since the test may change very many.
    fn learn_path(&self, fact: Fact<String>, path: &Path) {
        if !self.progress().told.contains(&fact.name()) {
            self.learn(fact.with(&self.places.shown(path)));
        }
    }

    /// Whether `path` may lead to another file than the kernel would find. This check makes no system call.
    pub(crate) fn may_redirect(&self, path: &[u8]) -> bool {
        !self.places.view.nodes.is_empty() || self.may_be_output(path)
    }

    /// Whether `path` has the name of one of the build's outputs in it. This check allocates no memory.
    pub(crate) fn may_be_output(&self, path: &[u8]) -> bool {
        let mut names =
            self.places.view.outputs.keys().filter_map(|it| it.as_os_str().as_bytes().rsplit(|it| *it == b'/').next());
        names.any(|name| path.split(|byte| *byte == b'/').any(|part| part == name))
    }

    /// Whether `path` begins in the directory of our builds, and is not one of the test's own files in `CARGO_TARGET_TMPDIR`.
    pub(crate) fn is_in_build(&self, path: &[u8]) -> bool {
        let rest =
            path.strip_prefix(self.places.target.as_os_str().as_bytes()).and_then(|it| it.strip_prefix(b"/delay/"));
        let has = |rest: &[u8], name: &[u8]| rest.split(|byte| *byte == b'/').any(|part| part == name);
        rest.is_some_and(|rest| !has(rest, b"tmp") || has(rest, b".."))
    }

    /// The entry that a call with this `access` uses, if that has a name.
    fn entry(&self, caller: Caller, (directory, path): (i32, &[u8]), access: Access) -> Result<Option<Entry>, i32> {
        if access.effect == Effect::Fills {
            return self.walk(caller, directory, &[path, b"/(unnamed)"].concat(), false);
        }
        let changes_name = access.creates || matches!(access.effect, Effect::Removes | Effect::Moves);
        self.walk(caller, directory, path, access.follows || path.ends_with(b"/") && !changes_name)
    }

    /// Judges a call of the test on a `path` from a `directory` descriptor, or on that descriptor if the path is empty.
    /// Returns the absolute path that the call has to use instead, if there is one.
    pub(crate) fn check(&self, (directory, path): (i32, &[u8]), access: Access) -> Result<Option<PathBuf>, Denial> {
        let entry = self.entry(Caller::Test, (directory, path), access);
        if !access.creates
            && matches!(entry, Err(libc::ENOENT) | Ok(Some(Entry { kind: None, .. })))
            && self.is_in_build(path)
            // std looks for this file of debug information whenever it prints a backtrace.
            && !path.ends_with(b".dwp")
        {
            self.learn_path(Fact::MissesBuildPath, &path_of(path));
        }
        let Some(mut entry) = entry.map_err(Denial::Error)? else { return Ok(None) };
        if access.effect == Effect::Lists && matches!(self.places.view.nodes.get(&entry.path), Some(Node::Sparse(_))) {
            return Err(Denial::NeedsCopy(Wanted { path: entry.path, extent: Extent::Listing }));
        }
        if let Some(extent) = access.extent(&entry)
            && !self.allows_real_change(&entry, access.effect)
        {
            if holds_regressions(&entry.path) {
                return Err(Denial::Error(libc::EROFS));
            }
            self.check_view(&entry, access.effect, extent)?;
            // The test may have inherited the descriptor, which then refers to the real file.
            if path.is_empty() && fs::read_link(format!("/proc/self/fd/{directory}")).is_ok_and(|it| it != entry.real) {
                return Err(self.refusal("it", &entry.path));
            }
        }
        if access.effect == Effect::Fills {
            entry.real.pop();
        }
        Ok((entry.is_redirected && !path.is_empty()).then(|| with_ending_of(path, entry.real)))
    }

    /// What a call of the test changes, once [`Self::check`] has allowed that call.
    pub(crate) fn changed(&self, name: (i32, &[u8]), access: Access) -> Changed {
        let Ok(Some(entry)) = self.entry(Caller::Test, name, access) else { return Changed::Nothing };
        let writes_to_special_file =
            access.effect == Effect::Writes && entry.kind.is_some_and(|it| !it.is_dir()) && entry.real != *"/dev/null";
        match (entry.real.starts_with(&self.places.scratch), access.extent(&entry)) {
            (true, Some(_)) => Changed::Private(entry.real),
            (false, extent) if extent.is_some() || writes_to_special_file => Changed::Real,
            _ => Changed::Nothing,
        }
    }

    /// Judges a system call of the `thread` of a real child. Such a call cannot be redirected.
    pub(crate) fn check_child(&self, thread: u32, name: (i32, &[u8]), access: Access) -> Result<(), Denial> {
        if access.effect == Effect::Executes {
            let is_output = |entry: &Entry| self.places.view.source(&entry.path) != entry.path;
            let output = self.entry(Caller::Starter(thread), name, access).ok().flatten().filter(is_output);
            return output.map_or(Ok(()), |it| Err(Denial::NeedsBuildPaths(it.path)));
        }
        let entry = self.entry(Caller::Child(thread), name, access).map_err(Denial::Error)?;
        let Some((extent, entry)) = entry.and_then(|it| Some((access.extent(&it)?, it))) else { return Ok(()) };
        let path = self.visible(entry.path.clone());
        if path == entry.path && self.allows_real_change(&entry, access.effect) {
            return Ok(());
        }
        self.check_permission(&entry, access.effect, extent)?;
        Err(self.releasable(&path).map_or_else(|| self.refusal("a child process", &path), Denial::NeedsRelease))
    }

    /// Whether the supervisor lets a system call of the test's own `thread` through. This catches calls that have bypassed the wrappers
    /// of libc, such as those in assembly. A call that [`Self::check`] has allowed or redirected changes no protected file, and passes.
    pub(crate) fn allows_system_call(&self, thread: u32, name: (i32, &[u8]), access: Access) -> bool {
        let entry = self.entry(Caller::Child(thread), name, access).ok().flatten();
        entry.is_none_or(|entry| access.extent(&entry).is_none() || self.allows_real_change(&entry, access.effect))
    }

    /// Returns whether a call with this `effect` may change the real file of an `entry`, and notes that the change is about to happen.
    fn allows_real_change(&self, entry: &Entry, effect: Effect) -> bool {
        let has_other_names = || entry.real.metadata().is_ok_and(|it| it.nlink() > 1);
        match self.places.of(&entry.path) {
            Place::Temporary => {}
            // The file may be a hard link to one of the user's files, which a write would change too.
            Place::Disposable if effect == Effect::Writes && !self.is_all_disposable() && has_other_names() => {
                return false;
            }
            Place::Disposable => {
                self.learn(Fact::SharesFiles);
                self.learn_path(Fact::LeavesFiles, &entry.path);
            }
            Place::Shared(directory) if self.is_released(directory) && self.claim(directory, entry, effect) => {
                self.learn(Fact::SharesFiles);
            }
            Place::Target | Place::Shared(_) | Place::User => return false,
        }
        true
    }

    /// Whether the user has turned all protection off.
    pub(crate) fn is_all_disposable(&self) -> bool {
        self.places.of("/".as_ref()).is_real()
    }

    fn is_released(&self, directory: &Path) -> bool {
        self.places.released.iter().any(|released| released == directory)
    }

    /// Returns whether an `entry` below a released shared `directory` is the test's own, and records the entry if it is about to be
    /// created. A file that another program has put into one of the test's directories is not the test's.
    fn claim(&self, directory: &Path, entry: &Entry, effect: Effect) -> bool {
        let (path, record) = (&entry.path, self.record_of(&entry.path));
        let is_own = match path.parent() {
            Some(parent) if entry.kind.is_none() => parent == directory || self.is_recorded(parent),
            _ => self.is_recorded(path),
        };
        let record = if effect == Effect::Moves { record.with_extension(TREE_EXTENSION) } else { record };
        is_own && (symlink(path, &record).is_ok() || record.is_symlink())
    }

    fn is_recorded(&self, path: &Path) -> bool {
        self.record_of(path).is_symlink()
            || path.ancestors().any(|start| self.record_of(start).with_extension(TREE_EXTENSION).is_symlink())
    }

    fn record_of(&self, path: &Path) -> PathBuf {
        self.places.records.join(format!("{:016x}", mix_bytes(0, path.as_os_str().as_bytes())))
    }

    /// Whether the entry of a shared `directory` that holds `path` is missing among the real files, or was created by a test.
    fn is_new(&self, directory: &Path, path: &Path) -> bool {
        let is_missing = |entry: &Path| entry.symlink_metadata().is_err_and(|it| it.kind() == ErrorKind::NotFound);
        path.ancestors()
            .find(|it| it.parent() == Some(directory))
            .is_some_and(|it| is_missing(it) || self.is_recorded(it))
    }

    /// The directory whose release would make a change of `path` real.
    fn releasable(&self, path: &Path) -> Option<PathBuf> {
        match self.places.of(path) {
            Place::Target => Some(self.places.target.clone()),
            Place::Shared(directory) if !self.is_released(directory) && self.is_new(directory, path) => {
                Some(directory.into())
            }
            Place::Temporary | Place::Disposable | Place::Shared(_) | Place::User => None,
        }
    }

    /// Fails as the kernel would if the user may not change the real file of an `entry`, or its directory.
    fn check_permission(&self, entry: &Entry, effect: Effect, extent: Extent) -> Result<(), Denial> {
        let view = &self.places.view;
        match entry.path.parent() {
            Some(parent) if extent != Extent::File => {
                permission::to_write(&view.private(parent).unwrap_or_else(|| view.source(parent).into_owned()))
            }
            _ if effect == Effect::Writes => permission::to_write(&entry.real),
            _ => permission::to_change_metadata(&entry.real),
        }
        .map_err(Denial::Error)
    }

    /// Whether the view has all that a change of an `entry` needs.
    fn is_ready(&self, entry: &Entry, extent: Extent) -> bool {
        let (view, path) = (&self.places.view, &entry.path);
        let has_private_parent = || path.parent().and_then(|parent| view.private(parent)).is_some();
        entry.real.starts_with(&view.root)
            && match extent {
                Extent::File | Extent::Listing => true,
                Extent::Name => has_private_parent() && !matches!(view.nodes.get(path), Some(Node::Sparse(_))),
                Extent::Tree => has_private_parent() && view.below(path).all(|node| matches!(node, Node::Whole(_))),
            }
    }

    /// Judges a change that has to go to the view.
    fn check_view(&self, entry: &Entry, effect: Effect, extent: Extent) -> Result<(), Denial> {
        let (path, is_ready) = (&entry.path, self.is_ready(entry, extent));
        if !is_ready {
            self.check_permission(entry, effect, extent)?;
            // A copy could not do what a socket, a pipe or a disk does.
            let is_special = entry.kind.is_some_and(|it| it.is_socket() || it.is_fifo() || it.is_block_device());
            let holds_place = self.places.protected().chain([&self.places.scratch]).any(|it| it.starts_with(path));
            let cannot_be_copied = if extent == Extent::File { is_special } else { holds_place };
            if cannot_be_copied || self.places.of(path).is_real() {
                return Err(self.refusal("it", path));
            }
        }
        let change = (path.clone(), self.releasable(path));
        let mut progress = self.progress();
        if progress.has_started_child && (progress.starts > 0 || (self.has_children)()) {
            return Err(self.hidden_from_child(change));
        }
        if !is_ready {
            return Err(Denial::NeedsCopy(Wanted { path: path.clone(), extent }));
        }
        if progress.change.as_ref().is_none_or(|(_, releasable)| releasable.is_some() && change.1.is_none()) {
            progress.change = Some(change);
        }
        drop(progress);
        self.learn(Fact::SharesFiles);
        self.learn_path(Fact::ChangesView, path);
        if extent == Extent::File {
            // This sets only the time of the last status change, by which cargo-delay finds the files to reset. On some file
            // systems a store to a memory map leaves no other sign.
            _ = lchown(&entry.real, None, None);
        }
        Ok(())
    }

    fn refusal(&self, subject: &str, path: &Path) -> Denial {
        let reason = if self.places.of(path) == Place::Disposable {
            "which has another hard link that may be one of your files".to_owned()
        } else {
            format!("which is not among the {SETTING}")
        };
        Denial::Unsafe(format!("{subject} would change {}, {reason}", self.places.shown(path)))
    }

    /// The denial for a change of the view that a real child would miss.
    fn hidden_from_child(&self, (path, releasable): (PathBuf, Option<PathBuf>)) -> Denial {
        let why = || {
            let path = self.places.shown(&path);
            format!(
                "it changes {path}, which is not among the {SETTING}, and its child process would not see the private view"
            )
        };
        releasable.map_or_else(|| Denial::Unsafe(why()), Denial::NeedsRelease)
    }

    /// Fails if a real child would not see the files that the test sees. Otherwise the view cannot change until [`Self::end_start`].
    pub(crate) fn begin_start(&self) -> Result<(), Denial> {
        let mut progress = self.progress();
        (progress.starts, progress.has_started_child) = (progress.starts + 1, true);
        progress.change.clone().map_or(Ok(()), |change| Err(self.hidden_from_child(change)))
    }

    /// The call that starts a child has returned.
    pub(crate) fn end_start(&self) {
        self.progress().starts -= 1;
    }

    /// Whether a simulated power cut or disk error may discard data in the file at a canonical `real` path. Never true for a user's file.
    pub(crate) fn may_damage(&self, real: &Path) -> bool {
        match self.places.of(real) {
            Place::Shared(_) => self.is_recorded(real),
            place => place.is_real(),
        }
    }

    /// The canonical form of a `path` as the test sees it, or the error of `realpath`. `None` for something without a name.
    pub(crate) fn canonical(&self, path: &[u8]) -> Option<Result<PathBuf, i32>> {
        let entry = self.walk(Caller::Test, libc::AT_FDCWD, path, true).transpose()?;
        Some(entry.and_then(|entry| match entry.kind {
            None => Err(libc::ENOENT),
            Some(kind) if path.ends_with(b"/") && !kind.is_dir() => Err(libc::ENOTDIR),
            Some(_) => Ok(entry.path),
        }))
    }

    /// The path that `current_exe` returns in the executable at a canonical `real` path.
    pub(crate) fn own_path(&self, real: PathBuf) -> PathBuf {
        let (path, outputs) = (self.visible(real), &self.places.view.outputs);
        let cargos = outputs.iter().find_map(|(cargos, built)| moved(&path, built, cargos));
        cargos.filter(|_| !self.places.shows_build_paths).unwrap_or(path)
    }
}
