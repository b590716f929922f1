//! Looks words up in the constants of a test binary, to tell the fixed parts of a route from random codes.

use object::{Object as _, ObjectSection as _, ReadCache};
use std::{cell::OnceCell, collections::HashSet, fs::File, path::Path};

#[derive(Debug)]
pub struct Constants<'a> {
    binary: &'a Path,
    /// The binary's read-only data, if that can be read.
    text: OnceCell<Option<String>>,
    found: HashSet<String>,
}

fn read_only_data(binary: &Path) -> Option<String> {
    let cache = ReadCache::new(File::open(binary).ok()?);
    Some(
        String::from_utf8_lossy(object::File::parse(&cache).ok()?.section_by_name(".rodata")?.data().ok()?)
            .into_owned(),
    )
}

impl<'a> Constants<'a> {
    pub fn of(binary: &'a Path) -> Self {
        Self { binary, text: OnceCell::new(), found: HashSet::new() }
    }

    pub fn contain(&mut self, word: &str) -> bool {
        let text = self.text.get_or_init(|| read_only_data(self.binary));
        self.found.contains(word)
            || text.as_ref().is_none_or(|text| text.contains(word)) && self.found.insert(word.to_owned())
    }
}
