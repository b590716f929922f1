//! The rules for a server: what it makes of one message. They touch neither network nor disk.
//!
//! Source: Figure 2 of the paper, and section 4.1 of the dissertation for the membership.
//!
//! Differs from section 8: a new leader appends no blank entry, so what earlier leaders left is committed with the next
//! request. Differs from section 4.2 of the dissertation: a new member counts before it has caught up, and a server that
//! has not heard of its removal may go on calling elections. All three cost only availability.

use super::{
    Bug, Entry, Index, Members, Message, Progress, Request, Term,
    message::{Mark, Rpc},
};
use delay::net::Address;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What a server must not forget in a crash.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Memory {
    /// Invariant: never falls.
    term: Term,
    /// Invariant: changes at most once in a term.
    vote: Option<Address>,
    /// Invariant: the terms in it never fall, and none is above `term`.
    log: Vec<Entry>,
}

/// What is to be done about a message, once the server's [`Memory`] is on its disk.
#[derive(Debug, Default)]
pub struct Effects {
    /// To be announced.
    pub progress: Vec<Progress>,
    /// To be sent.
    pub messages: Vec<(Address, Message)>,
    /// Whether the timer starts anew.
    pub resets_timer: bool,
}

/// All that what a server does next depends on.
#[derive(Hash, Debug)]
pub struct Raft {
    me: Address,
    /// The members before the first entry.
    founders: Members,
    memory: Memory,
    role: Role,
    /// Invariant: the log is committed, and applied, up to here.
    committed: Index,
    bug: Bug,
}

#[derive(Hash, Debug)]
enum Role {
    Follower,
    /// With those who have voted for it.
    Candidate(Vec<Address>),
    /// With all others who are members, or were in its term.
    Leader(BTreeMap<Address, Replica>),
}

/// What a leader knows of another server's log.
#[derive(Clone, Copy, Hash, Debug)]
struct Replica {
    /// The first entry to send. Invariant: above `matched`.
    next: Index,
    /// Invariant: the two logs are the same up to here.
    matched: Index,
}

impl Raft {
    /// A follower with what it has stored. A server that is to be added later is none of the founders.
    pub fn new(me: Address, founders: Members, memory: Memory, bug: Bug) -> Self {
        Self { me, founders, memory, role: Role::Follower, committed: 0, bug }
    }

    /// What must be on the disk before anybody hears from this server.
    pub fn memory(&self) -> Memory {
        let vote = self.memory.vote.filter(|_| self.bug != Bug::VoteNotStored);
        Memory { vote, ..self.memory.clone() }
    }

    /// Whether it takes itself for the leader.
    pub fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Takes one message.
    pub fn handle(&mut self, from: Address, message: Message) -> Effects {
        let mut effects = Effects::default();
        match message {
            Message::Timeout => self.time_out(&mut effects),
            Message::Submit(request) if self.takes(request) => self.append(from, request, &mut effects),
            Message::Submit(_) => effects.messages.push((from, Message::Refused)),
            Message::Peer(term, rpc) => self.hear(from, term, rpc, &mut effects),
            // Not for a server.
            Message::Committed(_) | Message::Refused => {}
        }
        effects
    }

    fn hear(&mut self, from: Address, term: Term, rpc: Rpc, effects: &mut Effects) {
        if term > self.memory.term {
            // A leader's timer was set for a heartbeat, which is too soon for an election.
            effects.resets_timer |= self.leads();
            (self.memory.term, self.memory.vote, self.role) = (term, None, Role::Follower);
        }
        let is_current = term == self.memory.term;
        match rpc {
            Rpc::RequestVote { last } if is_current && self.may_vote_for(from, last) => {
                self.memory.vote = Some(from);
                effects.resets_timer = true;
                self.send(from, Rpc::Granted, effects);
            }
            Rpc::Granted if is_current || self.bug == Bug::CountsStaleVotes => self.count_vote(from, effects),
            Rpc::AppendEntries { previous, entries, committed } if is_current => {
                self.submit_to_leader(effects);
                let answer = self.copy(previous, &entries, committed, effects);
                self.send(from, answer, effects);
            }
            // A sender that is behind learns the term from the answer.
            Rpc::RequestVote { .. } | Rpc::AppendEntries { .. } => self.send(from, Rpc::Denied, effects),
            Rpc::Matches(index) if is_current => self.advance(from, index, effects),
            Rpc::Lacks(index) if is_current => self.back_up(from, index, effects),
            Rpc::Granted | Rpc::Denied | Rpc::Matches(_) | Rpc::Lacks(_) => {}
        }
    }

    fn time_out(&mut self, effects: &mut Effects) {
        effects.resets_timer = true;
        if self.leads() {
            self.replicate_to_all(effects);
        } else if self.members().contains(&self.me) || self.is_changing() {
            // Until its removal is committed, a server may have the only log that can win.
            self.stand(effects);
        }
    }

    /// Section 5.2: begins an election.
    fn stand(&mut self, effects: &mut Effects) {
        self.memory.term += 1;
        (self.memory.vote, self.role) = (Some(self.me), Role::Candidate(Vec::new()));
        for other in self.others() {
            self.send(other, Rpc::RequestVote { last: self.last() }, effects);
        }
        self.count_vote(self.me, effects);
    }

    /// Section 5.4.1: one vote in a term, and none for a log that is behind.
    fn may_vote_for(&self, candidate: Address, last: Mark) -> bool {
        let is_up_to_date = last >= self.last() || self.bug == Bug::VotesForAnyLog;
        is_up_to_date && self.memory.vote.is_none_or(|vote| vote == candidate)
    }

    fn count_vote(&mut self, voter: Address, effects: &mut Effects) {
        let members = self.members();
        let Role::Candidate(voters) = &mut self.role else { return };
        if members.contains(&voter) && (!voters.contains(&voter) || self.bug == Bug::CountsVotesTwice) {
            voters.push(voter);
            // The order of arrival would tell equal states apart.
            voters.sort();
        }
        if 2 * voters.len() > members.len() {
            self.role = Role::Leader(BTreeMap::new());
            effects.resets_timer = true;
            effects.progress.push(self.shown());
            self.meet_members();
            self.replicate_to_all(effects);
        }
    }

    fn submit_to_leader(&mut self, effects: &mut Effects) {
        self.role = Role::Follower;
        effects.resets_timer = true;
        if self.bug == Bug::ForgetsVote {
            self.memory.vote = None;
        }
    }

    /// Section 5.3: a follower takes the leader's entries, if it has the one before them.
    fn copy(&mut self, previous: Mark, entries: &[Entry], committed: Index, effects: &mut Effects) -> Rpc {
        let (term, before) = previous;
        if self.term_at(before) != Some(term) {
            return Rpc::Lacks(before);
        }
        // Only a conflict cuts the log: a late message must not take back what a later one has brought.
        let known = self.memory.log[before..].iter().zip(entries).take_while(|(a, b)| a.term == b.term).count();
        if known < entries.len() {
            self.memory.log.truncate(before + known);
            self.memory.log.extend(&entries[known..]);
            effects.progress.push(self.shown());
        }
        let matched = before + entries.len();
        self.apply(committed.min(matched), effects);
        Rpc::Matches(matched)
    }

    /// Whether it may append this request now.
    fn takes(&self, request: Request) -> bool {
        // Until it has committed an entry of its own, a leader cannot rule out another change that it has not seen.
        let may_change = !self.is_changing() && self.term_at(self.committed) == Some(self.memory.term);
        self.leads()
            && match request {
                Request::Record(_) => true,
                Request::Add(_) => may_change,
                Request::Remove(_) => may_change && self.members().len() > 1,
            }
    }

    fn append(&mut self, client: Address, request: Request, effects: &mut Effects) {
        self.memory.log.push(Entry { term: self.memory.term, client, request });
        effects.progress.push(self.shown());
        self.meet_members();
        self.replicate_to_all(effects);
        // The leader may be a majority by itself.
        self.commit(effects);
    }

    /// A leader assumes that a member it knows nothing of has its whole log.
    fn meet_members(&mut self) {
        let (others, next) = (self.others(), self.memory.log.len() + 1);
        let Role::Leader(replicas) = &mut self.role else { return };
        for other in others {
            replicas.entry(other).or_insert(Replica { next, matched: 0 });
        }
    }

    fn replicate_to_all(&mut self, effects: &mut Effects) {
        for other in self.others() {
            self.replicate(other, effects);
        }
    }

    fn replicate(&mut self, to: Address, effects: &mut Effects) {
        let Some(&mut Replica { next, matched: _ }) = self.replica(to) else { return };
        let previous = (self.term_at(next - 1).expect("a leader's log only grows"), next - 1);
        let entries = self.memory.log[next - 1..].to_vec();
        self.send(to, Rpc::AppendEntries { previous, entries, committed: self.committed }, effects);
    }

    fn advance(&mut self, follower: Address, matched: Index, effects: &mut Effects) {
        let Some(replica) = self.replica(follower) else { return };
        *replica = Replica { next: replica.next.max(matched + 1), matched: replica.matched.max(matched) };
        self.commit(effects);
    }

    fn back_up(&mut self, follower: Address, lacking: Index, effects: &mut Effects) {
        // Any other index is a late answer, to a call that has been dealt with.
        if let Some(replica) = self.replica(follower)
            && (replica.matched + 1..replica.next).contains(&lacking)
        {
            replica.next = lacking;
            self.replicate(follower, effects);
        }
    }

    /// Section 5.4.2: a leader commits an entry of its own term that a majority has, and with it all before.
    fn commit(&mut self, effects: &mut Effects) {
        let Role::Leader(replicas) = &self.role else { return };
        let members = self.members();
        let held = |member: &Address| if *member == self.me { self.memory.log.len() } else { replicas[member].matched };
        let mut lengths: Vec<Index> = members.iter().map(held).collect();
        lengths.sort_unstable();
        let of_majority = lengths[(lengths.len() - 1) / 2];
        if self.term_at(of_majority) == Some(self.memory.term) || self.bug == Bug::CommitsOldTerms {
            self.apply(of_majority, effects);
        }
        if !members.contains(&self.me) && !self.is_changing() {
            self.role = Role::Follower;
        }
    }

    /// Applies the entries up to this one, which is committed.
    fn apply(&mut self, committed: Index, effects: &mut Effects) {
        for index in self.committed + 1..=committed {
            self.committed = index;
            let entry = self.memory.log[index - 1];
            effects.progress.push(Progress::Applied { server: self.me, term: self.memory.term, index, entry });
            // Only who took a request answers it, so no client is answered twice.
            if self.leads() && entry.term == self.memory.term {
                effects.messages.push((entry.client, Message::Committed(index)));
            }
        }
    }

    fn send(&self, to: Address, rpc: Rpc, effects: &mut Effects) {
        effects.messages.push((to, Message::Peer(self.memory.term, rpc)));
    }

    fn replica(&mut self, server: Address) -> Option<&mut Replica> {
        let Role::Leader(replicas) = &mut self.role else { return None };
        replicas.get_mut(&server)
    }

    /// A change counts from when it is in the log, committed or not.
    fn members(&self) -> Members {
        let mut members = self.founders.clone();
        for entry in &self.memory.log {
            match entry.request {
                Request::Record(_) => {}
                Request::Add(server) => drop(members.insert(server)),
                Request::Remove(server) => drop(members.remove(&server)),
            }
        }
        members
    }

    fn others(&self) -> Members {
        let mut others = self.members();
        others.remove(&self.me);
        others
    }

    /// Whether the log holds a change of the membership that is not known to be committed.
    fn is_changing(&self) -> bool {
        self.memory.log.iter().skip(self.committed).any(|entry| !matches!(entry.request, Request::Record(_)))
    }

    fn term_at(&self, index: Index) -> Option<Term> {
        let Some(place) = index.checked_sub(1) else { return Some(0) };
        self.memory.log.get(place).map(|entry| entry.term)
    }

    fn last(&self) -> Mark {
        (self.memory.log.last().map_or(0, |entry| entry.term), self.memory.log.len())
    }

    fn shown(&self) -> Progress {
        let (server, log) = (self.me, self.memory.log.clone());
        if self.leads() {
            Progress::Leads { server, term: self.memory.term, log }
        } else {
            Progress::Follows { server, log }
        }
    }
}
