//! Chain replication: the correct protocol by exhaustion, and its seeded bugs.

use crate::limits::{PATIENT, SAMPLE, SEEK, WHOLE};
use delay::{choose, delay_test};
use delay_examples::chain_replication::{
    Bug,
    driver::{outlasts_crashes, survives},
};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses")]
async fn any_of_two_servers_may_fail() {
    survives(2, choose(2).await, 2, Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rr", mode = "ses")]
async fn any_of_three_servers_may_fail() {
    survives(3, choose(3).await, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "ordered", mode = "ses", max_delays = 4)]
async fn any_of_three_servers_may_fail_between_updates() {
    survives(3, choose(3).await, 3, Bug::None).await;
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", expect = "fail")]
async fn c2_the_middle_fails_and_nothing_is_under_way() {
    survives(3, 1, 1, Bug::IndexesEmptySent).await;
}

#[delay_test(config = SEEK, explorer = "rr", mode = "ses", expect = "fail")]
async fn c5_an_update_of_the_failed_server_arrives_again() {
    survives(3, 1, 1, Bug::TakesFromAnybody).await;
}

#[delay_test(config = SAMPLE, explorer = "prr", max_delays = 3, expect = "fail")]
async fn c6_the_head_answers_from_a_register_it_never_wrote() {
    survives(2, 1, 1, Bug::HeadForgets).await;
}

#[delay_test(config = SAMPLE, explorer = "rtc", mode = "ses+ss", max_delays = 4, max_states = 100, expect = "fail")]
async fn c8_a_server_without_updates_keeps_silent() {
    survives(3, 1, 1, Bug::SilentIfEmpty).await;
}

#[delay_test(config = SEEK, explorer = "ordered", mode = "ses", expect = "fail")]
async fn c11_the_new_tail_does_not_answer() {
    survives(2, 1, 1, Bug::KeepsSent).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn c4_a_repeated_acknowledgement_removes_another_update() {
    survives(3, 1, 2, Bug::RemovesOldest).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn c7_the_client_reads_from_the_old_tail() {
    survives(2, 1, 1, Bug::KeepsOldTail).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn the_head_confirms_an_update_that_is_under_way() {
    survives(4, 3, 1, Bug::ConfirmsEarly).await;
}

#[delay_test(config = PATIENT, mode = "pb", faults(crash = 1), expect = "fail")]
#[ignore = "weekly tier"]
async fn the_count_of_updates_overflows_in_a_repair() {
    outlasts_crashes(3, 260, Bug::CountsInAByte).await;
}

#[ignore = "weekly tier"]
#[delay_test(config = PATIENT, faults(crash = 1), expect = "fail")]
async fn a_retry_comes_after_the_history_was_compacted() {
    outlasts_crashes(3, 260, Bug::CompactsRequests).await;
}
