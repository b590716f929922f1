//! What servers and clients send, and what a log holds.

use delay::net::Address;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Numbers the elections, from 1.
pub type Term = u32;

/// A place in a log, from 1; 0 is the place before the first entry.
pub type Index = usize;

/// What a client wants in the log. Its meaning is the client's business.
pub type Command = u32;

/// The servers whose votes and copies count.
pub type Members = BTreeSet<Address>;

/// What a client may ask for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Record this command.
    Record(Command),
    /// Make this server a member.
    Add(Address),
    /// End this server's membership.
    Remove(Address),
}

/// A request in a log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The term in which a leader took it.
    pub term: Term,
    /// Who waits for it.
    pub client: Address,
    /// What was asked for.
    pub request: Request,
}

/// Names an entry: its term, then its index. Of two logs, that whose last entry is greater is more up to date.
pub type Mark = (Term, Index);

/// What is sent.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// Client to server.
    Submit(Request),
    /// To the client: the request is committed, at this index.
    Committed(Index),
    /// To the client: this server has not taken the request, and never will.
    Refused,
    /// To a server: its timer has run out.
    Timeout,
    /// Between servers, with the sender's term.
    Peer(Term, Rpc),
}

/// The two calls of Figure 2, and their results.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Rpc {
    /// A candidate asks for a vote.
    RequestVote {
        /// The end of its log.
        last: Mark,
    },
    /// The vote is the candidate's.
    Granted,
    /// The vote is not to be had, or the call was of an earlier term.
    Denied,
    /// A leader sends entries; without any this is a heartbeat.
    AppendEntries {
        /// The entry that they follow.
        previous: Mark,
        /// The rest of its log.
        entries: Vec<Entry>,
        /// How far its log is committed.
        committed: Index,
    },
    /// The follower's log is the leader's up to this index.
    Matches(Index),
    /// The follower does not have the leader's entry at this index.
    Lacks(Index),
}
