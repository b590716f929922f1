//! Finds the source files of a test binary's functions, and what those files say about the binary.

use crate::{
    code_map::{self, Function},
    own_code::{OwnCode, OwnCrate},
    unsafe_code,
};
use delay_sim::wire::Code;
use std::{
    collections::{BTreeSet, HashMap},
    fs, io,
    path::{Path, PathBuf},
};

#[expect(missing_debug_implementations, reason = "the loader does not implement `Debug`")]
pub struct Sources<'a> {
    functions: &'a [Function],
    /// Maps a function's full name to the address at which its code starts.
    starts: HashMap<&'a str, u64>,
    lines: addr2line::Loader,
}

impl<'a> Sources<'a> {
    pub fn read(binary: &Path, functions: &'a [Function]) -> io::Result<Self> {
        let lines = addr2line::Loader::new(binary).map_err(|error| io::Error::other(error.to_string()))?;
        let starts = functions.iter().map(|function| (function.name.as_str(), function.addresses.start)).collect();
        Ok(Self { functions, starts, lines })
    }

    /// The file and the line at which the function with this full `name` begins.
    pub fn place_of(&self, name: &str) -> Option<(&str, u32)> {
        let place = self.lines.find_location(*self.starts.get(name)?).ok()??;
        place.file.zip(place.line)
    }

    /// Finds the functions that belong to the user's `crates`.
    pub fn own_code(&self, crates: &[OwnCrate]) -> OwnCode {
        let functions = self.functions.iter().map(|function| (function.name.as_str(), function.addresses.start));
        let mut own = OwnCode::new(crates, functions, |address| self.file_at(address));
        // A closure from a dependency's macro counts as the user's function, but its file is the dependency's. Such files are skipped.
        let is_own = |file: &PathBuf| crates.iter().any(|krate| file.starts_with(&krate.directory));
        own.has_unsafe = self.own_files(&own).into_iter().filter(is_own).any(|file| unsafe_code::is_in(&file));
        own
    }

    /// Lists the instructions that come from atomic operations in assembly, for the simulator's file with
    /// [`ASSEMBLY_EXTENSION`](delay_sim::wire::ASSEMBLY_EXTENSION). Paths are shown relative to `root`.
    pub fn atomic_assembly(&self, root: &str) -> String {
        let mut blocks = HashMap::new();
        let mut list = Vec::new();
        for Function { addresses, .. } in self.functions {
            for (address, _, place) in
                self.lines.find_location_range(addresses.start, addresses.end).into_iter().flatten()
            {
                let Some((file, line)) = place.file.zip(place.line).filter(|_| addresses.contains(&address)) else {
                    continue;
                };
                let read = || unsafe_code::atomic_assembly(&fs::read_to_string(file).unwrap_or_default());
                if blocks.entry(file).or_insert_with(read).iter().any(|lines| lines.contains(&line)) {
                    list.push(format!("{address} {}:{line}\n", code_map::short_path(file, root)));
                }
            }
        }
        list.concat()
    }

    /// The source files of the user's functions.
    fn own_files(&self, own: &OwnCode) -> BTreeSet<PathBuf> {
        let wanted = self.functions.iter().filter(|function| code_map::classify(&function.name, own) == Code::Own);
        wanted.filter_map(|function| self.file_at(function.addresses.start)).collect()
    }

    fn file_at(&self, address: u64) -> Option<PathBuf> {
        Some(self.lines.find_location(address).ok()??.file?.into())
    }
}
