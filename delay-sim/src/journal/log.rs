//! The entries of a journal's log, and their format.

use std::{
    ffi::OsStr,
    fs,
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::{Path, PathBuf},
};

/// The name of the log in the journal's directory.
pub(super) const LOG: &str = "log";

const TYPE_BITS: u32 = 0o170_000;
pub(super) const DIRECTORY: u32 = 0o040_000;
pub(super) const FILE: u32 = 0o100_000;
pub(super) const SYMLINK: u32 = 0o120_000;

/// What is at a path. The default stands for nothing. Only the mode of a directory counts, because its entries have paths of their own.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct State {
    /// The type and the permissions.
    pub(super) mode: u32,
    pub(super) inode: u64,
    pub(super) length: u64,
    /// Nanoseconds since 1970.
    pub(super) modified: u64,
}

impl State {
    pub(super) fn of(path: &Path) -> Self {
        match fs::symlink_metadata(path) {
            Err(_) => Self::default(),
            Ok(it) if it.is_dir() => Self { mode: it.mode(), ..Self::default() },
            Ok(it) => {
                let modified = it.mtime().saturating_mul(1_000_000_000).saturating_add(it.mtime_nsec());
                Self { mode: it.mode(), inode: it.ino(), length: it.len(), modified: modified.max(0).unsigned_abs() }
            }
        }
    }

    pub(super) fn exists(self) -> bool {
        self.mode != 0
    }

    pub(super) fn kind(self) -> u32 {
        self.mode & TYPE_BITS
    }
}

/// What the log says about a path.
#[derive(Clone, Copy, Debug)]
pub(super) enum Entry {
    /// The state before the first call on the path. The copy of a file is named by the number of earlier entries of this kind.
    Original(State),
    /// The execution is changing the path, so its state is unknown.
    Changing,
    /// The state after a call of the execution.
    Left(State),
    /// Another process has changed the path.
    Foreign,
}

impl Entry {
    /// A letter, four numbers and the path, with spaces between them and a zero byte at the end.
    #[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
    pub(super) fn to_bytes(self, path: &Path) -> Vec<u8> {
        let (letter, State { mode, inode, length, modified }) = match self {
            Self::Original(state) => ('o', state),
            Self::Changing => ('c', State::default()),
            Self::Left(state) => ('l', state),
            Self::Foreign => ('f', State::default()),
        };
        [format!("{letter} {mode} {inode} {length} {modified} ").as_bytes(), path.as_os_str().as_bytes(), b"\0"]
            .concat()
    }

    /// Returns `None` for an entry that was cut off.
    pub(super) fn parse(bytes: &[u8]) -> Option<(Self, PathBuf)> {
        let mut fields = bytes.strip_suffix(b"\0")?.splitn(6, |byte| *byte == b' ');
        let letter = fields.next()?;
        let mut number = || str::from_utf8(fields.next()?).ok()?.parse::<u64>().ok();
        let state =
            State { mode: number()?.try_into().ok()?, inode: number()?, length: number()?, modified: number()? };
        let entry = match letter {
            b"o" => Self::Original(state),
            b"c" => Self::Changing,
            b"l" => Self::Left(state),
            _ => Self::Foreign,
        };
        Some((entry, OsStr::from_bytes(fields.next()?).into()))
    }
}
