//! The reliable channel: the protocol by exhaustion, its conformance to its abstraction, a client over both, and the
//! seeded bugs.

use crate::limits::{PATIENT, SEEK, WHOLE};
use delay::{Faults, conformance::Traces, delay_test, monitor::register};
use delay_examples::reliable_channel::{
    Bug, Channel, Progress,
    driver::{abstraction, exactly_once, implementation, payments, send},
};

/// What goes wrong in one execution, apart from acknowledgements that come too late.
const FAULTS: Faults = Faults::NONE.drop(1).duplicate(1);

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", faults(drop = 1, duplicate = 1))]
async fn what_is_sent_arrives_once() {
    exactly_once(2, Bug::None);
}

/// When the network is faster than the sender's patience, two attempts outlast a loss.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", time = "ordered", faults(drop = 1, duplicate = 1))]
async fn a_loss_does_not_break_the_channel() {
    let (mut sender, _arriving) = implementation(Bug::None);
    for value in [10, 20] {
        assert_eq!(sender.send(value).await, Ok(()));
    }
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses")]
async fn a_client_over_the_abstraction() {
    payments(2, abstraction());
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", faults(drop = 1, duplicate = 1))]
async fn the_same_client_over_the_implementation() {
    payments(2, implementation(Bug::None));
}

/// So the safety of every client over the implementation follows from a test over the abstraction.
#[test]
fn the_implementation_does_nothing_its_abstraction_does_not() {
    let allowed = Traces::<Progress>::of(&PATIENT, || async { send(2, abstraction()) });
    let checker = PATIENT.faults(FAULTS);
    let conforms = |bug| {
        checker.check(|| async {
            register(allowed.monitor());
            send(2, implementation(bug));
        })
    };
    let report = conforms(Bug::None);
    report.assert_passed();
    assert!(report.is_complete(), "{}", report.sentences());
    // What a stale acknowledgement leads to is that nothing happens, which conformance does not see.
    for bug in [Bug::DeliversAgain, Bug::GivesUpSilently] {
        let report = conforms(bug);
        assert!(report.failure.is_some(), "{bug:?}: {}", report.sentences());
    }
}

#[delay_test(config = SEEK, mode = "ses", expect = "fail")]
async fn n1_a_value_is_delivered_again() {
    exactly_once(2, Bug::DeliversAgain);
}

#[delay_test(config = SEEK, mode = "ses", time = "ordered", faults(drop = 2), expect = "fail")]
async fn n3_the_sender_gives_up_silently() {
    exactly_once(2, Bug::GivesUpSilently);
}

#[delay_test(config = SEEK, mode = "ses", faults(drop = 1), expect = "fail")]
async fn a_late_acknowledgement_counts_for_the_next_value() {
    exactly_once(2, Bug::CountsStaleAcks);
}

/// The client's own test, over the implementation: N3 is the channel's bug, and shows in the books.
#[delay_test(config = SEEK, mode = "ses", time = "ordered", faults(drop = 2), expect = "fail")]
async fn n3_a_payment_is_confirmed_and_never_booked() {
    payments(2, implementation(Bug::GivesUpSilently));
}
