//! The same tests against openraft 0.10.0-alpha.37, which fixes both bugs.
#[path = "../../../openraft/tests/raft/cluster.rs"]
mod cluster;
#[path = "../../../openraft/tests/raft/bugs.rs"]
mod fixed;
#[path = "../../../openraft/tests/raft/log.rs"]
mod log;
#[path = "../../../openraft/tests/raft/machine.rs"]
mod machine;

openraft::declare_raft_types!(pub Types: D = u64, R = (), Node = ());

type Snapshot = openraft::type_config::alias::SnapshotOf<Types, ()>;
