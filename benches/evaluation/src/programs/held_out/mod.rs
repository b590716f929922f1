//! Clusters on which no parameter of a search is tuned. They show whether a gain on the scoreboard carries over.
//!
//! `benches/peers/madsim-bugs` compiles this table and its programs for madsim too, so they use only what its layer offers.

mod ccf_brief_leader_rolls_back;
mod cockroach_lease_outlives_liveness;
mod elasticsearch_isolated_primary_acks;
mod redisraft_minority_shrinks_cluster;

use crate::bugs::{Family, ORDERED, PLAIN, Row};
use delay::Faults;
use std::time::Duration;

pub(crate) fn rows() -> Vec<Row> {
    let row = |mutation, environment, body| Row { family: Family::HeldOut, mutation, environment, body };
    let partition = Faults::NONE.partition(1);
    vec![
        row("ccf", PLAIN.faults(Faults::NONE.drop(1).crash(1)), |version| {
            Box::pin(async move { ccf_brief_leader_rolls_back::scenario(version) })
        }),
        row("cockroach", ORDERED.faults(partition).horizon(Duration::from_secs(12)), |version| {
            Box::pin(async move { cockroach_lease_outlives_liveness::scenario(version) })
        }),
        row("elasticsearch", PLAIN.faults(partition), |version| {
            Box::pin(async move { elasticsearch_isolated_primary_acks::scenario(version) })
        }),
        row("redisraft", PLAIN.faults(partition), |version| {
            Box::pin(async move { redisraft_minority_shrinks_cluster::scenario(version) })
        }),
    ]
}
