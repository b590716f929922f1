//! Multi-Paxos: replicas agree and clients see one machine whoever leads, and the seeded bugs.

use crate::limits::{SEEK, WHOLE};
use delay::{delay_test, time::Duration};
use delay_examples::services::{
    client::{Client, Patience},
    machine::{HashTable, table::Ret},
    multi_paxos::{
        Bug,
        driver::{Links, a_promise_is_kept, put, start, two_lead, two_slots, what_was_missed_is_asked_for},
    },
};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", max_delays = 4)]
async fn two_replicas_lead_one_after_the_other() {
    two_lead(Links::Cut, [1, 1, 0], Bug::None);
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", time = "ordered")]
async fn a_promise_outlasts_a_crash() {
    a_promise_is_kept(Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses")]
async fn a_replica_that_missed_something_asks_for_it() {
    what_was_missed_is_asked_for(Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", max_delays = 1, faults(drop = 1))]
async fn a_message_that_is_lost_does_no_harm() {
    two_slots(Links::All, [1, 0, 0], Bug::None);
}

/// Whatever is lost once is made up for in time.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", faults(drop = 1))]
async fn a_client_is_answered_although_a_message_is_lost() {
    let net = start(Links::Cut, [6, 0, 0], Bug::None);
    // The client asks again while the replica still has ticks before it.
    let patience = Patience { pause: Duration::from_millis(70), attempts: 20 };
    let mut client = Client::<HashTable>::new(net.endpoint("ada"), 0, net.address("r0"), 1, patience);
    assert_eq!(client.call(put("a")).await, Ok(Ret::Done));
}

#[delay_test(config = SEEK, granularity = "macro", expect = "fail")]
async fn x4_a_promise_is_forgotten() {
    two_lead(Links::Cut, [1, 1, 0], Bug::ForgetsPromise);
}

#[delay_test(config = SEEK, time = "ordered", expect = "fail")]
async fn a_promise_is_lost_in_a_crash() {
    a_promise_is_kept(Bug::PromiseNotSynced).await;
}

#[delay_test(config = SEEK, granularity = "macro", expect = "fail")]
async fn m1_a_promise_erases_what_was_accepted() {
    two_lead(Links::Cut, [1, 1, 0], Bug::ErasesAccepted);
}

#[delay_test(config = SEEK, granularity = "macro", expect = "fail")]
async fn m3_a_lower_ballot_is_promised() {
    two_lead(Links::Cut, [1, 1, 0], Bug::PromisesLower);
}

#[delay_test(config = SEEK, explorer = "rr", granularity = "macro", expect = "fail")]
async fn x2_the_first_value_is_taken() {
    two_lead(Links::Cut, [2, 1, 0], Bug::TakesFirstValue);
}

#[delay_test(config = SEEK, granularity = "macro", faults(drop = 1), expect = "fail")]
async fn m5_an_acceptance_counts_for_any_slot() {
    two_slots(Links::Cut, [1, 1, 0], Bug::CountsAnySlot);
}

#[delay_test(config = SEEK, granularity = "macro", faults(drop = 1), expect = "fail")]
async fn m6_a_gap_is_passed() {
    two_slots(Links::All, [1, 0, 0], Bug::AppliesPastGap);
}

#[delay_test(config = SEEK, expect = "fail")]
async fn what_was_accepted_is_taken_for_chosen() {
    what_was_missed_is_asked_for(Bug::NoCatchUp).await;
}
