//! A register that omnipaxos replicates. The code uses plain tokio, TCP and files, and knows nothing of `delay`.

mod journal;
mod network;

use journal::Journal;
use network::Input;
pub use network::call;
use omnipaxos::{
    ClusterConfig, OmniPaxos, ServerConfig,
    messages::Message,
    storage::{Entry, NoSnapshot},
    util::{LogEntry, NodeId},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, io, path::PathBuf, time::Duration};
use tokio::{net::TcpListener, sync::oneshot, time::MissedTickBehavior};

/// The period of heartbeats and elections.
const TICK: Duration = Duration::from_millis(200);

#[derive(Clone)]
pub struct Config {
    /// The server's position in `servers`, counted from 1.
    pub id: NodeId,
    pub servers: Vec<String>,
    pub dir: PathBuf,
    pub reads: Reads,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Reads {
    /// A read is an entry of the log, like a write.
    ThroughLog,
    /// A server that omnipaxos calls the leader answers from memory. This is the mistake: the others may have a new leader.
    AtLeader,
}

/// The answer to a request is the register's value afterwards.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Request {
    id: u64,
    write: Option<u64>,
}

impl Entry for Request {
    type Snapshot = NoSnapshot;
}

struct Server {
    paxos: OmniPaxos<Request, Journal>,
    reads: Reads,
    value: u64,
    applied: usize,
    waiting: BTreeMap<u64, oneshot::Sender<u64>>,
    /// The number of the newest connection from each peer.
    connections: BTreeMap<NodeId, u64>,
}

/// Runs a server. Returns only if the server cannot start.
pub async fn serve(listener: TcpListener, Config { id, servers, dir, reads }: Config) -> io::Result<()> {
    let cluster =
        ClusterConfig { configuration_id: 1, nodes: (1..=servers.len() as u64).collect(), flexible_quorum: None };
    let own = ServerConfig {
        pid: id,
        election_tick_timeout: 1,
        resend_message_tick_timeout: 2,
        buffer_size: 16,
        ..ServerConfig::default()
    };
    let paxos = cluster.build_for_server(own, Journal::open(&dir)?).map_err(io::Error::other)?;
    let mut server =
        Server { paxos, reads, value: 0, applied: 0, waiting: BTreeMap::new(), connections: BTreeMap::new() };
    let peers: Vec<_> = servers.into_iter().map(network::connect).collect();
    let (mut inputs, mut outgoing) = (network::listen(listener), Vec::new());
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        server.apply();
        server.paxos.take_outgoing_messages(&mut outgoing);
        for message in outgoing.drain(..) {
            let _ = peers[message.get_receiver() as usize - 1].send(message);
        }
        tokio::select! {
            _ = ticks.tick() => server.paxos.tick(),
            Some(input) = inputs.recv() => match input {
                Input::Peer { connection, message } => server.on_message(connection, *message),
                Input::Client { request, answer } => server.on_request(request, answer),
            },
        }
    }
}

impl Server {
    /// omnipaxos needs each peer's messages in order, and has to be told when some may have been lost.
    fn on_message(&mut self, connection: u64, message: Message<Request>) {
        let newest = self.connections.entry(message.get_sender()).or_insert(connection);
        if connection > *newest {
            *newest = connection;
            self.paxos.reconnected(message.get_sender());
        }
        if connection == *newest {
            self.paxos.handle_incoming(message);
        }
    }

    fn on_request(&mut self, request: Request, answer: oneshot::Sender<u64>) {
        let is_leader = self.paxos.get_current_leader() == Some((self.paxos.get_pid(), true));
        let is_up_to_date = self.applied == self.paxos.get_accepted_idx();
        if self.reads == Reads::AtLeader && request.write.is_none() && is_leader && is_up_to_date {
            let _ = answer.send(self.value);
        } else {
            self.waiting.retain(|_, answer| !answer.is_closed());
            self.waiting.insert(request.id, answer);
            self.paxos.append(request).expect("the cluster is never reconfigured");
        }
    }

    fn apply(&mut self) {
        while let Some(LogEntry::Decided(request)) = self.paxos.read(self.applied) {
            self.applied += 1;
            self.value = request.write.unwrap_or(self.value);
            if let Some(answer) = self.waiting.remove(&request.id) {
                let _ = answer.send(self.value);
            }
        }
    }
}
