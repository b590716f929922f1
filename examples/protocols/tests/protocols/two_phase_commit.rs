//! Two-phase commit: the correct protocol by exhaustion, and its seeded bugs.

use crate::limits::{PATIENT, SAMPLE, SEEK, WHOLE};
use delay::{delay_test, net::Delivery};
use delay_examples::two_phase_commit::{Bug, Decision, accounts::transfer, driver::commit};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses")]
async fn a_transaction_is_atomic() {
    commit(Delivery::Unordered, 2, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rr", mode = "ses", max_delays = 4)]
async fn two_transactions_are_atomic() {
    commit(Delivery::Unordered, 2, 2, Bug::None).await;
}

/// As far as it goes state by state, then samples from there.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses+ss", max_states = 5_000, samples = 200, max_delays = 8)]
async fn three_transactions_are_atomic() {
    commit(Delivery::Unordered, 2, 3, Bug::None).await;
}

/// The bank of `src/bin/two_phase_on_tokio.rs`, in all its executions.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro")]
async fn nobody_spends_what_is_not_there() {
    assert_eq!(transfer(100, 170).await, Decision::Abort);
}

#[delay_test(config = SEEK, explorer = "prr", mode = "ses", expect = "fail")]
async fn t1_a_stale_vote_counts_for_the_next_transaction() {
    commit(Delivery::Unordered, 2, 2, Bug::CountsStaleVotes).await;
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", expect = "fail")]
async fn t2_a_vote_counts_twice() {
    commit(Delivery::PerSender, 2, 1, Bug::CountsVotesTwice).await;
}

#[delay_test(config = SAMPLE, explorer = "rtc", max_delays = 4, expect = "fail")]
async fn t3_the_last_vote_is_not_waited_for() {
    commit(Delivery::PerSender, 2, 1, Bug::CommitsEarly).await;
}

#[delay_test(config = PATIENT, mode = "random", samples = 1_000_000, expect = "fail")]
async fn t6_a_transaction_overtakes_the_last_decision() {
    commit(Delivery::Unordered, 2, 2, Bug::KeepsOneTransaction).await;
}
