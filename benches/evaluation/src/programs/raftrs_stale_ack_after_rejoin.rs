//! Raft with changes of the membership, in which a follower never catches up.
//!
//! Source: <https://github.com/tikv/raft-rs/issues/571>. Mechanism: a follower is removed, wiped and added again within
//! one term. A late answer from its first life tells the leader that it has entries, and the leader never goes back
//! below them. Liveness.

use super::Variant;
use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Endpoint, Network},
    prelude::*,
    select,
    time::Duration,
};
use std::collections::BTreeMap;

const NAMES: [&str; 3] = ["leader", "n1", "n2"];
const HEARTBEAT: Duration = Duration::from_millis(100);
const BATCH: usize = 2;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Entry {
    Put(u64),
    Remove(usize),
    Add(usize),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Propose(Entry),
    Wipe,
    Done,
    Append { session: usize, after: usize, entries: Vec<Entry> },
    Accepted { id: usize, session: usize, upto: usize },
    Rejected { id: usize, session: usize, after: usize, has: usize },
}

#[derive(Debug)]
enum Seen {
    Holds(usize, usize),
    Member(usize, bool),
}

#[derive(Hash, Default)]
struct MembersCatchUp {
    lengths: [usize; 3],
    is_out: [bool; 3],
}

impl Monitor for MembersCatchUp {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match *seen {
            Seen::Holds(id, length) => self.lengths[id] = length,
            Seen::Member(id, is_in) => self.is_out[id] = !is_in,
        }
        Ok(())
    }
    fn is_hot(&self) -> bool {
        (1..3).any(|id| !self.is_out[id] && self.lengths[id] < self.lengths[0])
    }
}

struct Progress {
    /// The index of the entry that added the member.
    session: usize,
    matched: usize,
    after: usize,
}

async fn replicate(me: &Endpoint<Message>, id: usize, progress: &Progress, log: &[Entry]) {
    let entries = log[progress.after..].iter().take(BATCH).copied().collect();
    let _ = me
        .send(
            me.network().address(NAMES[id]),
            Message::Append { session: progress.session, after: progress.after, entries },
        )
        .await;
}

/// The leader of one term.
async fn leader(net: Network<Message>, is_fixed: bool, variant: Variant) {
    let mut me = net.endpoint(NAMES[0]);
    let (mut log, mut applied) = (vec![], 0);
    let mut peers = BTreeMap::from([1, 2].map(|id| (id, Progress { session: 0, matched: 0, after: 0 })));
    let is_current = |peer: &Progress, session| !is_fixed || peer.session == session;
    let mut heartbeats = time::interval(variant.period(HEARTBEAT));
    loop {
        let mut due: Vec<usize> = peers.keys().copied().collect();
        select! {
            _ = heartbeats.tick() => {}
            mail = me.recv() => match mail.message {
                Message::Propose(entry) => {
                    log.push(entry);
                    announce(Seen::Holds(0, log.len()));
                }
                Message::Accepted { id, session, upto } => {
                    let Some(peer) = peers.get_mut(&id).filter(|peer| is_current(peer, session)) else { continue };
                    due.retain(|due| *due == id && upto > peer.matched && upto < log.len());
                    peer.matched = peer.matched.max(upto);
                    peer.after = peer.after.max(peer.matched);
                }
                Message::Rejected { id, session, after, has } => {
                    let Some(peer) = peers.get_mut(&id).filter(|peer| is_current(peer, session)) else { continue };
                    if after != peer.after || after <= peer.matched {
                        continue;
                    }
                    peer.after = has.max(peer.matched);
                    due = vec![id];
                }
                _ => continue,
            }
        }
        while applied < log.len()
            && 2 * (1 + peers.values().filter(|peer| peer.matched > applied).count()) > 1 + peers.len()
        {
            applied += 1;
            match log[applied - 1] {
                Entry::Put(_) => {}
                Entry::Remove(id) => {
                    peers.remove(&id);
                    announce(Seen::Member(id, false));
                }
                Entry::Add(id) => {
                    peers.insert(id, Progress { session: applied, matched: 0, after: log.len() });
                    announce(Seen::Member(id, true));
                    due.push(id);
                }
            }
            let _ = me.send(net.address("operator"), Message::Done).await;
        }
        for (&id, peer) in peers.iter().filter(|(id, _)| due.contains(id)) {
            replicate(&me, id, peer, &log).await;
        }
    }
}

async fn follower(net: Network<Message>, id: usize) {
    let (mut me, mut log) = (net.endpoint(NAMES[id]), vec![]);
    loop {
        let mail = me.recv().await;
        let answer = match mail.message {
            Message::Append { session, after, .. } if after > log.len() => {
                Message::Rejected { id, session, after, has: log.len() }
            }
            Message::Append { session, after, entries } => {
                let upto = after + entries.len();
                if upto > log.len() {
                    log.extend(&entries[log.len() - after..]);
                    announce(Seen::Holds(id, log.len()));
                }
                Message::Accepted { id, session, upto }
            }
            Message::Wipe => {
                log = Vec::<Entry>::new();
                announce(Seen::Holds(id, 0));
                Message::Done
            }
            _ => continue,
        };
        let _ = me.send(mail.from, answer).await;
    }
}

pub(super) async fn scenario(version: Version, variant: Variant) {
    replace_a_member(Network::with_payload(Delivery::PerSender, Payload::visible()), version, variant).await;
}

/// The buggy version, in which only an answer of n2 for the first three entries may be held back.
#[cfg(test)]
pub(super) async fn scripted() {
    let is_answer = |_, _, message: &Message| matches!(message, Message::Accepted { session: 0, upto: 3, .. });
    let link = net::Link::from("n2").when(is_answer).faults(Faults::NONE.delay(1));
    let net = Network::builder(Delivery::PerSender).payload(Payload::visible()).link(link).build();
    replace_a_member(net, Version::Buggy, Variant::Written).await;
}

async fn replace_a_member(net: Network<Message>, version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    monitor::register(MembersCatchUp::default());
    for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
        let net = net.clone();
        match id {
            0 => Node::start(name, move || leader(net.clone(), is_fixed, variant)),
            _ => Node::start(name, move || follower(net.clone(), id)),
        };
    }
    let mut operator = net.endpoint("operator");
    let propose = |entry| (NAMES[0], Message::Propose(entry));
    let puts = (1..=3).map(|value| propose(Entry::Put(value)));
    let replacement = [propose(Entry::Remove(2)), (NAMES[2], Message::Wipe), propose(Entry::Add(2))];
    for (to, request) in puts.chain(replacement).chain([propose(Entry::Put(4))]) {
        time::sleep(Duration::from_millis(150)).await;
        let _ = operator.send(net.address(to), request).await;
        operator.recv().await;
    }
}
