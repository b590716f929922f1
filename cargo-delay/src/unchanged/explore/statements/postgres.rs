//! The messages that a client sends to PostgreSQL. `postgres-protocol` parses only those of the server.

use super::{
    message::{Malformed, Message, Statement},
    sql,
};
use std::collections::HashMap;

/// The server takes no longer message before it has seen the startup message.
const STARTUP_BYTES_MAX: usize = 10_000;

/// The upper halves of the codes in the first messages: a version of the protocol, or a request such as that for TLS.
const VERSION: [u8; 2] = 3_u16.to_be_bytes();
const SPECIAL_REQUEST: [u8; 2] = 1234_u16.to_be_bytes();

#[derive(Default)]
pub(super) struct Session {
    has_started: bool,
    /// The SQL of the prepared statements and of the portals, by their names.
    prepared: HashMap<Vec<u8>, Statement>,
    portals: HashMap<Vec<u8>, Statement>,
}

impl Session {
    /// The first message in `bytes`, or `None` if it is incomplete.
    pub(super) fn read(&mut self, bytes: &[u8]) -> Result<Option<Message>, Malformed> {
        // The first messages have no tag.
        let (tag, rest) = bytes.split_at(usize::from(self.has_started).min(bytes.len()));
        let Some(length) = rest.first_chunk().map(|length| u32::from_be_bytes(*length) as usize) else {
            return Ok(None);
        };
        if length < 4 || !self.has_started && length > STARTUP_BYTES_MAX {
            return Err(Malformed);
        }
        let Some(body) = rest.get(4..length) else { return Ok(None) };
        let mut strings = body.split(|byte| *byte == 0);
        let [first, second] = [(); 2].map(|()| strings.next().unwrap_or_default());
        let mut statement = None;
        match tag {
            [] if body.starts_with(&VERSION) => self.has_started = true,
            [] if !body.starts_with(&SPECIAL_REQUEST) => return Err(Malformed),
            b"Q" => statement = Some(sql::read(first)),
            b"P" => drop(self.prepared.insert(first.to_vec(), sql::read(second))),
            b"B" => drop(self.portals.insert(first.to_vec(), self.prepared.get(second).cloned().unwrap_or_default())),
            b"E" => statement = self.portals.get(first).cloned(),
            _ => {}
        }
        Ok(Some((tag.len() + length, statement.filter(|it| !it.text.is_empty()))))
    }
}
