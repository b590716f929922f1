//! A Raft candidate is elected by a vote from an earlier election.
//!
//! In akka-raft a candidate did not look at the term of a vote. If it timed out and stood again, an answer to its first
//! request counted for the second, while the voter was free to elect somebody else in the new term.
//!
//! There are no heartbeats here: every member, a leader too, stands again when its timeout passes.
//!
//! Source: ktoso/akka-raft #46, with #45.

use super::{
    Version,
    raft::{Elected, Links, OneLeaderPerTerm, Term},
};
use delay::{
    Payload, announce, checkpoint,
    monitor::register,
    net::{Address, Delivery, Network},
    task,
    time::Duration,
};

const ELECTION_TIMEOUT: Duration = Duration::from_millis(150);
/// Nobody stands for a later term, so that executions end.
const TERM_MAX: Term = 2;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    RequestVote(Term),
    Vote(Term),
}

struct Member {
    links: Links<Message>,
    /// Invariant: the member has used its vote of this term, since it enters one only by standing or by voting.
    term: Term,
    is_candidate: bool,
    version: Version,
}

impl Member {
    async fn run(mut self) {
        loop {
            checkpoint(&(self.term, self.is_candidate));
            let timeout = (self.term < TERM_MAX).then_some(ELECTION_TIMEOUT);
            match self.links.recv_within(timeout).await {
                None => self.stand().await,
                Some((candidate, Message::RequestVote(term))) => self.consider(candidate, term).await,
                Some((_, Message::Vote(term))) => self.count_vote(term),
            }
        }
    }

    async fn stand(&mut self) {
        self.term += 1;
        self.is_candidate = true;
        self.links.broadcast(Message::RequestVote(self.term)).await;
    }

    async fn consider(&mut self, candidate: Address, term: Term) {
        if term > self.term {
            self.term = term;
            self.is_candidate = false;
            self.links.send(candidate, Message::Vote(term)).await;
        }
    }

    fn count_vote(&mut self, term: Term) {
        let counts = match self.version {
            Version::Reported => true,
            Version::Fixed => term == self.term,
        };
        if self.is_candidate && counts {
            self.is_candidate = false;
            announce(Elected { leader: self.links.name, term: self.term });
        }
    }
}

/// Three members hold elections for two terms, and neither term may have two leaders.
#[expect(clippy::unused_async, reason = "all scenarios have one signature")]
pub async fn scenario(version: Version) {
    register(OneLeaderPerTerm::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for links in Links::of_three(&net) {
        task::spawn_named(links.name, Member { links, term: 0, is_candidate: false, version }.run());
    }
}
