//! Two basic properties of Raft that openraft 0.10.0-alpha.24 can break.
use crate::{cluster::Cluster, log::Flush};
use std::time::Duration;
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

const PATIENCE: Duration = Duration::from_secs(10);

/// openraft #1960: when two flushes finish out of order, the newer one is forgotten.
#[tokio::test]
async fn a_single_node_starts_and_accepts_a_write() {
    let cluster = timeout(PATIENCE, Cluster::start(1, Flush::Background)).await.expect("the start stalled");
    timeout(PATIENCE, cluster.write(1)).await.expect("the write stalled");
}

/// openraft #1802: the leader miscounts when one node overtakes another ahead of the commit index.
#[tokio::test]
async fn an_acknowledged_write_is_stored_by_a_majority() {
    let cluster = timeout(PATIENCE, Cluster::start(4, Flush::Queued)).await.expect("the start stalled");
    let mut clients = JoinSet::new();
    for value in 0..6 {
        let cluster = cluster.clone();
        clients.spawn(async move {
            sleep(Duration::from_millis(value * 4)).await;
            let index = cluster.write(value).await;
            let copies = cluster.copies(index);
            assert!(copies >= 3, "entry {index} is acknowledged, but only {copies} of 4 nodes store it");
        });
    }
    timeout(PATIENCE, clients.join_all()).await.expect("a write stalled");
}
