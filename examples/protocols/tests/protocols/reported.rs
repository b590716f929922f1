//! The bugs from public reports: each is found as reported, and gone in every state once it is fixed.
//!
//! The attributes describe the environment only, and are the same for both versions: the fix makes the difference.

use crate::limits::{SEEK, WHOLE};
use delay::delay_test;
use delay_examples::reported::{self, Version};

#[delay_test(config = SEEK, expect = "fail")]
async fn akka_elects_two_with_a_late_vote() {
    reported::akka_late_vote::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn akka_elects_one_if_votes_are_for_a_term() {
    reported::akka_late_vote::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn akka_falls_silent_after_a_split_vote() {
    reported::akka_split_vote::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn akka_elects_a_leader_if_candidates_time_out() {
    reported::akka_split_vote::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, faults(crash = 1, restart = 1), expect = "fail")]
async fn atomix_leaves_a_key_locked() {
    reported::atomix_orphaned_lock::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(crash = 1, restart = 1))]
async fn atomix_frees_the_key_if_the_coordinator_recovers() {
    reported::atomix_orphaned_lock::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, time = "ordered", expect = "fail")]
async fn base_times_out_late() {
    reported::base_sliding_timeout::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, time = "ordered")]
async fn base_times_out_on_time_with_one_deadline() {
    reported::base_sliding_timeout::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn bb8_loses_its_connection() {
    reported::bb8_lost_connection::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn bb8_keeps_it_if_cancelled_requests_pass_it_on() {
    reported::bb8_lost_connection::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn camunda_elects_two_with_a_forgotten_vote() {
    reported::camunda_forgotten_vote::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn camunda_elects_one_if_the_vote_is_kept() {
    reported::camunda_forgotten_vote::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn canonical_undoes_a_transfer() {
    reported::canonical_transfer::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn canonical_transfers_without_pre_votes() {
    reported::canonical_transfer::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, faults(partial_partition = 1), expect = "fail")]
async fn elasticsearch_has_two_masters() {
    reported::elasticsearch_split_brain::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(partial_partition = 1))]
async fn elasticsearch_has_one_if_the_follower_is_believed() {
    reported::elasticsearch_split_brain::scenario(Version::Fixed).await;
}

/// The bug needs a partial partition: no state with whole ones shows it.
#[delay_test(config = WHOLE, faults(partition = 1))]
async fn elasticsearch_as_reported_survives_a_whole_partition() {
    reported::elasticsearch_split_brain::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(partition = 2))]
#[ignore = "long tier"]
async fn elasticsearch_as_reported_survives_two_whole_partitions() {
    reported::elasticsearch_split_brain::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(partition = 1, partial_partition = 1))]
#[ignore = "weekly tier"]
async fn elasticsearch_as_fixed_survives_both_kinds_at_once() {
    reported::elasticsearch_split_brain::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn etcd_serves_a_stale_read() {
    reported::etcd_stale_read::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn etcd_reads_the_write_if_a_leader_commits_first() {
    reported::etcd_stale_read::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, faults(crash = 1, restart = 1), expect = "fail")]
async fn habitat_holds_a_running_member_dead() {
    reported::habitat_incarnation::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(crash = 1, restart = 1))]
async fn habitat_takes_it_back_if_incarnations_go_on() {
    reported::habitat_incarnation::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn iroh_ends_with_a_probe_under_way() {
    reported::iroh_early_exit::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn iroh_finishes_if_failures_match_too() {
    reported::iroh_early_exit::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn jito_cuts_off_a_slow_client() {
    reported::jito_lagged_stream::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn jito_streams_to_the_end_if_it_skips_a_lag() {
    reported::jito_lagged_stream::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, faults(crash = 1, restart = 1), expect = "fail")]
async fn kafka_loses_an_acknowledged_record() {
    reported::kafka_truncation::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(crash = 1, restart = 1))]
async fn kafka_keeps_it_without_truncation() {
    reported::kafka_truncation::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn mcp_misses_the_close() {
    reported::mcp_missed_close::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn mcp_sees_the_close_with_a_semaphore() {
    reported::mcp_missed_close::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn mdk_drops_an_event() {
    reported::mdk_dropped_event::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn mdk_delivers_all_if_only_the_receive_races() {
    reported::mdk_dropped_event::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn rumqtt_blocks_its_own_event_loop() {
    reported::rumqtt_blocked_loop::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn rumqtt_goes_on_if_another_task_publishes() {
    reported::rumqtt_blocked_loop::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, faults(crash = 1, restart = 1), time = "ordered", expect = "fail")]
async fn scylla_leaves_a_running_node_down() {
    reported::scylla_marked_down::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE, faults(crash = 1, restart = 1), time = "ordered")]
async fn scylla_leaves_it_up_if_generations_are_compared() {
    reported::scylla_marked_down::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn tokio_subscriber_misses_the_shutdown() {
    reported::tokio_late_subscriber::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn tokio_subscriber_sees_it_with_wait_for() {
    reported::tokio_late_subscriber::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn tokio_writer_waits_behind_itself() {
    reported::tokio_parked_writer::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
async fn tokio_writer_gets_the_lock_if_it_drops_the_attempt() {
    reported::tokio_parked_writer::scenario(Version::Fixed).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn tower_charges_twice() {
    reported::tower_double_charge::scenario(Version::Reported).await;
}

#[delay_test(config = WHOLE)]
#[ignore = "long tier"]
async fn tower_charges_once_if_the_bank_is_idempotent() {
    reported::tower_double_charge::scenario(Version::Fixed).await;
}
