//! Creates the disposable paths that do not exist yet, because Landlock can only allow writes to a path that exists.
//!
//! Tests that run side by side can share a placeholder, so a list in the target directory names those that were created. Each test holds a
//! shared lock on the list. The last one to end removes the placeholders that are still empty, also those of a run that was killed.

use super::Confined;
use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, Read, Seek, Write},
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

/// Holds absolute paths, each followed by a zero byte.
const LIST: &str = "delay/.placeholders";

pub(super) struct Placeholders {
    list: File,
}

impl Placeholders {
    /// Creates those of the `paths` that are missing. `None` if there are no paths, or the list cannot be written.
    pub(super) fn new(paths: &[PathBuf], test: &Confined<'_>) -> Option<Self> {
        if paths.is_empty() {
            return None;
        }
        let placeholders = Self::open(&test.target.join(LIST));
        for path in paths.iter().filter(|path| !path.exists()) {
            if let Err(why) = placeholders.as_ref().map_err(ToString::to_string).and_then(|it| it.create(path)) {
                (test.warn)(format!("the disposable path {} cannot be created: {why}", path.display()));
            }
        }
        placeholders.ok()
    }

    fn open(path: &Path) -> io::Result<Self> {
        fs::create_dir_all(path.with_file_name(""))?;
        let list = File::options().read(true).append(true).create(true).open(path)?;
        list.lock_shared()?;
        Ok(Self { list })
    }

    /// Creates a missing disposable `path`. The setting does not say whether that is a file, so `data.db` becomes an empty file, while
    /// `cache` and `data.d/` become directories.
    fn create(&self, path: &Path) -> Result<(), String> {
        let create = || {
            for missing in path.ancestors().take_while(|path| path.symlink_metadata().is_err()) {
                (&self.list).write_all(&[missing.as_os_str().as_bytes(), b"\0"].concat())?;
            }
            if path.extension().is_none() || path.as_os_str().as_bytes().ends_with(b"/") {
                return fs::create_dir_all(path);
            }
            fs::create_dir_all(path.with_file_name(""))?;
            File::options().append(true).create(true).open(path).map(drop)
        };
        create().map_err(|error| error.to_string())
    }

    fn remove_if_unused(&mut self) -> io::Result<()> {
        self.list.unlock()?;
        self.list.try_lock()?;
        let mut bytes = Vec::new();
        self.list.rewind()?;
        self.list.read_to_end(&mut bytes)?;
        let mut paths: Vec<_> = bytes.split(|byte| *byte == 0).map(|path| Path::new(OsStr::from_bytes(path))).collect();
        paths.sort();
        // A directory comes after its contents, and stays if any of them do.
        for path in paths.into_iter().rev() {
            let is_empty_file = path.symlink_metadata().is_ok_and(|file| file.is_file() && file.len() == 0);
            let _ = if is_empty_file { fs::remove_file(path) } else { fs::remove_dir(path) };
        }
        self.list.set_len(0)
    }
}

impl Drop for Placeholders {
    fn drop(&mut self) {
        // If this fails, another test is still running, and tries again when it ends.
        let _ = self.remove_if_unused();
        // A copy of this process that another test has forked would keep the lock.
        let _ = self.list.unlock();
    }
}
