//! Single-decree Paxos: the correct protocol by exhaustion, and its seeded bugs.

use crate::limits::{PATIENT, SEEK, WHOLE};
use delay::{choose, delay_test};
use delay_examples::paxos::{Bug, driver::consensus};

/// Two proposers that each reach two of three acceptors: the same two, or not.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro")]
async fn two_proposers_agree_across_lost_links() {
    let cut = [[Some(0), Some(0)], [Some(2), Some(0)]][choose(2).await];
    consensus(&cut, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rr", mode = "ses", granularity = "macro", max_delays = 6)]
async fn two_proposers_agree_in_two_rounds() {
    consensus(&[Some(2), Some(0)], 2, Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses+ss", granularity = "macro", max_states = 5_000, samples = 200, max_delays = 8)]
async fn three_proposers_agree() {
    consensus(&[None, None, None], 1, Bug::None).await;
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", expect = "fail")]
async fn x1_a_promise_is_forgotten() {
    consensus(&[None, None], 1, Bug::ForgetsPromise).await;
}

#[delay_test(config = PATIENT, mode = "random", samples = 1_000_000, granularity = "macro", expect = "fail")]
async fn x2_the_first_value_is_taken() {
    consensus(&[Some(2), Some(0), Some(2)], 1, Bug::TakesFirstValue).await;
}

#[delay_test(config = PATIENT, explorer = "rr", mode = "ss", granularity = "macro", max_delays = 4, expect = "fail")]
async fn x4_a_lower_ballot_is_accepted() {
    consensus(&[None, None], 1, Bug::AcceptsLowerBallot).await;
}

#[delay_test(config = SEEK, explorer = "ordered", mode = "ses", expect = "fail")]
async fn x5_what_was_accepted_is_forgotten() {
    consensus(&[None, None], 1, Bug::ForgetsAccepted).await;
}
