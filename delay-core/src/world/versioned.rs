//! A value that most steps leave alone: it is copied for undo, and hashed, only after it has changed.

use super::tracked::Assign;
use delay_formats::hash::Fingerprint;
use std::{
    cell::Cell,
    ops::{Deref, DerefMut},
};

/// Invariant: of a value and its copies only the original is changed, so equal versions are equal values.
#[derive(Debug, Default)]
pub(super) struct Versioned<T> {
    value: T,
    version: u64,
    /// Changes so far, including those that were taken back.
    changes: u64,
    print: Cell<Option<Fingerprint>>,
}

impl<T> Versioned<T> {
    /// Its fingerprint, which must be a function of the value alone.
    #[inline]
    pub(super) fn print(&self, hash: impl FnOnce(&T) -> Fingerprint) -> Fingerprint {
        let print = self.print.get().unwrap_or_else(|| hash(&self.value));
        self.print.set(Some(print));
        print
    }
}

impl<T: Clone> Assign for Versioned<T> {
    #[inline]
    fn assign(&mut self, other: &Self) {
        if self.version != other.version {
            self.value.clone_from(&other.value);
            self.version = other.version;
            self.print.set(other.print.get());
        }
    }
}

impl<T> Deref for Versioned<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> DerefMut for Versioned<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        self.changes += 1;
        self.version = self.changes;
        self.print.set(None);
        &mut self.value
    }
}
