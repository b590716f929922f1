//! What the reader of each protocol finds in the bytes of a connection.

use delay_sim::wire::mix_bytes;

#[derive(Clone, Default)]
pub(super) struct Statement {
    pub(super) text: String,
    /// A hash of the table or the key that it is about, or 0.
    pub(super) subject: usize,
}

impl Statement {
    pub(super) fn new(text: String, subject: Option<&[u8]>) -> Self {
        Self { text, subject: subject.map_or(0, |subject| mix_bytes(0, subject) as usize) }
    }
}

/// The length of a complete message, and the statement that it executes.
pub(super) type Message = (usize, Option<Statement>);

/// The bytes do not belong to the protocol.
pub(super) struct Malformed;
