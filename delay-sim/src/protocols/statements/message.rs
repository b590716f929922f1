//! What the reader of each protocol finds in the bytes of a connection.

use crate::wire::mix_bytes;
use std::collections::BTreeSet;

/// The data that a statement uses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Data {
    /// The hashes of tables or keys. A statement such as `BEGIN` has none.
    Named(BTreeSet<u64>),
    /// The statement cannot be read, or can use anything.
    Any,
}

impl Default for Data {
    fn default() -> Self {
        Self::Named(BTreeSet::new())
    }
}

impl Data {
    pub(super) fn named<T: AsRef<[u8]>>(names: impl IntoIterator<Item = T>) -> Self {
        Self::Named(names.into_iter().map(|name| mix_bytes(0, name)).collect())
    }

    pub(crate) fn add(&mut self, other: &Self) {
        match (&mut *self, other) {
            (Self::Named(names), Self::Named(more)) => names.extend(more),
            _ => *self = Self::Any,
        }
    }

    pub(crate) fn is_shared_with(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Named(ours), Self::Named(theirs)) => !ours.is_disjoint(theirs),
            (Self::Named(names), Self::Any) | (Self::Any, Self::Named(names)) => !names.is_empty(),
            (Self::Any, Self::Any) => true,
        }
    }
}

#[derive(Clone, Default)]
pub(crate) struct Statement {
    /// For reports and traces. It holds no values.
    pub(crate) text: String,
    /// A hash of its first table or key, or 0.
    pub(crate) subject: usize,
    pub(crate) data: Data,
    /// The server may take long to answer, but does answer in the end, as for `BLPOP jobs 30`.
    pub(crate) has_time_limit: bool,
}

impl Statement {
    pub(super) fn new(text: String, subject: Option<&[u8]>, data: Data) -> Self {
        let subject = subject.map_or(0, |subject| mix_bytes(0, subject) as usize);
        Self { text, subject, data, has_time_limit: false }
    }
}

/// The length of a complete message, and the statement that it executes.
pub(crate) type Message = (usize, Option<Statement>);

/// The bytes do not belong to the protocol.
pub(crate) struct Malformed;
