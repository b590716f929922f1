//! A delaying explorer that decides when things go wrong: nothing before the chain has stabilised, then two neighbours at once.
//!
//! Source of the scenario: the customised explorer in section 6.3 of Desai, Qadeer, Seshia, "Systematic testing of
//! asynchronous reactive systems", FSE 2015.

#[path = "../explorers/once_stable.rs"]
mod once_stable;

use crate::limits::{PATIENT, SEEK};
use delay::{Faults, Report, delay_test, explorer::check_soundness};
use delay_examples::chain_replication::{Bug, driver::outlasts_crashes};
use once_stable::OnceStable;

/// The master mends one failure after the other, and waits for a server that may have failed meanwhile.
async fn two_may_crash() {
    outlasts_crashes(4, 2, Bug::None).await;
}

#[test]
fn it_is_sound() {
    check_soundness(OnceStable::default).expect("iterated delay brings up every enabled process");
}

#[delay_test(config = SEEK, explorer = OnceStable::default(), faults(crash = 2), expect = "fail")]
async fn two_neighbours_crash_at_once() {
    two_may_crash().await;
}

#[test]
fn it_needs_fewer_states_than_the_explorers_that_do_not_know_the_scenario() {
    let checker = PATIENT.faults(Faults::NONE.crash(2)).max_states(200_000);
    let states = |report: Report| {
        println!("{}", report.sentences());
        report.coverage.states
    };
    let customised = states(checker.check_with(|_| OnceStable::default(), two_may_crash));
    for name in ["rr", "rtc", "prr"] {
        assert!(customised < states(checker.explorer(name).check(two_may_crash)), "{name}");
    }
}
