//! The messages between a client and PostgreSQL.

use super::{
    message::{Data, Malformed, Message, Statement},
    sql::{self, Effect, Sql},
};
use crate::{
    http::readable,
    wire::{Database, mix_bytes},
};
use std::{collections::BTreeMap, mem};

/// The server takes no longer message before it has seen the startup message.
const STARTUP_BYTES_MAX: usize = 10_000;

/// The upper halves of the codes in the first messages: a version of the protocol, or a request such as that for TLS.
const VERSION: [u8; 2] = 3_u16.to_be_bytes();
const SPECIAL_REQUEST: [u8; 2] = 1234_u16.to_be_bytes();

/// The lower half of the code of the request that cancels a query.
const CANCEL: [u8; 2] = 5678_u16.to_be_bytes();

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Session {
    has_started: bool,
    /// A hash of the name of the session's database.
    pub(crate) database: u64,
    /// The SQL of the prepared statements and of the portals, by their names.
    prepared: BTreeMap<Vec<u8>, Sql>,
    portals: BTreeMap<Vec<u8>, Sql>,
    /// What the present transaction has used.
    transaction: Data,
    /// The session has asked for notifications, which another session's statement can cause.
    pub(crate) listens: bool,
    has_timeout: bool,
    /// The start of a message from the server whose end has not come yet.
    unread: Vec<u8>,
    /// How many `ReadyForQuery` messages the server still has to send.
    pub(crate) unanswered: u32,
    /// The client has sent messages after the last one that asks for a `ReadyForQuery`.
    has_unsynced_messages: bool,
    /// The body of `BackendKeyData`: the id of the server's process, and a secret.
    key: Vec<u8>,
    /// The database of the latest `CREATE DATABASE` or `DROP DATABASE`, until the server has confirmed that command.
    pending_database: Option<Database>,
    pub(super) changed_databases: Vec<Database>,
    /// The rows of the present answer, if they are wanted.
    pub(super) rows: Option<Vec<String>>,
    /// That answer has ended a query, which may have found no rows.
    pub(super) has_selected: bool,
    /// How many `Sync` messages have followed the latest statement, unless that was a simple query.
    syncs_since_execute: Option<u32>,
}

fn length_at_start(bytes: &[u8]) -> Option<usize> {
    bytes.first_chunk().map(|length| u32::from_be_bytes(*length) as usize)
}

/// The columns in the `body` of a `DataRow`. Their types are unknown, so a few bytes that are no text count as a number.
fn row(body: &[u8]) -> String {
    let (mut rest, mut columns) = (body.get(2..).unwrap_or_default(), Vec::new());
    while let Some(length) = rest.split_off(..4).and_then(length_at_start) {
        columns.push(match rest.split_off(..length) {
            None => "NULL".to_owned(),
            Some(bytes) if bytes.len() <= 8 && bytes.first().is_some_and(|byte| *byte < b' ') => {
                bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)).to_string()
            }
            // `jsonb` begins with the number of its version.
            Some([1, json @ ..] | json) if json.starts_with(b"{\"") => readable(json),
            Some(bytes) => format!("{:?}", readable(bytes)),
        });
    }
    format!("({})", columns.join(", "))
}

impl Session {
    /// The client's first message in `bytes`, or `None` if it is incomplete.
    pub(super) fn read_request(&mut self, bytes: &[u8]) -> Result<Option<Message>, Malformed> {
        // The first messages have no tag.
        let (tag, rest) = bytes.split_at(usize::from(self.has_started).min(bytes.len()));
        let Some(length) = length_at_start(rest) else { return Ok(None) };
        if length < 4 || !self.has_started && length > STARTUP_BYTES_MAX {
            return Err(Malformed);
        }
        let Some(body) = rest.get(4..length) else { return Ok(None) };
        let mut strings = body.split(|byte| *byte == 0);
        let [first, second] = [(); 2].map(|()| strings.next().unwrap_or_default());
        let mut executed = None;
        match tag {
            [] if body.starts_with(&VERSION) => self.start(body.get(4..).unwrap_or_default()),
            [] if !body.starts_with(&SPECIAL_REQUEST) => return Err(Malformed),
            b"Q" => executed = Some(sql::read(first)),
            b"P" => drop(self.prepared.insert(first.to_vec(), sql::read(second))),
            b"B" => {
                let mut sql = self.prepared.get(second).cloned().unwrap_or_default();
                sql.statement.digest =
                    mix_bytes(sql.statement.digest, body.get(first.len() + second.len() + 2..).unwrap_or_default());
                self.portals.insert(first.to_vec(), sql);
            }
            b"E" => executed = self.portals.get(first).cloned(),
            _ => {}
        }
        let syncs = matches!(tag, b"Q" | b"S");
        self.unanswered += u32::from(syncs);
        self.has_unsynced_messages = !syncs && !matches!(tag, [] | b"p");
        match (tag, &mut self.syncs_since_execute) {
            (b"Q" | b"E", syncs) => *syncs = (tag == b"E").then_some(0),
            (b"S", Some(syncs)) => *syncs += 1,
            // These end a `COPY FROM STDIN`, during which the server has ignored each `Sync`.
            (b"c" | b"f", Some(syncs)) => self.unanswered = self.unanswered.saturating_sub(mem::take(syncs)),
            (b"c" | b"f", None) => self.has_unsynced_messages = false,
            _ => {}
        }
        let statement = executed.filter(|sql| !sql.statement.text.is_empty()).map(|sql| self.execute(sql));
        Ok(Some((tag.len() + length, statement)))
    }

    /// `parameters` are names and values by turns.
    fn start(&mut self, parameters: &[u8]) {
        let words: Vec<&[u8]> = parameters.split(|byte| *byte == 0).collect();
        let value = |name: &[u8]| words.as_chunks::<2>().0.iter().find(|pair| pair[0] == name).map(|pair| pair[1]);
        self.database = mix_bytes(0, value(b"database").or_else(|| value(b"user")).unwrap_or_default());
        self.has_timeout = String::from_utf8_lossy(parameters).contains("_timeout");
        (self.has_started, self.unanswered) = (true, 1);
    }

    fn execute(&mut self, Sql { mut statement, effects }: Sql) -> Statement {
        self.transaction.add(&statement.data);
        for effect in effects {
            match effect {
                Effect::EndsTransaction => {
                    statement.data.add(&self.transaction);
                    statement.topics.extend(self.transaction.topics());
                }
                Effect::Listens => self.listens = true,
                Effect::SetsTimeout => self.has_timeout = true,
                Effect::CreatesDatabase(name) => self.pending_database = Some(Database { name, exists: true }),
                Effect::DropsDatabase(name) => self.pending_database = Some(Database { name, exists: false }),
            }
        }
        statement.has_time_limit |= self.has_timeout || self.pending_database.is_some();
        statement
    }

    pub(super) fn read_answer(&mut self, bytes: &[u8]) {
        // The answer to a request for TLS is a single byte.
        if !self.has_started {
            return;
        }
        let mut unread = mem::take(&mut self.unread);
        unread.extend(bytes);
        let mut rest = &unread[..];
        while let Some((tag, message)) = rest.split_first()
            && let Some(body) = length_at_start(message).and_then(|length| message.get(4..length))
        {
            match (tag, body) {
                (b'D', _) if let Some(rows) = &mut self.rows => rows.push(row(body)),
                (b'd', _) if let Some(rows) = &mut self.rows => rows.push(format!("({})", readable(body))),
                (b'C', _) if body.starts_with(b"SELECT ") => self.has_selected = true,
                (b'H', _) => self.has_selected = true,
                (b'K', _) => self.key = body.to_vec(),
                (b'C', b"CREATE DATABASE\0" | b"DROP DATABASE\0") => {
                    self.changed_databases.extend(self.pending_database.take());
                }
                (b'E', _) => self.pending_database = None,
                (b'Z', _) => self.unanswered = self.unanswered.saturating_sub(1),
                _ => {}
            }
            if (tag, body) == (&b'Z', b"I") && self.is_ready() {
                self.transaction = Data::default();
            }
            rest = &message[4 + body.len()..];
        }
        unread.drain(..unread.len() - rest.len());
        self.unread = unread;
    }

    /// Whether the server has said that it has done all that the client has asked for.
    pub(crate) fn is_ready(&self) -> bool {
        self.has_started && self.unanswered == 0 && !self.has_unsynced_messages
    }

    /// The id of the server's process for this session, as the server sees it.
    pub(crate) fn process(&self) -> Option<u32> {
        self.key.first_chunk().map(|id| u32::from_be_bytes(*id))
    }

    /// The message that cancels this session's query. It is sent on a new connection.
    pub(crate) fn cancel_request(&self) -> Option<Vec<u8>> {
        let length = (8 + self.key.len() as u32).to_be_bytes();
        (!self.key.is_empty()).then(|| [&length[..], &SPECIAL_REQUEST, &CANCEL, &self.key].concat())
    }
}
