//! Resolves a path as the kernel does, but in the files that the test sees: the real ones, with the copy in place of the workspace.
//!
//! Symbolic links and `..` are resolved here and not by the kernel, so neither can lead from the copy into the real workspace.

use super::{Place, Places, judge::Judge, moved, path_of};
use std::{
    borrow::Cow,
    fs::{self, FileType},
    io,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

/// Linux follows this many symbolic links in one path.
const LINKS_MAX: u32 = 40;

/// The process that makes a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Caller {
    Test,
    /// A thread of a child process, by its id.
    Child(u32),
}

impl Caller {
    fn proc_directory(self) -> PathBuf {
        match self {
            Self::Test => "/proc/self".into(),
            Self::Child(thread) => format!("/proc/{thread}").into(),
        }
    }
}

/// The directory entry to which a path leads.
#[derive(Debug)]
pub(super) struct Entry {
    /// The canonical path, as the test sees it.
    pub(super) path: PathBuf,
    /// `None` if the directory has no such entry.
    pub(super) kind: Option<FileType>,
}

fn number(error: &io::Error) -> i32 {
    error.raw_os_error().unwrap_or(libc::EIO)
}

/// Reads a link in `/proc`. Returns `None` if the link leads to something without a name, such as a pipe or a removed file.
fn read_proc_link(link: &Path) -> io::Result<Option<PathBuf>> {
    let target = fs::read_link(link)?;
    let is_doubtful = target.is_relative() || target.as_os_str().as_bytes().ends_with(b" (deleted)");
    let exists = || link.with_file_name(&target).symlink_metadata().is_ok();
    Ok((!is_doubtful || exists()).then_some(target))
}

/// The components of a `path`, last first.
fn reversed_components(path: &[u8]) -> impl Iterator<Item = PathBuf> {
    path.rsplit(|byte| *byte == b'/').filter(|name| !name.is_empty()).map(path_of)
}

impl Judge {
    /// The path by which the test knows a real file. The two differ for a file in the copy, and for a stand-in.
    pub(crate) fn visible(&self, real: PathBuf) -> PathBuf {
        let Places { copy, workspace, stand_ins, .. } = &self.places;
        if real.starts_with(stand_ins) {
            let visible = self.stand_ins().iter().find_map(|(path, stand_in)| moved(&real, &stand_in.real, path));
            return visible.unwrap_or(real);
        }
        copy.as_ref().and_then(|copy| moved(&real, &copy.root, workspace)).unwrap_or(real)
    }

    /// The real file that the test sees at a canonical `path`.
    pub(super) fn real<'a>(&self, path: &'a Path) -> Cow<'a, Path> {
        let Places { copy, workspace, .. } = &self.places;
        let copy = copy.as_ref().filter(|copy| self.places.of(path) == Place::Workspace && !copy.lacks(path));
        let copied = copy.and_then(|copy| moved(path, workspace, &copy.root));
        let rehearsed = || self.stand_in_above(path).and_then(|(start, stand_in)| moved(path, start, &stand_in.real));
        copied.or_else(rehearsed).map_or(Cow::Borrowed(path), Cow::Owned)
    }

    /// Resolves a `path` from a `directory` descriptor of the `caller`. An empty path stands for that descriptor itself.
    /// `follows` says whether a symbolic link at the end of the path is followed.
    ///
    /// Returns `None` if the path leads to something without a name, and otherwise the error that the kernel would return.
    pub(super) fn walk(
        &self,
        caller: Caller,
        directory: i32,
        path: &[u8],
        follows: bool,
    ) -> Result<Option<Entry>, i32> {
        let mut current = if path.starts_with(b"/") {
            PathBuf::from("/")
        } else {
            let link = if directory == libc::AT_FDCWD { "cwd".to_owned() } else { format!("fd/{directory}") };
            let start = read_proc_link(&caller.proc_directory().join(link)).map_err(|_| libc::EBADF)?;
            let Some(start) = start else { return Ok(None) };
            self.visible(start)
        };
        let mut pending: Vec<PathBuf> = reversed_components(path).collect();
        let mut links = 0;
        while let Some(name) = pending.pop() {
            match name.as_os_str().as_bytes() {
                b"." => continue,
                b".." => {
                    current.pop();
                    continue;
                }
                b"self" | b"thread-self" if caller != Caller::Test && current == Path::new("/proc") => {
                    current = caller.proc_directory();
                    continue;
                }
                _ => {}
            }
            let (next, is_last) = (self.visible(current.join(name)), pending.is_empty());
            // These are known to be directories, which saves most paths a few system calls.
            if !is_last && (self.places.scratch.starts_with(&next) || self.places.workspace.starts_with(&next)) {
                current = next;
                continue;
            }
            let real = self.real(&next);
            let kind = match real.symlink_metadata() {
                Ok(metadata) => Some(metadata.file_type()),
                Err(error) if is_last && error.kind() == io::ErrorKind::NotFound => None,
                Err(error) => return Err(number(&error)),
            };
            if kind.is_some_and(|kind| kind.is_symlink()) && (follows || !is_last) {
                links += 1;
                if links > LINKS_MAX {
                    return Err(libc::ELOOP);
                }
                let target = if next.starts_with("/proc") { read_proc_link(&real) } else { real.read_link().map(Some) };
                let Some(target) = target.map_err(|error| number(&error))? else { return Ok(None) };
                pending.extend(reversed_components(target.as_os_str().as_bytes()));
                current = if target.is_absolute() { "/".into() } else { current };
            } else if is_last {
                return Ok(Some(Entry { path: next, kind }));
            } else if kind.is_some_and(|kind| kind.is_dir()) {
                current = next;
            } else {
                return Err(libc::ENOTDIR);
            }
        }
        let kind = self.real(&current).symlink_metadata().map_err(|error| number(&error))?.file_type();
        Ok(Some(Entry { path: current, kind: Some(kind) }))
    }
}
