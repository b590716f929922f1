//! Tells by its name whether a function of a test binary is the user's.
//!
//! Mostly the name of the crate decides. But a target such as `tests/tokio.rs` has the name of another crate in the same binary,
//! and then the source file of each function decides.

use std::{collections::HashSet, path::PathBuf};

/// A crate of the workspace that a test binary may contain.
#[derive(Debug)]
pub struct OwnCrate {
    pub name: String,
    /// The directory of its root file.
    pub directory: PathBuf,
    /// Another crate in the binary has the same name.
    pub is_ambiguous: bool,
}

#[derive(Debug, Default)]
pub struct OwnCode {
    crates: HashSet<String>,
    /// The user's functions in crates with ambiguous names.
    functions: HashSet<String>,
    /// Some of the user's functions are in a file that has `unsafe` code.
    pub has_unsafe: bool,
}

impl OwnCode {
    /// `functions` are the names and addresses in the binary, and `file_at` finds the source file of an address.
    pub fn new<'a>(
        crates: &[OwnCrate],
        functions: impl Iterator<Item = (&'a str, u64)>,
        file_at: impl Fn(u64) -> Option<PathBuf>,
    ) -> Self {
        let (ambiguous, unique): (Vec<_>, Vec<_>) = crates.iter().partition(|krate| krate.is_ambiguous);
        let is_own = |(name, address): &(&str, u64)| {
            let is_in = |krate: &&OwnCrate| file_at(*address).is_some_and(|file| file.starts_with(&krate.directory));
            ambiguous.iter().any(|krate| name.contains(&krate.name) && is_in(krate))
        };
        Self {
            crates: unique.iter().map(|krate| krate.name.clone()).collect(),
            functions: functions.filter(is_own).map(|(name, _)| enclosing_function(name).to_owned()).collect(),
            has_unsafe: false,
        }
    }

    pub fn has_crate(&self, name: &str) -> bool {
        self.crates.contains(name)
    }

    /// Whether this is one of the user's functions in a crate with an ambiguous name, or a closure within one.
    pub fn has_function(&self, name: &str) -> bool {
        self.functions.contains(enclosing_function(name))
    }
}

/// A closure that a macro such as `select!` writes has the macro's source file, so closures go by their function.
fn enclosing_function(name: &str) -> &str {
    name.split_once("::{").map_or(name, |(function, _)| function)
}
