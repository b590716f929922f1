//! Answers simple questions about the contents of executables, object files and libraries.

use delay_formats::watched::Map;
use object::{
    Object as _, ObjectSection as _, ObjectSegment as _, ObjectSymbol as _, SymbolKind, SymbolScope,
    read::archive::ArchiveFile,
};
use std::{
    hash::{DefaultHasher, Hasher as _},
    io,
};

/// The functions that `#[global_allocator]` defines.
const ALLOCATOR: [&str; 4] = ["__rust_alloc", "__rust_alloc_zeroed", "__rust_realloc", "__rust_dealloc"];

/// A hash of the contents of a file.
pub fn checksum(contents: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(contents);
    hasher.finish()
}

/// Whether the executable has libtest's harness. With `harness = false` it has none, and `--list` would run the program.
pub fn has_libtest(executable: &[u8]) -> bool {
    let is_test_main = |name: &str| name.contains("4test") && name.contains("test_main");
    object::File::parse(executable).is_ok_and(|file| file.symbols().any(|symbol| symbol.name().is_ok_and(is_test_main)))
}

/// The contents of the first section that has one of these `names`.
pub fn section<'a>(executable: &'a [u8], names: &[&str]) -> Option<&'a [u8]> {
    let file = object::File::parse(executable).ok()?;
    file.sections().find(|section| section.name().is_ok_and(|name| names.contains(&name)))?.data().ok()
}

/// Lists each `NAME` for which an object file has a symbol `__wrap_NAME`. The linker's `--wrap=NAME` sends calls of `NAME` there.
pub fn wrapped_functions(object: &[u8]) -> io::Result<Vec<&str>> {
    let file = object::File::parse(object).map_err(io::Error::other)?;
    Ok(file.symbols().filter_map(|symbol| symbol.name().ok()?.strip_prefix("__wrap_")).collect())
}

/// The compiled code of a library of std.
#[derive(Default, Debug)]
pub struct Rlib<'a> {
    /// The bitcode of each object file.
    pub modules: Vec<&'a [u8]>,
    /// The symbols of the instances of generic functions that the library exports. rustc may call those instead of compiling its own.
    pub generics: Vec<&'a str>,
}

impl<'a> Rlib<'a> {
    /// Returns `None` if the `file` is damaged.
    pub fn parse(file: &'a [u8]) -> Option<Self> {
        let mut rlib = Self::default();
        for member in ArchiveFile::parse(file).ok()?.members() {
            let member = member.ok()?;
            if member.name().ends_with(b".o") {
                let contents = member.data(file).ok()?;
                rlib.modules.extend(section(contents, &[".llvmbc"]));
                let object = object::File::parse(contents).ok()?;
                let exported =
                    object.symbols().filter(|it| it.kind() == SymbolKind::Text && it.scope() == SymbolScope::Dynamic);
                // The name of a method begins with a bracket in any case.
                let is_generic = |name: &&str| format!("{:#}", rustc_demangle::demangle(name)).rfind('<') > Some(0);
                rlib.generics.extend(exported.filter_map(|symbol| symbol.name().ok()).filter(is_generic));
            }
        }
        Some(rlib)
    }
}

/// Finds the global allocator and the writable statics of an executable. The caller fills in the map's `packages`.
pub fn watched_map(executable: &[u8]) -> io::Result<Map> {
    let binary = object::File::parse(executable).map_err(io::Error::other)?;
    let mut map = Map::default();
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
    Ok(map)
}
