//! Nodes in one process that call each other directly.
use crate::{
    Snapshot, Types,
    log::{Flush, Log},
    machine::Machine,
};
use openraft::{
    Config, Raft, RaftNetworkFactory, RaftNetworkV2,
    errors::{RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::RPCOption,
    raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse},
    type_config::alias::VoteOf,
};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::Duration,
};

/// Waits for a disk or a link, which is usually fast and sometimes slow.
pub async fn latency() {
    let millis = if rand::random_bool(0.6) { 1..4 } else { 10..40 };
    tokio::time::sleep(Duration::from_millis(rand::random_range(millis))).await;
}

#[derive(Clone)]
pub struct Node {
    raft: Raft<Types, Machine>,
    log: Log,
}

#[derive(Clone, Default)]
pub struct Cluster(Arc<Mutex<Vec<Node>>>);

impl Cluster {
    /// Starts `size` voters and waits until node 0 leads them.
    pub async fn start(size: u64, flush: Flush) -> Self {
        // No request times out, and the leader never changes.
        let config = Config {
            enable_tick: false,
            heartbeat_interval: 1_000,
            election_timeout_min: 5_000,
            election_timeout_max: 6_000,
            ..Config::default()
        };
        let config = Arc::new(config.validate().unwrap());
        let cluster = Self::default();
        for id in 0..size {
            let log = Log::new(if id == 0 { flush } else { Flush::Inline });
            let raft = Raft::new(id, config.clone(), cluster.clone(), log.clone(), Machine::default()).await.unwrap();
            cluster.0.lock().unwrap().push(Node { raft, log });
        }
        let leader = cluster.node(0).raft;
        leader.initialize((0..size).collect::<BTreeSet<_>>()).await.unwrap();
        leader.wait(None).applied_index(Some(1), "the leader's first entry").await.unwrap();
        cluster
    }

    /// Writes through the leader and returns the entry's index.
    pub async fn write(&self, value: u64) -> u64 {
        self.node(0).raft.client_write(value).await.unwrap().log_id.index
    }

    /// Counts the logs that hold an entry, flushed or not.
    pub fn copies(&self, index: u64) -> usize {
        self.0.lock().unwrap().iter().filter(|node| node.log.contains(index)).count()
    }

    fn node(&self, id: u64) -> Node {
        self.0.lock().unwrap()[id as usize].clone()
    }
}

impl RaftNetworkFactory<Types> for Cluster {
    type Network = Node;

    async fn new_client(&mut self, target: u64, _: &()) -> Node {
        self.node(target)
    }
}

impl RaftNetworkV2<Types> for Node {
    #[cfg(feature = "alpha-37")]
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        latency().await;
        self.raft.append_entries(rpc).await.map_err(|error| Unreachable::new(&error).into())
    }

    async fn vote(&mut self, rpc: VoteRequest<Types>, _: RPCOption) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.raft.vote(rpc).await.map_err(|error| Unreachable::new(&error).into())
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: Snapshot,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        self.raft.install_full_snapshot(vote, snapshot).await.map_err(|error| Unreachable::new(&error).into())
    }
}
