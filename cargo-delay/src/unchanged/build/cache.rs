//! Keeps the built simulator in the user's cache directory, so that all projects with one toolchain share it.
//!
//! The cache is only a shortcut. If it is missing, damaged or read-only, the simulator is built in the target directory.

use crate::build::{toolchain::hash, wrapper::write};
use std::{
    env,
    fs::{self, DirEntry},
    io,
    path::PathBuf,
    process::Command,
};

/// Adding an entry removes the oldest ones beyond this number.
const ENTRIES_MAX: usize = 16;

/// The place of one build. Its file holds the library, and then the library's checksum.
pub(super) struct Entry {
    directory: PathBuf,
    name: String,
}

impl Entry {
    /// The entry for the build with this stamp, and for this system's C library.
    pub(super) fn of(stamp: &str) -> Option<Self> {
        let chosen = env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
        let directory = chosen.or_else(|| Some(env::home_dir()?.join(".cache")))?.join("cargo-delay/simulator");
        // Containers with different versions of glibc can share a home directory.
        let libc = Command::new("getconf").arg("GNU_LIBC_VERSION").output().ok()?.stdout;
        Some(Self { directory, name: format!("{:016x}", hash((stamp, libc))) })
    }

    pub(super) fn load(&self) -> Option<Vec<u8>> {
        let bytes = fs::read(self.directory.join(&self.name)).ok()?;
        let (library, checksum) = bytes.split_last_chunk()?;
        (hash(library).to_le_bytes() == *checksum).then(|| library.to_vec())
    }

    pub(super) fn store(&self, library: &[u8]) -> io::Result<()> {
        write(&self.directory.join(&self.name), &[library, &hash(library).to_le_bytes()].concat())?;
        let mut others: Vec<DirEntry> =
            fs::read_dir(&self.directory)?.flatten().filter(|entry| entry.file_name() != *self.name).collect();
        others.sort_by_cached_key(|entry| entry.metadata().and_then(|metadata| metadata.modified()).ok());
        others.iter().rev().skip(ENTRIES_MAX - 1).try_for_each(|entry| fs::remove_file(entry.path()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_is_bounded_and_returns_only_whole_libraries() {
        let directory = tempfile::tempdir().unwrap();
        for number in 0..ENTRIES_MAX + 2 {
            let entry = Entry { directory: directory.path().to_owned(), name: number.to_string() };
            assert_eq!(entry.load(), None);
            entry.store(b"a whole library").unwrap();
            assert_eq!(entry.load().unwrap(), b"a whole library");
            fs::write(directory.path().join(&entry.name), &b"a whole library, cut"[..number]).unwrap();
            assert_eq!(entry.load(), None);
        }
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), ENTRIES_MAX);
    }
}
