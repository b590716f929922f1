//! Keeps builds of both engines in the user's cache directory, so that projects share them.
//!
//! The cache is only a shortcut. If it is missing, damaged or read-only, each target directory has its own build. An entry is replaced
//! atomically, so concurrent runs need no lock.

use super::{toolchain::hash, wrapper::write};
use delay_binaries::files::checksum;
use std::{
    env,
    fs::{self, DirEntry, File},
    hash::Hash,
    io,
    path::PathBuf,
    time::SystemTime,
};

/// Each engine keeps this many entries. Adding one more removes the least recently used.
const ENTRIES_MAX: usize = 24;

/// The place of one build. Its file holds the library, and then the library's checksum.
pub(crate) struct Entry {
    directory: PathBuf,
    name: String,
}

impl Entry {
    /// The entry for a library of `engine`. The `key` holds everything that determines the library.
    pub(crate) fn of(engine: &str, key: impl Hash) -> Option<Self> {
        let chosen = env::var_os("XDG_CACHE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
        let directory = chosen.or_else(|| Some(env::home_dir()?.join(".cache")))?.join("cargo-delay").join(engine);
        Some(Self { directory, name: format!("{:016x}", hash(key)) })
    }

    pub(crate) fn load(&self) -> Option<Vec<u8>> {
        let path = self.directory.join(&self.name);
        let bytes = fs::read(&path).ok()?;
        _ = File::open(path).and_then(|file| file.set_modified(SystemTime::now()));
        let (library, stored) = bytes.split_last_chunk()?;
        (checksum(library).to_le_bytes() == *stored).then(|| library.to_vec())
    }

    pub(crate) fn store(&self, library: &[u8]) -> io::Result<()> {
        write(&self.directory.join(&self.name), &[library, &checksum(library).to_le_bytes()].concat())?;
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
            fs::write(directory.path().join(&entry.name), &b"a whole library, cut at any byte"[..number]).unwrap();
            assert_eq!(entry.load(), None);
        }
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), ENTRIES_MAX);
    }
}
