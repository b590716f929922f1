//! Programs that never end, most in several variants: the rows that only the scoreboard has.
//!
//! Invariant: a variant leaves the bug possible and the fixed version correct. A program that lacks one says why.

mod akka_host_during_handoff;
mod bookkeeper_unfenced_recovery_read;
mod chitchat_dead_node_returns;
mod etcd_old_leader_revokes;
mod etcd_prevote_stuck;
mod foca_both_declared_down;
mod forgot_drop;
mod held_out;
mod kafka_empty_replica_joins;
mod kubernetes_renewal_hangs;
mod lock_order;
mod lost_notify;
mod raftrs_stale_ack_after_rejoin;
mod redpanda_sequence_wraps;
#[cfg(test)]
mod reports;
mod safety;
mod task_for_each_request;
mod variant;
mod zookeeper_epoch_before_history;

use crate::bugs::{Family, PLAIN, Row};
use delay::{Faults, time};
use etcd_prevote_stuck::Absence;
use std::time::Duration;
use variant::{Variant, variants};

/// The period of the ticker beside a hang.
const TICK: Duration = Duration::from_millis(100);

pub(crate) fn all() -> Vec<Row> {
    let mut clusters = [safety::rows(), liveness()].concat();
    clusters.sort_by_key(|row| row.mutation.split(',').next());
    [clusters, hangs(), held_out::rows()].concat()
}

/// The clusters whose bug keeps a monitor hot for ever.
fn liveness() -> Vec<Row> {
    let (crash, partition) = (Faults::NONE.crash(1), Faults::NONE.partition(1));
    [
        variants!(Cluster, "akka", PLAIN, |version, variant| {
            akka_host_during_handoff::scenario(version, variant).await;
        }),
        variants!(Cluster, "etcd_prevote", PLAIN.faults(partition.crash(1)), |version, variant| {
            etcd_prevote_stuck::scenario(version, variant, Absence::Partition).await;
        }),
        variants!(Cluster, "etcd_prevote_late", PLAIN.faults(crash), |version, variant| {
            etcd_prevote_stuck::scenario(version, variant, Absence::Late).await;
        }),
        variants!(Cluster, "foca", PLAIN.faults(partition), |version, variant| {
            foca_both_declared_down::scenario(version, variant);
        }),
        variants!(Cluster, "raftrs", PLAIN.faults(Faults::NONE.delay(1)), |version, variant| {
            raftrs_stale_ack_after_rejoin::scenario(version, variant).await;
        }),
    ]
    .concat()
}

fn hangs() -> Vec<Row> {
    [
        variants!(Hang, "forgot_drop", PLAIN, |version, variant| forgot_drop::scenario(version, variant).await),
        variants!(Hang, "lock_order", PLAIN, |version, variant| lock_order::scenario(version, variant).await),
        variants!(Hang, "lost_notify", PLAIN, |version, variant| lost_notify::scenario(version, variant).await),
    ]
    .concat()
}

async fn ticker(variant: Variant) {
    let mut ticks = time::interval(variant.period(TICK));
    loop {
        ticks.tick().await;
    }
}
