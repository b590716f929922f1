//! Facts about a test binary that `cargo delay` has built with hooks on its atomics, such as its packages and statics. The
//! command saves them beside the binary for the engine to read.

use serde::{Deserialize, Serialize};
use std::{
    fs, io,
    ops::Range,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, Once, RwLock,
        atomic::{AtomicU32, Ordering},
    },
};

/// What the command has seen of a binary while it was built. Addresses count from its start.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Map {
    /// The packages of the build.
    pub packages: Vec<Package>,
    /// The statics that can change, with their paths.
    pub statics: Vec<(Range<usize>, String)>,
    /// The entry points of the global allocator.
    pub allocator: Vec<Range<usize>>,
}

/// One package, as cargo has described it to the compiler.
#[derive(Debug, Serialize, Deserialize)]
pub struct Package {
    /// The package's name.
    pub name: String,
    /// The package's major and minor version.
    pub version: (u32, u32),
    /// Where its manifest lies.
    pub directory: String,
    /// True if the package comes from a path, and not from a registry or from git.
    pub is_local: bool,
}

impl Map {
    fn beside(binary: &Path) -> PathBuf {
        binary.with_extension("watched.json")
    }

    /// That of a binary.
    pub fn load(binary: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(Self::beside(binary))?)?)
    }

    /// Puts it where [`Map::load`] looks.
    pub fn save(&self, binary: &Path) -> io::Result<()> {
        fs::write(Self::beside(binary), serde_json::to_vec(self)?)
    }
}

/// One atomic operation, by which the engine checks that its hook is reached. This crate has hooks, and the engine has none.
#[inline(never)]
pub fn touch(word: &AtomicU32) {
    word.store(1, Ordering::Relaxed);
}

/// Uses std's types, so that the engine can check what it assumes of them.
#[inline(never)]
pub fn try_std() {
    let (mutex, lock, once, shared) = (Mutex::new(()), RwLock::new(()), Once::new(), Arc::new(()));
    drop(mutex.lock());
    drop(lock.write());
    drop(lock.read());
    drop(Arc::clone(&shared));
    drop(shared);
    once.call_once(|| ());
    once.call_once(|| ());
}
