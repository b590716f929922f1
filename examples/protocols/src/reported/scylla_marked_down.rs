//! A failure detector's verdict on a node's last life is applied to its next one.
//!
//! In ScyllaDB one task marked a crashed node as down, and another marked it as up when it restarted. The two raced: if
//! the first came last, a running node was left marked as down.
//!
//! Source: scylladb/scylladb #18257.

use super::Version;
use delay::{
    Payload, announce,
    monitor::{Monitor, register},
    net::{Address, Delivery, Endpoint, Network},
    node::Node,
    storage::Cell,
    sync::Mutex,
    task,
    time::{self, Duration},
};
use std::sync::Arc;

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The detector stops after so many, so that executions end.
const PROBES: usize = 2;

/// How often the peer has started.
type Generation = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    Probe,
    Alive(Generation),
}

/// What the observing node thinks of its peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Status {
    Up(Generation),
    Down,
}

async fn peer(net: Network<Message>) {
    let mut endpoint = net.endpoint("peer");
    let stored = Cell::<Generation>::with_payload("generation", Payload::visible());
    let generation = stored.read().await.map_or(1, |last| last + 1);
    stored.write(generation).await;
    stored.sync().await;

    let _ = endpoint.send(net.address("gossiper"), Message::Alive(generation)).await;
    loop {
        let prober = endpoint.recv().await.from;
        let _ = endpoint.send(prober, Message::Alive(generation)).await;
    }
}

async fn gossiper(mut endpoint: Endpoint<Message>, status: Arc<Mutex<Status>>) {
    while let Message::Alive(generation) = endpoint.recv().await.message {
        mark(&mut *status.lock().await, Status::Up(generation));
    }
}

async fn detector(mut endpoint: Endpoint<Message>, peer: Address, status: Arc<Mutex<Status>>, version: Version) {
    for _ in 0..PROBES {
        let probed = *status.lock().await;
        let _ = endpoint.send(peer, Message::Probe).await;
        let is_silent = time::timeout(PROBE_TIMEOUT, endpoint.recv()).await.is_err();
        if is_silent && probed != Status::Down {
            let mut current = status.lock().await;
            // Silence says nothing about a generation that began after the probe.
            if version == Version::Reported || *current == probed {
                mark(&mut current, Status::Down);
            }
        }
    }
}

fn mark(status: &mut Status, new: Status) {
    *status = new;
    announce(new);
}

/// Liveness: the peer always comes back, so the last word on it is that it is up.
#[derive(Hash, Default)]
struct EndsUp {
    is_up: bool,
}

impl Monitor for EndsUp {
    type Event = Status;

    fn on(&mut self, status: &Status) -> Result<(), String> {
        self.is_up = *status != Status::Down;
        Ok(())
    }

    fn is_hot(&self) -> bool {
        !self.is_up
    }
}

/// A node watches a peer, and must end up knowing that it runs. Needs a crash and a restart, and ordered time: a peer
/// that is merely slow is marked down by both versions.
#[expect(clippy::unused_async, reason = "all scenarios have one signature")]
pub async fn scenario(version: Version) {
    register(EndsUp::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let node_net = net.clone();
    Node::start("peer", move || peer(node_net.clone()));
    let status = Arc::new(Mutex::new(Status::Down));
    task::spawn_named("gossiper", gossiper(net.endpoint("gossiper"), Arc::clone(&status)));
    task::spawn_named("detector", detector(net.endpoint("detector"), net.address("peer"), status, version));
}
