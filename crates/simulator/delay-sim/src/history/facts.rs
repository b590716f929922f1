//! The facts that an execution has learned about itself, each with its text.

use crate::wire::{End, Fact};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Facts {
    /// Set just before the execution answers.
    pub(crate) end: End,
    texts: BTreeMap<Fact, String>,
    /// One bit for each key of `texts`, because hooks ask for facts all the time.
    known: u128,
}

const _: () = assert!(Fact::ALL.len() <= u128::BITS as usize);

impl Facts {
    pub(crate) fn has(&self, fact: Fact) -> bool {
        self.known >> fact as u32 & 1 == 1
    }

    /// Keeps the earlier text if the fact is known already.
    pub(crate) fn learn(&mut self, fact: Fact, text: &str) {
        if !self.has(fact) {
            self.set(fact, text.to_owned());
        }
    }

    /// Replaces the earlier text if the fact is known already.
    pub(crate) fn set(&mut self, fact: Fact, text: String) {
        *self.text_mut(fact) = text;
    }

    pub(crate) fn forget(&mut self, fact: Fact) {
        self.known &= !(1 << fact as u32);
        self.texts.remove(&fact);
    }

    /// Adds an `item` to a fact that is a list. Returns whether the item is new.
    pub(crate) fn learn_item(&mut self, fact: Fact, item: &str) -> bool {
        let (list, item) = (self.text_mut(fact), item.escape_debug().to_string());
        let is_new = list.split_terminator('\t').all(|known| known != item);
        if is_new {
            list.extend([&item, "\t"]);
        }
        is_new
    }

    /// Empty if the fact is not known.
    pub(crate) fn text(&self, fact: Fact) -> &str {
        self.texts.get(&fact).map_or("", String::as_str)
    }

    /// Learns the fact, and returns its text to append to.
    pub(crate) fn text_mut(&mut self, fact: Fact) -> &mut String {
        self.known |= 1 << fact as u32;
        self.texts.entry(fact).or_default()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Fact, &str)> {
        self.texts.iter().map(|(fact, text)| (*fact, text.as_str()))
    }
}
