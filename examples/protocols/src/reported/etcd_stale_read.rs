//! A new Raft leader serves a read that misses a finished write.
//!
//! etcd served a linearizable read at the leader's commit index, once a majority had confirmed the leader. A new leader
//! has all committed entries, but knows them to be committed only when an entry of its own term is. Until then its
//! index can be older than a write that its predecessor has acknowledged.
//!
//! Source: etcd-io/etcd #7331.

use super::{
    Version,
    raft::{Links, Term},
};
use delay::{
    Payload, checkpoint,
    net::{Address, Delivery, Endpoint, Network},
    task,
    time::{self, Duration},
};

const ELECTION_TIMEOUT: Duration = Duration::from_millis(300);
/// Nobody stands for a later term, so that executions end.
const TERM_MAX: Term = 2;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    /// Carries the whole log. The answer repeats `round`, and so confirms the leader for the reads up to that one.
    Append {
        term: Term,
        log: Vec<Entry>,
        committed: usize,
        round: u32,
    },
    Appended {
        term: Term,
        length: usize,
        round: u32,
    },
    RequestVote {
        term: Term,
        log_rank: (Term, usize),
    },
    Vote {
        term: Term,
    },
    Write(u32),
    Written,
    Read,
    Value(Option<u32>),
    Refused,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Entry {
    term: Term,
    /// `None` in the entry with which a leader opens its term.
    value: Option<u32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// Waits until the log is committed up to `length`.
#[derive(Hash)]
struct PendingWrite {
    client: Address,
    length: usize,
}

/// Waits until a peer has answered `round`.
#[derive(Hash)]
struct PendingRead {
    client: Address,
    round: u32,
    /// The last value that was known to be committed when the read came.
    value: Option<u32>,
}

struct Member {
    links: Links<Message>,
    term: Term,
    role: Role,
    has_voted: bool,
    log: Vec<Entry>,
    /// How much of the log this member knows to be committed.
    committed: usize,
    /// How many reads it has accepted.
    round: u32,
    writes: Vec<PendingWrite>,
    reads: Vec<PendingRead>,
    version: Version,
}

impl Member {
    /// A member of a cluster that has elected its first leader.
    fn new(links: Links<Message>, role: Role, version: Version) -> Self {
        let (log, writes, reads) = (Vec::new(), Vec::new(), Vec::new());
        Self { links, term: 1, role, has_voted: true, log, committed: 0, round: 0, writes, reads, version }
    }

    async fn run(mut self) {
        loop {
            let Self { links: _, version: _, term, role, has_voted, log, committed, round, writes, reads } = &self;
            checkpoint(&(term, role, has_voted, log, committed, round, writes, reads));
            let may_stand = self.role != Role::Leader && self.term < TERM_MAX;
            match self.links.recv_within(may_stand.then_some(ELECTION_TIMEOUT)).await {
                None => self.stand().await,
                Some((from, message)) => self.handle(from, message).await,
            }
        }
    }

    async fn handle(&mut self, from: Address, message: Message) {
        match (message, self.role) {
            (Message::RequestVote { term, log_rank }, _) => self.consider(from, term, log_rank).await,
            (Message::Vote { term }, Role::Candidate) if term == self.term => {
                self.role = Role::Leader;
                self.log.push(Entry { term, value: None });
                self.replicate().await;
            }
            (Message::Append { term, log, committed, round }, _) if term >= self.term => {
                (self.term, self.role, self.log) = (term, Role::Follower, log);
                self.committed = self.committed.max(committed);
                self.links.send(from, Message::Appended { term, length: self.log.len(), round }).await;
            }
            (Message::Appended { term, length, round }, Role::Leader) if term == self.term => {
                if self.ends_in_own_term(length) {
                    self.committed = self.committed.max(length);
                }
                self.answer_clients(round).await;
            }
            (Message::Write(value), Role::Leader) => {
                self.log.push(Entry { term: self.term, value: Some(value) });
                self.writes.push(PendingWrite { client: from, length: self.log.len() });
                self.replicate().await;
            }
            (Message::Read, Role::Leader) if self.serves_reads() => {
                self.round += 1;
                let value = self.log[..self.committed].iter().rev().find_map(|entry| entry.value);
                self.reads.push(PendingRead { client: from, round: self.round, value });
                self.replicate().await;
            }
            (Message::Write(_) | Message::Read, _) => self.links.send(from, Message::Refused).await,
            _ => {}
        }
    }

    fn serves_reads(&self) -> bool {
        match self.version {
            Version::Reported => true,
            Version::Fixed => self.ends_in_own_term(self.committed),
        }
    }

    fn ends_in_own_term(&self, length: usize) -> bool {
        self.log[..length].last().is_some_and(|entry| entry.term == self.term)
    }

    /// Of two logs, the one with the higher rank is more up to date.
    fn log_rank(&self) -> (Term, usize) {
        (self.log.last().map_or(0, |entry| entry.term), self.log.len())
    }

    async fn stand(&mut self) {
        (self.term, self.role, self.has_voted) = (self.term + 1, Role::Candidate, true);
        self.links.broadcast(Message::RequestVote { term: self.term, log_rank: self.log_rank() }).await;
    }

    async fn consider(&mut self, candidate: Address, term: Term, log_rank: (Term, usize)) {
        if term > self.term {
            (self.term, self.role, self.has_voted) = (term, Role::Follower, false);
        }
        if term == self.term && !self.has_voted && log_rank >= self.log_rank() {
            self.has_voted = true;
            self.links.send(candidate, Message::Vote { term }).await;
        }
    }

    async fn replicate(&self) {
        let Self { term, committed, round, .. } = *self;
        self.links.broadcast(Message::Append { term, log: self.log.clone(), committed, round }).await;
    }

    async fn answer_clients(&mut self, round_confirmed: u32) {
        for write in self.writes.extract_if(.., |write| write.length <= self.committed) {
            self.links.send(write.client, Message::Written).await;
        }
        for read in self.reads.extract_if(.., |read| read.round <= round_confirmed) {
            self.links.send(read.client, Message::Value(read.value)).await;
        }
    }
}

/// A client writes at the first leader and then reads at a member that may have replaced it. If both succeed, the read
/// must see the write.
pub async fn scenario(version: Version) {
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for (links, role) in Links::of_three(&net).into_iter().zip([Role::Leader, Role::Follower, Role::Follower]) {
        task::spawn_named(links.name, Member::new(links, role, version).run());
    }
    let mut client = net.endpoint("client");
    if let Some(Message::Written) = ask(&mut client, net.address("a"), Message::Write(1)).await
        && let Some(Message::Value(value)) = ask(&mut client, net.address("b"), Message::Read).await
    {
        assert_eq!(value, Some(1), "the read misses a write that had finished");
    }
}

/// Gives up after a while, since a deposed leader leaves its clients waiting.
async fn ask(client: &mut Endpoint<Message>, member: Address, request: Message) -> Option<Message> {
    client.send(member, request).await.expect("members do not fail");
    let answer = time::timeout(Duration::from_secs(1), client.recv()).await.ok()?;
    Some(answer.message)
}
