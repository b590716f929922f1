//! A hash of a value that skips its symbolic integers (`Sym`s). Two values that may be equal have the same hash, whatever their
//! symbolic expressions.

use crate::hash::{Domain, Fingerprint, PrintHasher};
use std::hash::{Hash, Hasher};

/// What the hasher finishes with, and what a `Sym` writes in place of an expression.
const MARK: u64 = !PrintHasher::MARK;

/// The hash of one value.
#[derive(Debug)]
pub struct Shape {
    hasher: PrintHasher,
    /// Whether a part of the value depends on an input.
    pub has_expression: bool,
}

impl Shape {
    /// Hashes `value`.
    pub fn of(value: &impl Hash) -> Self {
        let mut shape = Self { hasher: PrintHasher(Fingerprint::of(Domain::Content)), has_expression: false };
        value.hash(&mut shape);
        shape
    }

    #[inline]
    pub(crate) fn short(&self) -> u64 {
        self.hasher.0.short()
    }

    /// Whether a hasher of unknown type is a `Shape`, which has then heard of a `Sym`.
    pub fn skips(hasher: &mut impl Hasher, is_expression: bool) -> bool {
        let is_shape = hasher.finish() == MARK;
        if is_shape && is_expression {
            hasher.write_u64(MARK);
        }
        is_shape
    }
}

impl Hasher for Shape {
    #[inline]
    fn finish(&self) -> u64 {
        MARK
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.hasher.write(bytes);
    }

    #[inline]
    fn write_u64(&mut self, word: u64) {
        if word == MARK { self.has_expression = true } else { self.hasher.write_u64(word) }
    }
}
