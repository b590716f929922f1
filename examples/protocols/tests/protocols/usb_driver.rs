//! The driver of a USB board: the correct one by exhaustion, and its seeded bugs.

use crate::limits::{PART, SEEK, WHOLE};
use delay::delay_test;
use delay_examples::usb_driver::{
    Bug,
    driver::{removal, requests, switches},
};

#[delay_test(config = WHOLE)]
async fn the_switches_are_shown_across_a_power_cycle() {
    switches(2, 1, Bug::None).await;
}

#[delay_test(config = WHOLE)]
async fn a_request_is_completed_across_a_power_cycle() {
    requests(1, 1, Bug::None).await;
}

#[delay_test(config = WHOLE)]
async fn the_cable_may_be_pulled_during_a_request() {
    removal(1, 0, 0, Bug::None).await;
}

#[delay_test(config = WHOLE)]
async fn the_cable_may_be_pulled_while_the_switches_bounce() {
    removal(0, 1, 1, Bug::None).await;
}

#[delay_test(config = PART)]
async fn all_may_happen_at_once() {
    removal(2, 2, 1, Bug::None).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn o2_the_switches_move_while_the_timer_is_stopped() {
    switches(2, 1, Bug::NoChangeWhileStopping).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn o3_a_later_state_meets_the_expiry() {
    switches(2, 1, Bug::LeavesExpiry).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn o4_stop_and_expiry_cross() {
    switches(2, 1, Bug::NoExpiryWhileStopping).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn a_cancelled_request_is_completed_twice() {
    requests(1, 1, Bug::CompletesOnCancel).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn a_transfer_outlasts_the_power() {
    requests(1, 1, Bug::PowersDownEarly).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn a_request_is_left_behind_by_a_removal() {
    removal(1, 0, 0, Bug::PurgesEarly).await;
}
