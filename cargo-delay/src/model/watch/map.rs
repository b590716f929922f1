//! Writes the [`Map`] of a test binary, so that the engine need not guess whose code or static it has met.

use crate::build::{
    toolchain::hash,
    wrapper::{is_local, output_stem, value, write},
};
use delay_binaries::files::watched_map;
use delay_formats::watched::{Map, Package};
use std::{env, ffi::OsString, fs, io, path::Path};

/// Each call of the compiler leaves a file here.
const PACKAGES: &str = "build/packages";

/// Notes the package that the compiler is called for with these words.
pub(super) fn note_package(directory: &Path, words: &[OsString]) -> io::Result<()> {
    let variable = |name| env::var(name).unwrap_or_default();
    let number = |name| variable(name).parse().unwrap_or(0);
    let package = Package {
        name: variable("CARGO_PKG_NAME"),
        version: (number("CARGO_PKG_VERSION_MAJOR"), number("CARGO_PKG_VERSION_MINOR")),
        directory: variable("CARGO_MANIFEST_DIR"),
        is_local: is_local(words),
    };
    let name = hash(&package.directory);
    write(&directory.join(PACKAGES).join(format!("{name:x}.json")), &serde_json::to_vec(&package)?)
}

/// Maps the executable that the compiler has linked for these words, if there is one.
pub(super) fn save(directory: &Path, words: &[OsString]) -> io::Result<()> {
    let path = Path::new(value(words, "--out-dir").unwrap_or_default()).join(output_stem(words));
    if !path.is_file() {
        return Ok(());
    }
    // Other calls of the compiler have temporary files there.
    let files = fs::read_dir(directory.join(PACKAGES))?;
    let packages = files.filter_map(|file| serde_json::from_slice(&fs::read(file.ok()?.path()).ok()?).ok()).collect();
    Map { packages, ..watched_map(&fs::read(&path)?)? }.save(&path)
}
