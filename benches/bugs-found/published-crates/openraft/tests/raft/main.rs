//! openraft 0.10.0-alpha.24 on its default runtime, with storage and network in memory.
mod bugs;
mod cluster;
mod log;
mod machine;

openraft::declare_raft_types!(pub Types: D = u64, R = (), Node = (), SnapshotData = ());

type Snapshot = openraft::type_config::alias::SnapshotOf<Types>;
