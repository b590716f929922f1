//! The cluster as an unchanged test.

#[path = "../case.rs"]
mod case;
#[cfg(feature = "openraft")]
#[path = "../openraft.rs"]
mod openraft;
#[cfg_attr(feature = "openraft", expect(dead_code, reason = "only its protocol is used"))]
#[path = "../raft.rs"]
mod raft;
#[path = "../workload.rs"]
mod workload;

mod platform;

use case::{Case, IS_OPENRAFT, NAMES, serve};
use delay_tokio::delay::{Fault, Node, explore_from_here, faults, limit_outages};
use raft::Config;
use std::{
    hash::{BuildHasher, RandomState},
    time::Duration,
};

#[tokio::test]
async fn cluster() {
    let Case { bug, partitions, crashes } = Case::from_variables();
    let (servers, on_elected) = (case::servers(), workload::one_leader_in_a_term());
    // The directory is kept, because the nodes outlive this function.
    let root = tempfile::tempdir().unwrap().keep();
    for (id, &name) in (0..).zip(NAMES) {
        let dir = root.join(name);
        std::fs::create_dir(&dir).unwrap();
        platform::sync_dir(&root).unwrap();
        if let Some(server) = option_env!("CARGO_BIN_EXE_server").filter(|_| cfg!(feature = "binaries")) {
            Node::start(name, move || {
                let mut child = tokio::process::Command::new(server).arg(id.to_string()).arg(&dir).spawn().unwrap();
                async move { panic!("the server has ended: {:?}", child.wait().await) }
            });
            continue;
        }
        let config = Config { id, servers: servers.clone(), dir, bug, seed: 0, on_elected: on_elected.clone() };
        Node::start(name, move || {
            let config = Config { seed: RandomState::new().hash_one(0), ..config.clone() };
            async move { serve(platform::TcpListener::bind("0.0.0.0:7000").await.unwrap(), config).await }
        });
    }
    if IS_OPENRAFT {
        workload::await_start(&servers).await;
        explore_from_here();
    }
    faults(Fault::Partition, partitions);
    faults(Fault::Crash, crashes);
    if std::env::var_os("LIMIT_OUTAGES").is_some() {
        // The longest outage and latency that turmoil's side draws.
        limit_outages(Duration::from_millis(1280), Duration::from_millis(64));
    }
    workload::run(&servers).await;
}
