//! One cut link leaves a cluster with two masters, each of which has a quorum.
//!
//! An Elasticsearch node that had lost its master pinged the other nodes, and elected itself if enough of them answered. It
//! also counted a node that still followed the old master. If only the link to the master was cut, that node made up the
//! quorum of both masters.
//!
//! A whole partition cannot cause this. One that separates the two masters also separates one of them from the third node,
//! and that master resigns.
//!
//! Source: elastic/elasticsearch #2488.

use super::Version;
use delay::{
    Payload, announce, checkpoint,
    monitor::{Monitor, register},
    net::{Address, Delivery, Endpoint, Network},
    node::Node,
    select,
    sync::Barrier,
};
use std::{pin::pin, sync::Arc};

/// The master at the start.
const MASTER: &str = "master";
/// The node that ranks first in an election.
const CANDIDATE: &str = "candidate";
const FOLLOWER: &str = "follower";

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    Ping,
    Pong { has_master: bool },
}

#[derive(Debug)]
enum Change {
    Elected,
    Resigned,
}

/// Answers pings as a node that has a master, until a connection breaks.
async fn answer_until(endpoint: &mut Endpoint<Message>, broken: impl Future<Output = ()>) {
    let mut broken = pin!(broken);
    loop {
        let from = select! {
            ping = endpoint.recv() => ping.from,
            () = &mut broken => return,
        };
        let _ = endpoint.send(from, Message::Pong { has_master: true }).await;
    }
}

async fn answer_without_master(mut endpoint: Endpoint<Message>) {
    loop {
        checkpoint("without a master");
        let from = endpoint.recv().await.from;
        let _ = endpoint.send(from, Message::Pong { has_master: false }).await;
    }
}

/// Waits until all nodes have bound their endpoints, and the master watches the others.
async fn form_cluster(formed: &Barrier) {
    formed.wait().await;
    checkpoint("formed");
}

/// Whether the peer has a master, or `None` if the connection to the peer breaks first.
async fn ping(endpoint: &mut Endpoint<Message>, peer: Address) -> Option<bool> {
    let mut broken = pin!(endpoint.disconnected(peer));
    let _ = endpoint.send(peer, Message::Ping).await;
    loop {
        select! {
            reply = endpoint.recv() => match reply.message {
                Message::Pong { has_master } if reply.from == peer => return Some(has_master),
                _ => {}
            },
            () = &mut broken => return None,
        }
    }
}

/// The quorum is two nodes, so the master resigns once it has lost both others.
async fn master(net: Network<Message>, formed: Arc<Barrier>) {
    let mut endpoint = net.endpoint(MASTER);
    let [first, second] = [CANDIDATE, FOLLOWER].map(|name| endpoint.disconnected(net.address(name)));
    form_cluster(&formed).await;
    answer_until(&mut endpoint, first).await;
    answer_until(&mut endpoint, second).await;
    announce(Change::Resigned);
    answer_without_master(endpoint).await;
}

async fn follower(net: Network<Message>, formed: Arc<Barrier>) {
    let mut endpoint = net.endpoint(FOLLOWER);
    form_cluster(&formed).await;
    let master_lost = endpoint.disconnected(net.address(MASTER));
    answer_until(&mut endpoint, master_lost).await;
    answer_without_master(endpoint).await;
}

/// Holds one election when it loses the master. If it wins, it leads as long as the follower makes up its quorum.
async fn candidate(net: Network<Message>, formed: Arc<Barrier>, version: Version) {
    let mut endpoint = net.endpoint(CANDIDATE);
    let [master, follower] = [MASTER, FOLLOWER].map(|name| net.address(name));
    form_cluster(&formed).await;
    endpoint.disconnected(master).await;

    let quorum_lost = endpoint.disconnected(follower);
    if ping(&mut endpoint, master).await == Some(true) {
        return;
    }
    let Some(follower_has_master) = ping(&mut endpoint, follower).await else { return };
    if follower_has_master && version == Version::Fixed {
        // The master is out of reach, but alive.
        return;
    }
    announce(Change::Elected);
    quorum_lost.await;
    announce(Change::Resigned);
}

/// Liveness: a master may need some time to notice that it has lost its quorum, but two masters do not last.
#[derive(Hash)]
struct OneMasterRemains {
    masters: u8,
}

impl Monitor for OneMasterRemains {
    type Event = Change;

    fn on(&mut self, change: &Change) -> Result<(), String> {
        match change {
            Change::Elected => self.masters += 1,
            Change::Resigned => self.masters -= 1,
        }
        Ok(())
    }

    fn is_hot(&self) -> bool {
        self.masters > 1
    }
}

/// Three nodes form a cluster, and must end up with at most one master. Needs a partial partition.
#[expect(clippy::unused_async, reason = "all scenarios have one signature")]
pub async fn scenario(version: Version) {
    register(OneMasterRemains { masters: 1 });
    let shared = (Network::with_payload(Delivery::PerSender, Payload::visible()), Arc::new(Barrier::new(3)));
    let (net, formed) = shared.clone();
    Node::start(MASTER, move || master(net.clone(), Arc::clone(&formed)));
    let (net, formed) = shared.clone();
    Node::start(FOLLOWER, move || follower(net.clone(), Arc::clone(&formed)));
    let (net, formed) = shared;
    Node::start(CANDIDATE, move || candidate(net.clone(), Arc::clone(&formed), version));
}
