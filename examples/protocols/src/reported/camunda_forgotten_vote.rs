//! A Raft member votes twice in one term.
//!
//! In Camunda's Raft a member cleared its vote on learning who leads, although the term was still the same. The request
//! of a rival that arrived after this was granted too, and the term had two leaders.
//!
//! Source: camunda/camunda #5356, fixed by #5368; etcd-io/etcd #2461 is the same mistake.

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
    Heartbeat(Term),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    /// Waits to hear of a leader.
    Voter,
    Candidate,
    Follower,
    Leader,
}

struct Member {
    links: Links<Message>,
    term: Term,
    role: Role,
    has_voted: bool,
    version: Version,
}

impl Member {
    async fn run(mut self) {
        loop {
            checkpoint(&(self.term, self.role, self.has_voted));
            let may_stand = matches!(self.role, Role::Voter | Role::Candidate) && self.term < TERM_MAX;
            match self.links.recv_within(may_stand.then_some(ELECTION_TIMEOUT)).await {
                None => self.stand().await,
                Some((from, message)) => self.handle(from, message).await,
            }
        }
    }

    async fn stand(&mut self) {
        (self.term, self.role, self.has_voted) = (self.term + 1, Role::Candidate, true);
        self.links.broadcast(Message::RequestVote(self.term)).await;
    }

    async fn handle(&mut self, from: Address, message: Message) {
        let (Message::RequestVote(term) | Message::Vote(term) | Message::Heartbeat(term)) = message;
        if term > self.term {
            (self.term, self.role, self.has_voted) = (term, Role::Voter, false);
        }
        match message {
            _ if term < self.term => {}
            Message::RequestVote(_) if !self.has_voted => {
                self.has_voted = true;
                self.links.send(from, Message::Vote(term)).await;
            }
            Message::Vote(_) if self.role == Role::Candidate => {
                self.role = Role::Leader;
                announce(Elected { leader: self.links.name, term });
                self.links.broadcast(Message::Heartbeat(term)).await;
            }
            Message::Heartbeat(_) => self.follow(),
            _ => {}
        }
    }

    fn follow(&mut self) {
        self.role = Role::Follower;
        if self.version == Version::Reported {
            // The election looks over, but a rival's request may still be on its way.
            self.has_voted = false;
        }
    }
}

/// Three members hold elections for up to two terms, and neither term may have two leaders.
#[expect(clippy::unused_async, reason = "all scenarios have one signature")]
pub async fn scenario(version: Version) {
    register(OneLeaderPerTerm::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for links in Links::of_three(&net) {
        task::spawn_named(links.name, Member { links, term: 0, role: Role::Voter, has_voted: false, version }.run());
    }
}
