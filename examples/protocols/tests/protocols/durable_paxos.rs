//! Paxos with acceptors that crash and start again: the correct protocol, and its seeded bugs.

use crate::limits::{SEEK, WHOLE};
use delay::delay_test;
use delay_examples::durable_paxos::{Bug, driver::consensus};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro")]
async fn proposers_agree_although_an_acceptor_starts_again() {
    consensus(1, Bug::None);
}

#[delay_test(config = SEEK, mode = "ses", granularity = "macro", expect = "fail")]
async fn a_promise_is_lost_in_a_crash() {
    consensus(1, Bug::PromiseNotSynced);
}

#[delay_test(config = SEEK, mode = "ses", granularity = "macro", expect = "fail")]
async fn an_accepted_value_is_lost_in_a_crash() {
    consensus(1, Bug::AcceptanceNotSynced);
}

#[delay_test(config = SEEK, mode = "ses", granularity = "macro", expect = "fail")]
async fn an_accepted_value_was_never_stored() {
    consensus(1, Bug::StoresPromisesOnly);
}
