//! A tour of the example protocols: `cargo xdelay test -p delay-tour --profile dev`.
//!
//! Each is searched twice in the same scenario: as it should be, and with a seeded bug that the search must find.
//! `examples/protocols/tests/protocols/` has larger scenarios and all the bugs.

#[path = "../protocols/src/chain_replication/mod.rs"]
pub mod chain_replication;
#[path = "../protocols/src/dispatcher/mod.rs"]
pub mod dispatcher;
#[path = "../protocols/src/failure_detector/mod.rs"]
pub mod failure_detector;
#[path = "../protocols/src/paxos/mod.rs"]
pub mod paxos;
#[path = "../protocols/src/raft/mod.rs"]
pub mod raft;
#[path = "../protocols/src/reliable_channel/mod.rs"]
pub mod reliable_channel;
#[path = "../protocols/src/replicated_commit/mod.rs"]
pub mod replicated_commit;
#[path = "../protocols/src/ring_election/mod.rs"]
pub mod ring_election;
#[path = "../protocols/src/timer_client/mod.rs"]
pub mod timer_client;
#[path = "../protocols/src/two_phase_commit/mod.rs"]
pub mod two_phase_commit;
#[path = "../protocols/src/usb_driver/mod.rs"]
pub mod usb_driver;

use delay::{Checker, Inconclusive, Mode, delay_test, net::Delivery, time::Duration};

/// An exhaustive search that must finish, however slow the machine is.
const WHOLE: Checker = Checker::new().mode(Mode::Ses).budget(Duration::from_hours(1)).inconclusive(Inconclusive::Deny);

#[delay_test(explorer = "rtc", mode = "ses", max_delays = 3)]
async fn commit_is_atomic() {
    two_phase_commit::driver::commit(Delivery::PerSender, 2, 1, two_phase_commit::Bug::None).await;
}

#[delay_test(explorer = "rtc", mode = "ses", max_delays = 3, expect = "fail")]
async fn commit_counts_a_vote_twice() {
    two_phase_commit::driver::commit(Delivery::PerSender, 2, 1, two_phase_commit::Bug::CountsVotesTwice).await;
}

#[delay_test(config = WHOLE)]
async fn chain_outlasts_a_server() {
    chain_replication::driver::survives(3, 1, 1, chain_replication::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn chain_repeats_an_update() {
    chain_replication::driver::survives(3, 1, 1, chain_replication::Bug::TakesFromAnybody).await;
}

#[delay_test(config = WHOLE, max_delays = 3)]
async fn dispatcher_serves_each_request_once() {
    dispatcher::driver::dispatches(2, dispatcher::Bug::None);
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn dispatcher_serves_a_request_twice() {
    dispatcher::driver::dispatches(2, dispatcher::Bug::SendsAllAgain);
}

#[delay_test(config = WHOLE, granularity = "macro", faults(crash = 1))]
async fn detector_finds_the_dead() {
    failure_detector::driver::detects(&["n1"], failure_detector::Bug::None);
}

#[delay_test(config = WHOLE, granularity = "macro", faults(crash = 1), expect = "fail")]
async fn detector_tells_nobody() {
    failure_detector::driver::detects(&["n1"], failure_detector::Bug::KeepsItToItself);
}

#[delay_test(config = WHOLE, max_delays = 3)]
async fn paxos_agrees() {
    paxos::driver::consensus(&[None, None], 1, paxos::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn paxos_forgets_a_promise() {
    paxos::driver::consensus(&[None, None], 1, paxos::Bug::ForgetsPromise).await;
}

#[delay_test(config = WHOLE, max_delays = 3)]
async fn raft_elects_one_leader() {
    raft::driver::elections(3, 2, raft::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn raft_votes_twice() {
    raft::driver::elections(3, 2, raft::Bug::ForgetsVote).await;
}

#[delay_test(config = WHOLE, faults(drop = 1))]
async fn channel_delivers_once() {
    reliable_channel::driver::exactly_once(2, reliable_channel::Bug::None);
}

#[delay_test(config = WHOLE, faults(drop = 1), expect = "fail")]
async fn channel_delivers_twice() {
    reliable_channel::driver::exactly_once(2, reliable_channel::Bug::DeliversAgain);
}

#[delay_test(config = WHOLE, max_delays = 3)]
async fn replicated_commit_is_atomic() {
    replicated_commit::driver::over_single_nodes(2, replicated_commit::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn replicated_commit_skips_a_participant() {
    replicated_commit::driver::over_single_nodes(2, replicated_commit::Bug::SkipsLast).await;
}

#[delay_test(config = WHOLE)]
async fn ring_elects_one_leader() {
    ring_election::driver::election(Delivery::Unordered, &[1, 2, 3], ring_election::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn ring_elects_two_leaders() {
    ring_election::driver::election(Delivery::Unordered, &[1, 2, 3], ring_election::Bug::TrustsOrder).await;
}

#[delay_test(config = WHOLE)]
async fn timer_fires_or_is_cancelled() {
    timer_client::driver::ask(1, timer_client::driver::on_clock, timer_client::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn timer_fires_while_it_is_cancelled() {
    timer_client::driver::ask(1, timer_client::driver::on_clock, timer_client::Bug::CannotFireNow).await;
}

#[delay_test(config = WHOLE, max_delays = 3)]
async fn usb_completes_a_request_once() {
    usb_driver::driver::requests(1, 1, usb_driver::Bug::None).await;
}

#[delay_test(config = WHOLE, expect = "fail")]
async fn usb_completes_a_request_twice() {
    usb_driver::driver::requests(1, 1, usb_driver::Bug::CompletesOnCancel).await;
}
