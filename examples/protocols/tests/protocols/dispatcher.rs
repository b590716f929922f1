//! A dispatcher while the membership changes twice: the correct protocol by exhaustion, its conformance to what clients
//! rely on, and the seeded bugs.

use crate::limits::{PATIENT, SEEK, WHOLE};
use delay::{conformance::Traces, delay_test, monitor::register, task};
use delay_examples::dispatcher::{
    Bug, Service, abstraction,
    driver::{client, dispatch, dispatches},
};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro")]
async fn each_request_is_carried_out_once() {
    dispatches(2, Bug::None);
}

/// So clients can be tested with somebody who answers.
#[test]
fn it_does_nothing_its_abstraction_does_not() {
    let allowed = Traces::<Service>::of(&PATIENT, || async {
        let net = client(2);
        task::spawn_named("dispatcher", abstraction::serve(net.endpoint("dispatcher")));
    });
    let report = PATIENT.granularity(delay::Granularity::Macro).check(|| async {
        register(allowed.monitor());
        dispatch(2, Bug::None);
    });
    report.assert_passed();
    assert!(report.is_complete(), "{}", report.sentences());
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", expect = "fail")]
async fn an_older_membership_is_taken() {
    dispatches(2, Bug::TakesOlderMembership);
}

#[delay_test(config = SEEK, explorer = "rr", mode = "ses", expect = "fail")]
async fn a_refused_request_is_forgotten() {
    dispatches(2, Bug::ForgetsRefused);
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", expect = "fail")]
async fn a_request_is_carried_out_by_two_replicas() {
    dispatches(2, Bug::SendsAllAgain);
}
