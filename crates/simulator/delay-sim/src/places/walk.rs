//! Resolves a path as the kernel does, but among the files that the test sees: the private copies of the view (`view.rs`) where there
//! are any, and the real files elsewhere.
//!
//! Symbolic links and `..` are resolved here and not by the kernel, so neither can lead from the view to a file of the user's.

use super::{judge::Judge, moved, path_of};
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
    /// A thread whose system calls reach the real files, by its id.
    Child(u32),
    /// Such a thread, for the question of which executable it would start if it could see the view.
    Starter(u32),
}

impl Caller {
    fn proc_directory(self) -> PathBuf {
        match self {
            Self::Test => "/proc/self".into(),
            Self::Child(thread) | Self::Starter(thread) => format!("/proc/{thread}").into(),
        }
    }
}

/// The directory entry to which a path leads.
#[derive(Debug)]
pub(super) struct Entry {
    /// The canonical path, as the test sees it.
    pub(super) path: PathBuf,
    /// The canonical path of the file that stands for it.
    pub(super) real: PathBuf,
    /// `None` if the directory has no such entry.
    pub(super) kind: Option<FileType>,
    /// True if the way to the entry has passed through the view, so that the kernel might resolve the path differently.
    pub(super) is_redirected: bool,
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
    /// The path by which the test knows a `real` file.
    pub(crate) fn visible(&self, real: PathBuf) -> PathBuf {
        let mut starts = real.ancestors().take_while(|start| start.starts_with(&self.places.view.root));
        starts.find_map(|start| moved(&real, start, self.visible_paths.get(start)?)).unwrap_or(real)
    }

    /// The real file that the `caller` sees at a canonical `path`.
    fn real<'a>(&self, caller: Caller, path: &'a Path) -> Cow<'a, Path> {
        let view = &self.places.view;
        match caller {
            Caller::Child(_) => Cow::Borrowed(path),
            _ if path.starts_with(&self.places.scratch) => Cow::Borrowed(path),
            _ if let Some(private) = view.private(path).filter(|_| !self.places.of(path).is_real()) => {
                Cow::Owned(private)
            }
            _ => view.source(path),
        }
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
        let mut is_redirected = false;
        let mut seen = |real: PathBuf| {
            let is_in_view = !matches!(caller, Caller::Child(_)) && real.starts_with(&self.places.view.root);
            is_redirected |= is_in_view;
            if is_in_view { self.visible(real) } else { real }
        };
        let mut current = if path.starts_with(b"/") {
            PathBuf::from("/")
        } else {
            let link = if directory == libc::AT_FDCWD { "cwd".to_owned() } else { format!("fd/{directory}") };
            let start = read_proc_link(&caller.proc_directory().join(link)).map_err(|_| libc::EBADF)?;
            let Some(start) = start else { return Ok(None) };
            seen(start)
        };
        let mut pending: Vec<PathBuf> = reversed_components(path).collect();
        let (mut links, mut is_mapped) = (0, false);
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
            let (next, is_last) = (seen(current.join(name)), pending.is_empty());
            // These are known to be directories, which saves most paths a few system calls.
            if !is_last && (self.places.scratch.starts_with(&next) || self.places.workspace.starts_with(&next)) {
                current = next;
                continue;
            }
            let real = self.real(caller, &next);
            is_mapped |= matches!(real, Cow::Owned(_));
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
                let (real, is_redirected) = (real.into_owned(), is_redirected || is_mapped);
                return Ok(Some(Entry { path: next, real, kind, is_redirected }));
            } else if kind.is_some_and(|kind| kind.is_dir()) {
                current = next;
            } else {
                return Err(libc::ENOTDIR);
            }
        }
        let real = self.real(caller, &current).into_owned();
        let kind = Some(real.symlink_metadata().map_err(|error| number(&error))?.file_type());
        Ok(Some(Entry { is_redirected: is_redirected || is_mapped || real != current, path: current, real, kind }))
    }
}
