//! The clusters whose bug fails an assertion, a monitor or an invariant.
//!
//! `benches/peers/madsim-bugs` compiles this table and its programs for madsim too, so they use only what its layer offers.

use super::{
    bookkeeper_unfenced_recovery_read, chitchat_dead_node_returns, etcd_old_leader_revokes, kafka_empty_replica_joins,
    kubernetes_renewal_hangs, redpanda_sequence_wraps, task_for_each_request,
    variant::{Variant, variants},
    zookeeper_epoch_before_history,
};
use crate::bugs::{Family, ORDERED, PLAIN, Row};
use delay::Faults;

pub(crate) fn rows() -> Vec<Row> {
    let (crash, loss) = (Faults::NONE.crash(1), Faults::NONE.drop(1));
    [
        variants!(Cluster, "bookkeeper", PLAIN.faults(loss), |version, variant| {
            bookkeeper_unfenced_recovery_read::scenario(version, variant);
        }),
        variants!(Cluster, "chitchat", PLAIN.faults(crash), [Reversed], |version, variant| {
            chitchat_dead_node_returns::scenario(version, variant);
        }),
        variants!(Cluster, "etcd_lease", PLAIN, |version, variant| {
            etcd_old_leader_revokes::scenario(version, variant).await;
        }),
        variants!(Cluster, "kafka", PLAIN.faults(Faults::NONE.crash(2).restart(1).delay(1)), |version, variant| {
            kafka_empty_replica_joins::scenario(version, variant).await;
        }),
        variants!(Cluster, "kubernetes", ORDERED.faults(loss), [Faster, Reversed], |version, variant| {
            kubernetes_renewal_hangs::scenario(version, variant);
        }),
        variants!(Cluster, "redpanda", PLAIN.faults(loss), |version, variant| {
            redpanda_sequence_wraps::scenario(version, variant).await;
        }),
        variants!(Cluster, "task_for_each_request", PLAIN, |version, variant| {
            task_for_each_request::scenario(version, variant).await;
        }),
        variants!(Cluster, "zookeeper", PLAIN.faults(crash.restart(1)), [Faster, Reversed], |version, variant| {
            zookeeper_epoch_before_history::scenario(version, variant);
        }),
    ]
    .concat()
}
