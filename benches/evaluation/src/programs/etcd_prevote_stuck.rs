//! Raft with pre-votes, in which no leader is elected any more.
//!
//! Source: <https://github.com/etcd-io/etcd/issues/8243>. Mechanism: the answer to a pre-vote carries the voter's own
//! term, and whatever has an older term is dropped in silence. A member that missed two elections can then neither vote
//! nor be elected, and when the leader dies the two that are left ask each other for ever. Liveness.

use super::Variant;
use crate::bugs::Version;
use delay::{
    checkpoint, monitor,
    net::{Address, Delivery, Endpoint, Network},
    prelude::*,
    select,
    time::Duration,
};
use std::collections::{BTreeMap, BTreeSet};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// How a member comes to miss the elections.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Absence {
    /// The search cuts it off. The members have no checkpoints, so no state repeats.
    Partition,
    /// The third is down until the first has died. The members have checkpoints.
    Late,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Body {
    PreVote { last: u64 },
    PreVoteAnswer { granted: bool },
    Vote { last: u64 },
    Voted,
    Heartbeat,
}
type Message = (u64, Body);

#[derive(Clone, Copy, PartialEq, Hash)]
enum Role {
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Hash)]
struct Raft {
    role: Role,
    term: u64,
    voted: bool,
    /// The term of the last entry; each leader appends one.
    last: u64,
    /// Ticks since the leader was last heard.
    silent: usize,
}

#[derive(Debug)]
enum Seen {
    Leads(usize),
    Resigns(usize),
}

#[derive(Hash, Default)]
struct SomebodyLeads(BTreeSet<usize>);
impl Monitor for SomebodyLeads {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match seen {
            Seen::Leads(id) => self.0.insert(*id),
            Seen::Resigns(id) => self.0.remove(id),
        };
        Ok(())
    }
    fn is_hot(&self) -> bool {
        self.0.is_empty()
    }
}

async fn tell(me: &Endpoint<Message>, peers: &[Address], message: Message) {
    for peer in peers {
        let _ = me.send(*peer, message.clone()).await;
    }
}

async fn member(net: Network<Message>, id: usize, is_fixed: bool, variant: Variant, absence: Absence) {
    let mut me = net.endpoint(NAMES[id]);
    let peers = [1, 2].map(|n| net.address(NAMES[(id + n) % 3]));
    let mut raft = Raft { role: Role::Follower, term: 0, voted: false, last: 0, silent: 0 };
    let mut ticks = time::interval(variant.period(Duration::from_millis(100)));
    loop {
        if absence == Absence::Late {
            checkpoint(&raft);
        }
        let mail = select! {
            mail = me.recv() => mail,
            _ = ticks.tick() => {
                if raft.role == Role::Leader {
                    tell(&me, &peers, (raft.term, Body::Heartbeat)).await;
                } else if raft.silent < 2 + id {
                    raft.silent += 1;
                } else {
                    (raft.role, raft.silent) = (Role::PreCandidate, 0);
                    tell(&me, &peers, (raft.term + 1, Body::PreVote { last: raft.last })).await;
                }
                continue;
            }
        };
        let (term, body) = mail.message;
        if term < raft.term {
            if is_fixed && matches!(body, Body::PreVote { .. }) {
                let _ = me.send(mail.from, (raft.term, Body::PreVoteAnswer { granted: false })).await;
            }
            continue;
        }
        if term > raft.term && !matches!(body, Body::PreVote { .. } | Body::PreVoteAnswer { granted: true }) {
            if raft.role == Role::Leader {
                announce(Seen::Resigns(id));
            }
            (raft.role, raft.term, raft.voted) = (Role::Follower, term, false);
        }
        match body {
            Body::PreVote { last } => {
                let granted = term > raft.term && last >= raft.last;
                let term = if granted && is_fixed { term } else { raft.term };
                let _ = me.send(mail.from, (term, Body::PreVoteAnswer { granted })).await;
            }
            Body::PreVoteAnswer { granted: true } if raft.role == Role::PreCandidate => {
                (raft.role, raft.term, raft.voted) = (Role::Candidate, raft.term + 1, true);
                tell(&me, &peers, (raft.term, Body::Vote { last: raft.last })).await;
            }
            Body::Vote { last } if !raft.voted && last >= raft.last => {
                raft.voted = true;
                let _ = me.send(mail.from, (raft.term, Body::Voted)).await;
            }
            Body::Voted if raft.role == Role::Candidate => {
                (raft.role, raft.last) = (Role::Leader, raft.term);
                announce(Seen::Leads(id));
                tell(&me, &peers, (raft.term, Body::Heartbeat)).await;
            }
            Body::Heartbeat => (raft.role, raft.last, raft.silent) = (Role::Follower, term, 0),
            _ => {}
        }
    }
}

pub(super) async fn scenario(version: Version, variant: Variant, absence: Absence) {
    let is_fixed = version == Version::Correct;
    monitor::register(SomebodyLeads::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let start = |id: usize| {
        let net = net.clone();
        let builder = Node::builder(NAMES[id]);
        let builder = if id == 0 { builder } else { builder.faults(Faults::NONE) };
        (id, builder.start(move || member(net.clone(), id, is_fixed, variant, absence)))
    };
    let nodes: BTreeMap<_, _> = variant.order(0..NAMES.len()).into_iter().map(start).collect();
    if absence == Absence::Late {
        nodes[&2].crash().await;
    }
    nodes[&0].down().await;
    announce(Seen::Resigns(0));
    if absence == Absence::Late {
        nodes[&2].restart().await;
    }
}
