//! A Raft cluster stays without a leader after a split vote.
//!
//! In akka-raft a candidate had no election timer. When all members stood in the same term, each had voted for itself,
//! and nothing was left that could begin another term.
//!
//! Votes can split any number of times, and Raft relies on random timeouts to let one member stand alone at last. Here
//! that happens in the second term, so that executions end.
//!
//! Source: ktoso/akka-raft #31.

use super::{
    Version,
    raft::{Elected, Links, Term},
};
use delay::{
    Payload, announce, checkpoint,
    monitor::{Monitor, register},
    net::{Address, Delivery, Network},
    task,
    time::Duration,
};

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
    election_timeout: Duration,
    /// The last term that it may stand for.
    term_max: Term,
    /// Invariant: the member has no vote left to give in this term.
    term: Term,
    role: Role,
    version: Version,
}

impl Member {
    async fn run(mut self) {
        loop {
            checkpoint(&(self.term, self.role));
            let may_stand = self.has_timer() && self.term < self.term_max;
            match self.links.recv_within(may_stand.then_some(self.election_timeout)).await {
                None => self.stand().await,
                Some((from, message)) => self.handle(from, message).await,
            }
        }
    }

    fn has_timer(&self) -> bool {
        match self.role {
            Role::Voter => true,
            Role::Candidate => self.version == Version::Fixed,
            Role::Follower | Role::Leader => false,
        }
    }

    async fn stand(&mut self) {
        (self.term, self.role) = (self.term + 1, Role::Candidate);
        self.links.broadcast(Message::RequestVote(self.term)).await;
    }

    async fn handle(&mut self, from: Address, message: Message) {
        match message {
            Message::RequestVote(term) if term > self.term => {
                (self.term, self.role) = (term, Role::Voter);
                self.links.send(from, Message::Vote(term)).await;
            }
            Message::Vote(term) if term == self.term && self.role == Role::Candidate => {
                self.role = Role::Leader;
                announce(Elected { leader: self.links.name, term });
                self.links.broadcast(Message::Heartbeat(term)).await;
            }
            Message::Heartbeat(term) if term >= self.term => (self.term, self.role) = (term, Role::Follower),
            _ => {}
        }
    }
}

/// Liveness: some election succeeds.
#[derive(Hash, Default)]
struct SomebodyLeads {
    has_leader: bool,
}

impl Monitor for SomebodyLeads {
    type Event = Elected;

    fn on(&mut self, _: &Elected) -> Result<(), String> {
        self.has_leader = true;
        Ok(())
    }

    fn is_hot(&self) -> bool {
        !self.has_leader
    }
}

/// Three members with staggered timeouts must elect a leader. All may stand for the first term, one for the second.
#[expect(clippy::unused_async, reason = "all scenarios have one signature")]
pub async fn scenario(version: Version) {
    register(SomebodyLeads::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for (links, (millis, term_max)) in Links::of_three(&net).into_iter().zip([(150, 2), (200, 1), (250, 1)]) {
        let election_timeout = Duration::from_millis(millis);
        let member = Member { links, election_timeout, term_max, term: 0, role: Role::Voter, version };
        task::spawn_named(member.links.name, member.run());
    }
}
