//! What the Raft reports have in common: three members that reach each other, and the rule that a term has one leader.
//!
//! Among three, a member and any one peer are a majority. So the first vote elects, the first acknowledgement commits,
//! and nobody has to count.

use delay::{
    monitor::Monitor,
    net::{Address, Endpoint, Network},
    time::{self, Duration},
};
use std::collections::BTreeMap;

pub(super) type Term = u32;

/// One member's connections.
pub(super) struct Links<M> {
    pub(super) name: &'static str,
    pub(super) peers: [Address; 2],
    endpoint: Endpoint<M>,
}

/// What a member announces when it has won an election.
#[derive(Debug)]
pub(super) struct Elected {
    pub(super) leader: &'static str,
    pub(super) term: Term,
}

/// Safety: no two members win the same term.
#[derive(Hash, Default)]
pub(super) struct OneLeaderPerTerm {
    winners: BTreeMap<Term, &'static str>,
}

impl<M: Clone + Send + 'static> Links<M> {
    /// Those of the members `a`, `b` and `c`.
    pub(super) fn of_three(net: &Network<M>) -> [Self; 3] {
        [("a", ["b", "c"]), ("b", ["c", "a"]), ("c", ["a", "b"])].map(|(name, peers)| Self {
            name,
            peers: peers.map(|peer| net.address(peer)),
            endpoint: net.endpoint(name),
        })
    }

    pub(super) async fn send(&self, to: Address, message: M) {
        // A client may have left, and Raft does not rely on any one message.
        let _ = self.endpoint.send(to, message).await;
    }

    pub(super) async fn broadcast(&self, message: M) {
        for peer in self.peers {
            self.send(peer, message.clone()).await;
        }
    }

    pub(super) async fn recv(&mut self) -> (Address, M) {
        let received = self.endpoint.recv().await;
        (received.from, received.message)
    }

    /// The next message, or `None` if the member has an election timeout and that passes first.
    pub(super) async fn recv_within(&mut self, timeout: Option<Duration>) -> Option<(Address, M)> {
        match timeout {
            Some(timeout) => time::timeout(timeout, self.recv()).await.ok(),
            None => Some(self.recv().await),
        }
    }
}

impl Monitor for OneLeaderPerTerm {
    type Event = Elected;

    fn on(&mut self, &Elected { leader, term }: &Elected) -> Result<(), String> {
        let first = *self.winners.entry(term).or_insert(leader);
        if first == leader { Ok(()) } else { Err(format!("{leader} wins term {term}, which {first} has won")) }
    }
}
