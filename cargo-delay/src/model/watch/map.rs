//! Writes the [`Map`] of a test binary, so that the engine need not guess whose code or static it has met.

use crate::build::{
    toolchain::hash,
    wrapper::{is_local, output_stem, value, write},
};
use delay_formats::watched::{Map, Package};
use object::{Object, ObjectSection, ObjectSegment, ObjectSymbol, SymbolKind};
use std::{env, ffi::OsString, fs, io, path::Path};

/// Each call of the compiler leaves a file here.
const PACKAGES: &str = "build/packages";

/// What `#[global_allocator]` defines.
const ALLOCATOR: [&str; 4] = ["__rust_alloc", "__rust_alloc_zeroed", "__rust_realloc", "__rust_dealloc"];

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
    let bytes = fs::read(&path)?;
    let binary = object::File::parse(&*bytes).map_err(io::Error::other)?;
    // Other calls of the compiler have temporary files there.
    let files = fs::read_dir(directory.join(PACKAGES))?;
    let packages = files.filter_map(|file| serde_json::from_slice(&fs::read(file.ok()?.path()).ok()?).ok()).collect();
    let mut map = Map { packages, ..Map::default() };
    let start = binary.segments().map(|segment| segment.address()).min().unwrap_or(0);
    let writable = [".data", ".bss"].map(|name| binary.section_by_name(name).map(|section| section.index()));
    for symbol in binary.symbols().filter(|symbol| symbol.size() > 0 && symbol.address() >= start) {
        let (name, offset) = (symbol.name().unwrap_or_default(), (symbol.address() - start) as usize);
        let range = offset..offset + symbol.size() as usize;
        match symbol.kind() {
            SymbolKind::Text if ALLOCATOR.iter().any(|entry| name.ends_with(entry)) => map.allocator.push(range),
            SymbolKind::Data if writable.contains(&symbol.section_index()) => {
                map.statics.push((range, format!("{:#}", rustc_demangle::demangle(name))));
            }
            _ => {}
        }
    }
    map.save(&path)
}
