//! Bugs of real systems, each reduced from its public report to a small program.
//!
//! A module holds a protocol and, below it, a `scenario` that runs either [`Version`] of it. The programs are models of
//! the mistakes and share no code with the systems. Every execution of them ends. `tests/protocols/reported.rs` has the faults
//! and the kind of time that each needs.
//!
//! | module | report | what goes wrong |
//! |---|---|---|
//! | [`akka_late_vote`] | ktoso/akka-raft #46, with #45 | a vote of an earlier term makes a second leader |
//! | [`akka_split_vote`] | ktoso/akka-raft #31 | no election follows a split vote |
//! | [`atomix_orphaned_lock`] | atomix/atomix #360 | a key stays locked after the coordinator's crash |
//! | [`base_sliding_timeout`] | base/base #782 | unrelated news put off a timeout |
//! | [`bb8_lost_connection`] | djc/bb8 #67 | a pool loses a connection to a cancelled request |
//! | [`camunda_forgotten_vote`] | camunda/camunda #5356, #5368; etcd-io/etcd #2461 | a member votes twice |
//! | [`canonical_transfer`] | canonical/raft #203 | a heartbeat undoes a transfer of leadership |
//! | [`elasticsearch_split_brain`] | elastic/elasticsearch #2488 | one cut link leaves two masters, each with a quorum |
//! | [`etcd_stale_read`] | etcd-io/etcd #7331 | a new leader's read misses a finished write |
//! | [`habitat_incarnation`] | habitat-sh/habitat #5581; NodeDB-Lab/nodedb #243 | a restarted member is held dead |
//! | [`iroh_early_exit`] | n0-computer/iroh #2940 | one failed task ends an actor that has work left |
//! | [`jito_lagged_stream`] | jito-labs/shredstream-proxy #68 | a subscriber that falls behind is cut off |
//! | [`kafka_truncation`] | apache/kafka #2743, #2808 (KIP-101) | a restarted replica drops an acknowledged record |
//! | [`mcp_missed_close`] | modelcontextprotocol/rust-sdk #610 | a server misses that its transport has closed |
//! | [`mdk_dropped_event`] | marmot-protocol/mdk #712 | `select!` cancels a branch that holds an event |
//! | [`rumqtt_blocked_loop`] | bytebeamio/rumqtt #263, #1025 | an event loop waits for room that only it can make |
//! | [`scylla_marked_down`] | scylladb/scylladb #18257 | a node is marked down after it has come back |
//! | [`tokio_late_subscriber`] | tokio-rs/tokio #5606 | a worker waits for a change that is past |
//! | [`tokio_parked_writer`] | tokio-rs/tokio #6450 | a lock goes to a future that nobody polls |
//! | [`tower_double_charge`] | none; the layers are those of tower-rs/tower | a retry after a timeout takes effect twice |

pub mod akka_late_vote;
pub mod akka_split_vote;
pub mod atomix_orphaned_lock;
pub mod base_sliding_timeout;
pub mod bb8_lost_connection;
pub mod camunda_forgotten_vote;
pub mod canonical_transfer;
pub mod elasticsearch_split_brain;
pub mod etcd_stale_read;
pub mod habitat_incarnation;
pub mod iroh_early_exit;
pub mod jito_lagged_stream;
pub mod kafka_truncation;
pub mod mcp_missed_close;
pub mod mdk_dropped_event;
mod raft;
pub mod rumqtt_blocked_loop;
pub mod scylla_marked_down;
pub mod tokio_late_subscriber;
pub mod tokio_parked_writer;
pub mod tower_double_charge;

/// Which form of a protocol a scenario runs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Version {
    /// With the mistake.
    Reported,
    /// Without it. The remedy suffices for the scenario; the real system's may differ.
    Fixed,
}
