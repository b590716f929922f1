//! Identifies the compiler, its wrappers and its flags. Whatever the command caches has the parts that affect it in its key.

use crate::{build::cargo_config::CargoConfig, exit::error::Error};
use std::{
    env,
    fs::File,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
    io::{self, Read as _},
    path::Path,
    process::Command,
};

/// The oldest supported version of Rust. The project's own tests run on it.
pub(crate) const RUST_VERSION: &str = env!("CARGO_PKG_RUST_VERSION");

/// This much of a wrapper is read in each run: all of a script, or the headers and the build ID of a large program.
const WRAPPER_BYTES: u64 = 64 << 10;

/// The programs that compile the user's tests.
#[derive(Debug, Hash)]
pub(crate) struct Toolchain {
    /// The output of `rustc -vV`.
    pub(crate) version: String,
    /// The path of each wrapper, and a hash of its contents.
    wrappers: Vec<(String, Option<u64>)>,
}

impl Toolchain {
    pub(crate) fn of(config: &CargoConfig) -> Result<Self, Error> {
        let failed = |error| Error::Process { program: format!("{} -vV", config.rustc.display()), error };
        let output = Command::new(&config.rustc).arg("-vV").output().map_err(failed)?;
        if !output.status.success() {
            return Err(failed(io::Error::other(String::from_utf8_lossy(&output.stderr).trim_end())));
        }
        // `build.rustc` can name a script too.
        let rustc = Some(&config.rustc).filter(|rustc| *rustc != Path::new("rustc"));
        let wrappers = config.rustc_wrapper.iter().chain(&config.workspace_wrapper).chain(rustc);
        Ok(Self {
            version: String::from_utf8_lossy(&output.stdout).into_owned(),
            wrappers: wrappers.map(|path| (path.display().to_string(), hash_program(path))).collect(),
        })
    }

    fn field(&self, name: &str) -> Option<&str> {
        self.version.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(crate) fn host(&self) -> Option<&str> {
        self.field("host")
    }

    pub(crate) fn llvm_major(&self) -> Option<u32> {
        self.field("LLVM version")?.split('.').next()?.parse().ok()
    }

    /// The compiler's release, if that is older than [`RUST_VERSION`].
    pub(crate) fn unsupported_release(&self) -> Option<&str> {
        self.field("release").filter(|release| minor(release) < minor(RUST_VERSION))
    }

    /// Whether the cargo of this release obeys `resolver.lockfile-path`.
    pub(crate) fn can_move_lockfile(&self) -> bool {
        self.field("release").and_then(minor) >= Some(97)
    }

    /// The compiler and its wrappers as the indented lines of an error.
    pub(crate) fn describe(&self) -> String {
        let llvm = self.field("LLVM version").map(|version| format!(", LLVM {version}")).unwrap_or_default();
        let compiler = format!("  compiler: {}{llvm}", self.version.lines().next().unwrap_or_default());
        self.wrappers.iter().fold(compiler, |text, (path, _)| text + "\n  called through: " + path)
    }
}

fn minor(version: &str) -> Option<u32> {
    version.split('.').nth(1)?.parse().ok()
}

/// The hash for the keys and checksums of caches.
pub(crate) fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// Ignores the file's time, because CI installs the same wrapper again for each job. A bare name is looked up in `PATH`.
fn hash_program(program: &Path) -> Option<u64> {
    let directories = env::var_os("PATH").unwrap_or_default();
    let file = env::split_paths(&directories).find_map(|directory| File::open(directory.join(program)).ok())?;
    let (length, mut start) = (file.metadata().ok()?.len(), Vec::new());
    file.take(WRAPPER_BYTES).read_to_end(&mut start).ok()?;
    Some(hash((length, start)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        for (release, is_supported) in [("1.94.1", false), ("1.95.0", true), ("1.100.0-nightly", true)] {
            let version = format!("rustc {release}\nrelease: {release}\nLLVM version: 23.1.0\n");
            let toolchain = Toolchain { version, wrappers: Vec::new() };
            assert_eq!(toolchain.unsupported_release().is_none(), is_supported, "{release}");
            assert_eq!(toolchain.llvm_major(), Some(23));
        }
    }

    #[test]
    fn a_wrapper_is_identified_by_its_contents() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("wrapper");
        let [first, edited, restored] = ["one", "two", "one"].map(|text| {
            std::fs::write(&path, text).unwrap();
            hash_program(&path).unwrap()
        });
        assert!(first != edited && first == restored);
    }
}
