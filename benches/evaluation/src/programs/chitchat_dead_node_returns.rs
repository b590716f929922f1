//! Membership by gossip, in which a dead node comes back.
//!
//! Source: <https://github.com/quickwit-oss/chitchat/pull/155>. Mechanism: members give a node up at different times.
//! One that has already forgotten it learns of it again from one that still passes it on, and takes it for new.
//!
//! The round is not scaled: it is what sets the members apart, and a longer one has the living taken for dead.

use super::Variant;
use crate::bugs::Version;
use delay::{
    collections::{HashMap, HashSet},
    net::{Delivery, Network},
    prelude::*,
    select,
    time::{Duration, Instant},
};

const NAMES: [&str; 3] = ["n0", "n1", "n2"];
const ROUND: Duration = Duration::from_secs(1);
const DEAD_AFTER: Duration = Duration::from_secs(2);
/// A dead node is passed on for the first half of this, and forgotten at its end.
const GRACE: Duration = Duration::from_secs(2);

/// The heartbeat of each node that the sender knows.
type Digest = Vec<(usize, u64)>;

struct Peer {
    heartbeat: u64,
    heard: Instant,
    dead_since: Option<Instant>,
}

#[derive(Default)]
struct Cluster {
    peers: HashMap<usize, Peer>,
    /// The fix: the last heartbeat of those that were removed.
    removed: HashMap<usize, u64>,
    /// For the test only.
    ever_removed: HashSet<(usize, u64)>,
}

impl Cluster {
    fn hear(&mut self, id: usize, heartbeat: u64) {
        if self.removed.get(&id).is_some_and(|last| heartbeat <= *last) {
            return;
        }
        if self.peers.get(&id).is_none_or(|peer| heartbeat > peer.heartbeat) {
            assert!(!self.ever_removed.contains(&(id, heartbeat)), "node {id} is back, without a sign of life");
            self.peers.insert(id, Peer { heartbeat, heard: Instant::now(), dead_since: None });
        }
    }

    fn sweep(&mut self, is_fixed: bool) {
        let Self { peers, removed, ever_removed } = self;
        peers.retain(|id, peer| {
            if peer.dead_since.is_none() && peer.heard.elapsed() >= DEAD_AFTER {
                peer.dead_since = Some(Instant::now());
            }
            let stays = peer.dead_since.is_none_or(|since| since.elapsed() < GRACE);
            if !stays {
                ever_removed.insert((*id, peer.heartbeat));
                if is_fixed {
                    removed.insert(*id, peer.heartbeat);
                }
            }
            stays
        });
    }

    fn digest(&self) -> Digest {
        let is_told = |peer: &Peer| peer.dead_since.is_none_or(|since| since.elapsed() < GRACE / 2);
        self.peers.iter().filter(|(_, peer)| is_told(peer)).map(|(id, peer)| (*id, peer.heartbeat)).collect()
    }
}

async fn member(net: Network<Digest>, id: usize, is_fixed: bool) {
    let mut me = net.endpoint(NAMES[id]);
    let mut cluster = Cluster::default();
    let mut rounds = time::interval(ROUND);
    let mut heartbeat = 0;
    loop {
        select! {
            _ = rounds.tick() => {
                heartbeat += 1;
                cluster.sweep(is_fixed);
                let mut digest = cluster.digest();
                digest.push((id, heartbeat));
                // One peer a round, in turn.
                let to = (id + 1 + heartbeat as usize % 2) % 3;
                let _ = me.send(net.address(NAMES[to]), digest).await;
            }
            mail = me.recv() => {
                for (other, heartbeat) in mail.message.into_iter().filter(|(other, _)| *other != id) {
                    cluster.hear(other, heartbeat);
                }
            }
        }
    }
}

pub(super) fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
        let net = net.clone();
        Node::start(name, move || member(net.clone(), id, is_fixed));
    }
}
