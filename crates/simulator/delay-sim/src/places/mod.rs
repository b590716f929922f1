//! Protects the user's files by deciding where an execution may change files. cargo-delay writes those locations, the [`Places`] of a
//! test, and the simulator enforces them. Start with the rules below, and then read `judge.rs`, which applies the rules to a call.
//!
//! | location | a call that would change a file there |
//! |---|---|
//! | the run's temporary directory, the target directory, the disposable paths | is made |
//! | the workspace | is redirected to a private copy; ends the execution if the copy lacks that file so far |
//! | anywhere else | may create a file or append to one; ends the execution if it would change an existing file in another way |
//!
//! A test's first creations and appends outside the workspace are a *rehearsal*: they go to private stand-ins, and cargo-delay then
//! decides whether to run the schedule again with real ones. A test that is stopped later has thus left nothing half done, such as a
//! lock file, or an appended line that it meant to take back. A test that removes all its new files again keeps the stand-ins for good.
//!
//! Invariant: every decision is made before the call, and nothing is ever undone. So a run can be killed at any moment.

#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
pub(crate) mod judge;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
pub(crate) mod signatures;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
mod walk;

use std::{
    collections::BTreeSet,
    fmt::Write as _,
    path::{Path, PathBuf},
};

/// Names the file that holds the [`Places`]. Without this variable, the simulator lets every call through.
pub const PLACES_ENV: &str = "CARGO_DELAY_SIM_PLACES";

/// The setting that lets schedules change a path in place, as messages name it.
pub const SETTING: &str = "`disposable-paths` in .config/delay.toml";

/// The file in [`Places::records`] that a run outside the simulation creates before it first changes one of the user's files.
pub const CHANGE_MARK: &str = "has-changed-files";

/// Who a path belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// The run's temporary directory, or a file of the kernel. No later execution sees the test's files there.
    Private,
    /// The target directory, or a path that the user has declared disposable. Changes stay.
    Disposable,
    Workspace,
    Outside,
}

/// The places of one test. All paths are canonical.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Places {
    pub workspace: PathBuf,
    pub target: PathBuf,
    /// The run's temporary directory, which contains the test's `TMPDIR`, the copy and the records.
    pub scratch: PathBuf,
    /// The paths of the setting `disposable-paths`.
    pub disposable: Vec<PathBuf>,
    /// A directory with a symbolic link to each path that the test has created outside the workspace during this run.
    pub records: PathBuf,
    /// The directory with the stand-ins of a rehearsal.
    pub stand_ins: PathBuf,
    /// True if appends go to the user's real files, and not to stand-ins.
    pub may_append: bool,
    /// True if new files outside the workspace are real, and not stand-ins.
    pub may_create: bool,
    pub copy: Option<PartialCopy>,
}

/// A private copy of the parts of the workspace that a test changes.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct PartialCopy {
    /// The directory that stands for the workspace.
    pub root: PathBuf,
    /// The first path that the test has changed, for messages.
    pub cause: PathBuf,
    /// The files and directories of the workspace that have only an empty placeholder in the copy. The test reads the real ones.
    pub holes: BTreeSet<PathBuf>,
}

impl PartialCopy {
    /// Whether `path` is a hole, or lies below one.
    pub fn lacks(&self, path: &Path) -> bool {
        path.ancestors().any(|ancestor| self.holes.contains(ancestor))
    }

    /// The holes at and below `path`.
    pub fn holes_in<'a>(&'a self, path: &'a Path) -> impl Iterator<Item = &'a PathBuf> {
        self.holes.range(path.to_owned()..).take_while(move |hole| hole.starts_with(path))
    }
}

impl Places {
    /// The place of a canonical `path`.
    pub fn of(&self, path: &Path) -> Place {
        let is_in_workspace = path.starts_with(&self.workspace);
        // The target directory can also be the workspace itself, or lie above it.
        let is_workspace_in_target = self.workspace.starts_with(&self.target);
        if path.starts_with(&self.scratch) || path.starts_with("/proc") || path.starts_with("/sys") {
            Place::Private
        } else if path.starts_with(&self.target) && !is_workspace_in_target
            || self.disposable.iter().any(|disposable| path.starts_with(disposable))
        {
            Place::Disposable
        } else if is_in_workspace {
            Place::Workspace
        } else {
            Place::Outside
        }
    }

    /// The contents of the file that [`PLACES_ENV`] names. Each item is a letter, a path and a zero byte.
    pub fn to_bytes(&self) -> Vec<u8> {
        let Self { workspace, target, scratch, disposable, records, stand_ins, may_append, may_create, copy } = self;
        let mut items: Vec<(u8, &Path)> =
            vec![(b'w', workspace), (b't', target), (b's', scratch), (b'r', records), (b'i', stand_ins)];
        items.extend(disposable.iter().map(|path| (b'd', &**path)));
        items.extend(may_append.then_some((b'a', Path::new(""))));
        items.extend(may_create.then_some((b'n', Path::new(""))));
        if let Some(PartialCopy { root, cause, holes }) = copy {
            items.extend([(b'c', &**root), (b'f', cause)]);
            items.extend(holes.iter().map(|path| (b'h', &**path)));
        }
        let item = |(letter, path): (u8, &Path)| [&[letter], path.as_os_str().as_encoded_bytes(), b"\0"].concat();
        // The last byte shows that the file is complete.
        items.into_iter().flat_map(item).chain(*b".").collect()
    }

    /// Reads what [`Self::to_bytes`] has written. Returns `None` if the file was cut off.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let mut places = Self::default();
        for item in bytes.strip_suffix(b"\0.")?.split(|byte| *byte == 0) {
            let (letter, path) = item.split_first().map(|(letter, path)| (*letter, path_of(path)))?;
            match letter {
                b'w' => places.workspace = path,
                b't' => places.target = path,
                b's' => places.scratch = path,
                b'r' => places.records = path,
                b'd' => places.disposable.push(path),
                b'i' => places.stand_ins = path,
                b'a' => places.may_append = true,
                b'n' => places.may_create = true,
                b'c' => places.copy = Some(PartialCopy { root: path, ..PartialCopy::default() }),
                b'f' => places.copy.as_mut()?.cause = path,
                b'h' => _ = places.copy.as_mut()?.holes.insert(path),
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
