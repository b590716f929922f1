//! What the reader of each protocol finds in the bytes of a connection.

use super::new_database::NewDatabase;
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

    /// The names as [`Statement::topics`].
    pub(super) fn topics(&self) -> Vec<u32> {
        if let Self::Named(names) = self { names.iter().map(|name| *name as u32).collect() } else { Vec::new() }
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

/// What statements have shown about the names that they use, by the hashes of those names.
#[derive(Clone, Default)]
pub(crate) struct Relations {
    /// The names that were created as tables, or written to.
    pub(super) tables: BTreeSet<u64>,
    pub(super) views: BTreeSet<u64>,
}

impl Relations {
    pub(crate) fn add(&mut self, other: &Self) {
        self.tables.extend(&other.tables);
        self.views.extend(&other.views);
    }

    /// Whether `data` has a name that may be a view, and so may stand for any table.
    pub(crate) fn may_have_view(&self, data: &Data) -> bool {
        matches!(data, Data::Named(names) if !names.is_subset(&self.tables) || !names.is_disjoint(&self.views))
    }
}

#[derive(Clone, Default)]
pub(crate) struct Statement {
    /// For reports and traces. It holds no values.
    pub(crate) text: String,
    /// Hashes of its tables or of its first key. Unlike `data`, this may leave something out.
    pub(crate) topics: Vec<u32>,
    /// A hash of the statement with its values.
    pub(crate) digest: u64,
    pub(crate) relations: Relations,
    /// For reports: it is known to change nothing.
    pub(crate) only_reads: bool,
    pub(crate) data: Data,
    pub(crate) new_database: Option<NewDatabase>,
    /// The server may take long to answer, but does answer in the end, as for `BLPOP jobs 30`.
    pub(crate) has_time_limit: bool,
}

impl Statement {
    pub(super) fn new(text: String, data: Data) -> Self {
        Self { text, data, ..Self::default() }
    }
}

/// The length of a complete message, and the statement that it executes.
pub(crate) type Message = (usize, Option<Statement>);

/// The bytes do not belong to the protocol.
pub(crate) struct Malformed;
