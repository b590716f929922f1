//! A Raft leader hands over, and its own heartbeat calls the successor back.
//!
//! In Canonical's Raft the successor began with a round of pre-votes, like any candidate. That round leaves the term as
//! it is, so a heartbeat of the old leader was still valid and turned the successor into a follower again.
//!
//! Source: canonical/raft #203.

use super::{
    Version,
    raft::{Links, Term},
};
use delay::{
    Payload, announce,
    monitor::{Monitor, register},
    net::{Address, Delivery, Network},
    task,
};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    /// From the operator to the leader.
    StepDown,
    /// From the leader to its successor.
    TimeoutNow,
    Heartbeat(Term),
    /// Asks whether the sender would be elected in this term, which nobody enters yet.
    RequestPreVote(Term),
    PreVote(Term),
    RequestVote(Term),
    Vote(Term),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(PartialEq, Eq, Debug)]
enum Transfer {
    Begun,
    Done,
}

struct Member {
    links: Links<Message>,
    /// Invariant: the member has no vote left to give in this term.
    term: Term,
    role: Role,
    version: Version,
}

impl Member {
    async fn run(mut self) {
        loop {
            let (from, message) = self.links.recv().await;
            self.handle(from, message).await;
        }
    }

    async fn handle(&mut self, from: Address, message: Message) {
        match (message, self.role) {
            (Message::StepDown, Role::Leader) => self.hand_over().await,
            (Message::TimeoutNow, _) => match self.version {
                Version::Reported => self.sound_out().await,
                Version::Fixed => self.stand().await,
            },
            (Message::Heartbeat(term), _) if term >= self.term => (self.term, self.role) = (term, Role::Follower),
            (Message::RequestPreVote(term), _) if term > self.term => {
                self.links.send(from, Message::PreVote(term)).await;
            }
            (Message::PreVote(term), Role::PreCandidate) if term == self.term + 1 => self.stand().await,
            (Message::RequestVote(term), _) if term > self.term => {
                (self.term, self.role) = (term, Role::Follower);
                self.links.send(from, Message::Vote(term)).await;
            }
            (Message::Vote(term), Role::Candidate) if term == self.term => {
                self.role = Role::Leader;
                announce(Transfer::Done);
            }
            _ => {}
        }
    }

    async fn hand_over(&self) {
        announce(Transfer::Begun);
        let [successor, _] = self.links.peers;
        self.links.send(successor, Message::TimeoutNow).await;
        // This server leads until it hears of a later term, so its heartbeats go on. One round stands for them all.
        self.links.broadcast(Message::Heartbeat(self.term)).await;
    }

    async fn sound_out(&mut self) {
        self.role = Role::PreCandidate;
        self.links.broadcast(Message::RequestPreVote(self.term + 1)).await;
    }

    async fn stand(&mut self) {
        (self.term, self.role) = (self.term + 1, Role::Candidate);
        self.links.broadcast(Message::RequestVote(self.term)).await;
    }
}

/// Liveness: a transfer that has begun gets done.
#[derive(Hash, Default)]
struct TransferEnds {
    is_under_way: bool,
}

impl Monitor for TransferEnds {
    type Event = Transfer;

    fn on(&mut self, transfer: &Transfer) -> Result<(), String> {
        self.is_under_way = *transfer == Transfer::Begun;
        Ok(())
    }

    fn is_hot(&self) -> bool {
        self.is_under_way
    }
}

/// An operator asks the leader of three members to step down, and its successor must come to lead.
pub async fn scenario(version: Version) {
    register(TransferEnds::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for (links, role) in Links::of_three(&net).into_iter().zip([Role::Leader, Role::Follower, Role::Follower]) {
        task::spawn_named(links.name, Member { links, term: 1, role, version }.run());
    }
    let operator = net.endpoint("operator");
    operator.send(net.address("a"), Message::StepDown).await.expect("members do not fail");
}
