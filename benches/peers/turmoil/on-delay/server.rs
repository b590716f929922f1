//! One server of the small Raft as a binary. Usage: server ID DIRECTORY

#![expect(dead_code, reason = "the clients are in the test")]

#[path = "../case.rs"]
mod case;
mod platform;
#[path = "../raft.rs"]
mod raft;
#[path = "../workload.rs"]
mod workload;

use std::hash::{BuildHasher, RandomState};

#[tokio::main]
async fn main() {
    let [id, dir] = [1, 2].map(|at| std::env::args().nth(at).expect("usage: ID DIRECTORY"));
    let config = raft::Config {
        id: id.parse().unwrap(),
        servers: case::servers(),
        dir: dir.into(),
        bug: case::Case::from_variables().bug,
        seed: RandomState::new().hash_one(0),
        on_elected: workload::one_leader_in_a_term(),
    };
    case::serve(platform::TcpListener::bind("0.0.0.0:7000").await.unwrap(), config).await;
}
