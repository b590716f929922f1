//! Protects the user's files by deciding where an execution may change files. cargo-delay writes those locations, the [`Places`] of a
//! test, and the simulator enforces them. Start with the rules below, and then read `judge.rs`, which applies the rules to a call.
//!
//! | location | a change by the test or its simulated programs | a change by a real child |
//! |---|---|---|
//! | the run's temporary directory, devices, the disposable paths | is made | is made |
//! | anywhere else | goes to the private [`View`] | ends the execution |
//!
//! A real child cannot see the view, so none may run once the view has changed. If that would happen, and only the target directory or
//! new entries of a shared temporary directory are concerned, cargo-delay *releases* that directory: the test begins anew, and those
//! changes are then real. In all other cases the test is not explored.
//!
//! Invariant: every decision is made before the call, and no file of the user's has to be restored. So a run can be killed at any moment.

#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
pub(crate) mod journal;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
pub(crate) mod judge;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
mod permission;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
pub(crate) mod signatures;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
pub mod view;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
mod walk;

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
};
use view::{Node, View};

/// Names the file that holds the [`Places`]. Without this variable, the simulator lets every call through.
pub const PLACES_ENV: &str = "CARGO_DELAY_SIM_PLACES";

/// The setting that lets schedules change a path in place, as messages name it.
pub const SETTING: &str = "`disposable-paths` in .config/delay.toml";

/// A run outside the simulation writes its replies to the file of [`CONFINED_ENV`](crate::access::CONFINED_ENV) with this extension.
pub const REPLIES_EXTENSION: &str = "replies";

/// A record with this extension stands for all that is below its path too, because the test has moved a directory there.
pub const TREE_EXTENSION: &str = "tree";

/// The kernel's pseudo file systems. They hold none of the user's data, so writes there are not redirected.
pub(crate) const KERNEL_DIRECTORIES: [&str; 2] = ["/proc", "/sys"];

/// Who a path belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place<'a> {
    /// The run's temporary directory, or a file of the kernel. No later execution sees the test's files there.
    Temporary,
    /// A path that the user has declared disposable, or the target directory once it is released. Changes stay.
    Disposable,
    /// The target directory before it is released.
    Target,
    /// Below this one of the [`Places::shared`] directories.
    Shared(&'a Path),
    User,
}

impl Place<'_> {
    /// Whether all changes in this place are made on the real files.
    pub fn is_real(self) -> bool {
        matches!(self, Self::Temporary | Self::Disposable)
    }
}

/// The places of one test. All paths are canonical.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Places {
    pub workspace: PathBuf,
    pub home: Option<PathBuf>,
    pub target: PathBuf,
    /// The run's temporary directory, which contains the test's `TMPDIR`, the view and the records.
    pub scratch: PathBuf,
    /// The paths of the setting `disposable-paths`.
    pub disposable: Vec<PathBuf>,
    /// The temporary directories that all programs of the machine use, such as `/tmp`.
    pub shared: Vec<PathBuf>,
    /// The target directory and those of the `shared` directories that are released.
    pub released: Vec<PathBuf>,
    /// A directory with a symbolic link to each path that the present execution has really created below a `shared` directory.
    pub records: PathBuf,
    /// True if `current_exe` returns the path in our own build directory, which a real child can use, and not that of `cargo test`.
    pub shows_build_paths: bool,
    pub view: View,
}

impl Places {
    /// The place of a canonical `path`.
    pub fn of(&self, path: &Path) -> Place<'_> {
        if path.starts_with(&self.scratch) || KERNEL_DIRECTORIES.iter().any(|it| path.starts_with(it)) {
            return Place::Temporary;
        }
        if self.disposable.iter().any(|disposable| path.starts_with(disposable)) {
            return Place::Disposable;
        }
        // The innermost directory decides, so a workspace below `/tmp` stays protected, as do cargo's executables in a released target.
        let place_below = |directory: &Path| match self.shared.iter().find(|shared| *shared == directory) {
            _ if self.protected().any(|protected| protected == directory) => Some(Place::User),
            _ if self.view.outputs.contains_key(directory) => Some(Place::User),
            _ if directory == path => None,
            Some(shared) => Some(Place::Shared(shared)),
            None if directory != self.target || self.protected().any(|it| it.starts_with(directory)) => None,
            None => Some(if self.released.contains(&self.target) { Place::Disposable } else { Place::Target }),
        };
        path.ancestors().find_map(place_below).unwrap_or(Place::User)
    }

    /// The directories that are never released, wherever they lie.
    pub fn protected(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.workspace].into_iter().chain(&self.home)
    }

    /// The `shared` directories that are released.
    pub fn released_shared(&self) -> impl Iterator<Item = &PathBuf> {
        self.released.iter().filter(|directory| self.shared.contains(directory))
    }

    /// The contents of the file that [`PLACES_ENV`] names. Each item is a letter, a path and a zero byte. An entry of a map has
    /// two items: its key with the letter `k`, and then its value.
    pub fn to_bytes(&self) -> Vec<u8> {
        let Self { workspace, home, target, scratch, disposable, shared, released, records, shows_build_paths, view } =
            self;
        let (View { root, nodes, outputs }, empty) = (view, Path::new(""));
        let mut items: Vec<(u8, &Path)> =
            vec![(b'w', workspace), (b't', target), (b's', scratch), (b'r', records), (b'v', root)];
        for (letter, paths) in [(b'h', home.as_slice()), (b'd', disposable), (b'm', shared), (b'e', released)] {
            items.extend(paths.iter().map(|path| (letter, &**path)));
        }
        items.extend(shows_build_paths.then_some((b'b', empty)));
        items.extend(outputs.iter().flat_map(|(path, built)| [(b'k', &**path), (b'o', built)]));
        for (path, node) in nodes {
            let value = match node {
                Node::Hole => (b'H', empty),
                Node::Sparse(private) => (b'S', &**private),
                Node::Whole(private) => (b'W', &**private),
            };
            items.extend([(b'k', &**path), value]);
        }
        let item = |(letter, path): (u8, &Path)| [&[letter], path.as_os_str().as_encoded_bytes(), b"\0"].concat();
        // The last byte shows that the file is complete.
        items.into_iter().flat_map(item).chain(*b".").collect()
    }

    /// Reads what [`Self::to_bytes`] has written. Returns `None` if the file was cut off.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (mut places, mut key) = (Self::default(), None);
        for item in bytes.strip_suffix(b"\0.")?.split(|byte| *byte == 0) {
            let (letter, path) = item.split_first().map(|(letter, path)| (*letter, path_of(path)))?;
            match letter {
                b'w' => places.workspace = path,
                b'h' => places.home = Some(path),
                b't' => places.target = path,
                b's' => places.scratch = path,
                b'r' => places.records = path,
                b'v' => places.view.root = path,
                b'd' => places.disposable.push(path),
                b'm' => places.shared.push(path),
                b'e' => places.released.push(path),
                b'b' => places.shows_build_paths = true,
                b'k' => key = Some(path),
                b'o' => _ = places.view.outputs.insert(key.take()?, path),
                b'H' => _ = places.view.nodes.insert(key.take()?, Node::Hole),
                b'S' => _ = places.view.nodes.insert(key.take()?, Node::Sparse(path)),
                b'W' => _ = places.view.nodes.insert(key.take()?, Node::Whole(path)),
                _ => return None,
            }
        }
        Some(places)
    }

    /// `path` as a message shows it: relative if it lies in the workspace, and on one line.
    pub fn shown(&self, path: &Path) -> String {
        let relative = path.strip_prefix(&self.workspace).ok().filter(|it| !it.as_os_str().is_empty());
        relative.unwrap_or(path).display().to_string().replace(char::is_control, " ")
    }

    /// The rest of a `path` that lies within the `CARGO_TARGET_TMPDIR` of our builds.
    pub fn below_target_tmpdir<'a>(&self, path: &'a Path) -> Option<&'a Path> {
        let mut names = path.strip_prefix(self.target.join("delay")).ok()?.iter();
        names.find(|name| *name == "tmp")?;
        Some(names.as_path()).filter(|rest| !rest.as_os_str().is_empty())
    }

    /// As [`Self::shown`], for a `path` that may lie in the test's `TMPDIR`. Such a path is shown from the directory that the test has made there,
    /// since the name of that directory is mostly random. A path in `CARGO_TARGET_TMPDIR` is shown from there.
    pub fn shown_to_test(&self, path: &Path) -> String {
        let Ok(below) = path.strip_prefix(&self.scratch) else {
            return self.shown(self.below_target_tmpdir(path).unwrap_or(path));
        };
        match below.iter().count() {
            0 | 1 => "$TMPDIR".to_owned(),
            names => self.shown(&below.iter().skip(if names == 2 { 1 } else { 2 }).collect::<PathBuf>()),
        }
    }
}

/// Replaces the prefix `from` of a `path` by `to`. Unlike `Path::join`, this adds no trailing slash if the path equals `from`.
pub fn moved(path: &Path, from: &Path, to: &Path) -> Option<PathBuf> {
    Some(to.components().chain(path.strip_prefix(from).ok()?.components()).collect())
}

fn path_of(bytes: &[u8]) -> PathBuf {
    #[cfg(unix)]
    return <std::ffi::OsStr as std::os::unix::ffi::OsStrExt>::from_bytes(bytes).into();
    #[cfg(not(unix))]
    return String::from_utf8_lossy(bytes).into_owned().into();
}

/// A path as the text of a fact. A path can hold any bytes, so each becomes two hexadecimal digits.
pub fn encode_path(path: &Path) -> String {
    path.as_os_str().as_encoded_bytes().iter().fold(String::new(), |mut text, byte| {
        _ = write!(text, "{byte:02x}");
        text
    })
}

/// Reads what [`encode_path`] has written.
pub fn decode_path(text: &str) -> Option<PathBuf> {
    let byte = |digits: &[u8]| u8::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
    Some(path_of(&text.as_bytes().chunks(2).map(byte).collect::<Option<Vec<u8>>>()?))
}
