//! Incidents come first in a program that never ends, combine lasting conditions, and may exceed `max_delays`.

use delay::{
    BeyondBound, Checker, Faults, Mode,
    net::{Delivery, Network},
    node::Node,
    sync::watch,
    task,
    time::{Duration, sleep, timeout},
};
use delay_explorers::search::strategies::{Part, Parts};
use delay_formats::limits::RUN_ON_STEPS;

const TICK: Duration = Duration::from_millis(100);
const BOUNDED: Checker = Checker::new().mode(Mode::Ses).max_delays(1).max_states(2_000);

/// Starts a node that sends the numbers 0, 1, 2 and so on to the endpoint "watcher".
fn start_sender(net: &Network<u32>, name: &'static str) {
    let net = net.clone();
    Node::start(name, move || {
        let net = net.clone();
        async move {
            let endpoint = net.endpoint(name);
            for number in 0..u32::MAX {
                _ = endpoint.send(net.address("watcher"), number).await;
                sleep(TICK).await;
            }
        }
    });
}

/// Fails at the third timeout, and each timeout costs a delay.
async fn three_timeouts() {
    let net = Network::new(Delivery::PerSender);
    start_sender(&net, "sender");
    let (mut endpoint, mut missed) = (net.endpoint("watcher"), 0);
    task::spawn(async move {
        loop {
            missed += u32::from(timeout(2 * TICK, endpoint.recv()).await.is_err());
            assert!(missed < 3, "the watcher gives up");
        }
    });
    task::yield_now().await;
}

#[test]
fn a_shallow_bug_costs_less_than_the_warm_up_and_the_default_schedule_of_the_baseline() {
    let mut steps = [1, 2, 3, 4, 5].map(|seed| {
        let measured = Checker::new().seed(seed).measure(three_timeouts);
        assert!(measured.report.is_failure());
        measured.steps
    });
    steps.sort_unstable();
    assert!(steps[2] < 2 * u64::from(RUN_ON_STEPS), "{steps:?}");
}

#[test]
fn one_node_restarts_while_another_is_slow() {
    let checker = Checker::new().faults(Faults::NONE.crash(1).restart(1)).parts(Parts::only(Part::Incidents));
    let measured = checker.measure(async || {
        let net = Network::new(Delivery::PerSender);
        start_sender(&net, "restarted");
        start_sender(&net, "slow");
        let (mut endpoint, mut latest) = (net.endpoint("watcher"), [0; 2]);
        task::spawn(async move {
            loop {
                let mail = endpoint.recv().await;
                let sender = usize::from(mail.from == net.address("slow"));
                assert!((sender, mail.message) != (0, 0) || latest[0] < latest[1] + 3, "no sender is up to date");
                latest[sender] = mail.message;
            }
        });
    });
    assert!(measured.report.failure.unwrap().violation.to_string().contains("no sender is up to date"));
}

#[test]
fn each_node_in_turn_is_left_out_of_a_quorum() {
    const NAMES: [&str; 3] = ["a", "b", "c"];
    let measured = Checker::new().parts(Parts::only(Part::Incidents)).measure(async || {
        let net = Network::new(Delivery::PerSender);
        for name in NAMES {
            start_sender(&net, name);
        }
        let (mut endpoint, mut latest, mut was_behind) = (net.endpoint("watcher"), [0; 3], [false; 3]);
        task::spawn(async move {
            loop {
                let mail = endpoint.recv().await;
                let sender = NAMES.iter().position(|name| mail.from == net.address(name)).unwrap();
                latest[sender] = mail.message;
                was_behind[sender] |= latest.iter().filter(|other| **other >= mail.message + 2).count() == 2;
                assert!(was_behind != [true; 3], "each sender has missed two rounds");
            }
        });
    });
    assert!(measured.report.failure.unwrap().violation.to_string().contains("each sender has missed"));
}

#[test]
fn a_failure_beyond_the_bound_replays_and_leaves_the_claim_as_it_is() {
    let [off, warned, denied] = [BeyondBound::Off, BeyondBound::Warn, BeyondBound::Deny]
        .map(|level| BOUNDED.beyond_bound(level).check(three_timeouts));
    assert!(!off.is_failure() && !warned.is_failure());
    let claims = [&off, &warned].map(|report| report.summary().split(';').next().unwrap().to_owned());
    assert!(claims[0] == claims[1] && claims[0].starts_with("no failure found"), "{claims:?}");
    let trace = denied.failure.expect("the risk is denied").trace;
    assert!(trace.delays >= 3);
    assert_eq!(BOUNDED.replay(&trace, three_timeouts), trace);
}

/// Fails if the body stalls while its successor sleeps for 800 ms, in so many `ticks`.
async fn lease(ticks: u32, is_endless: bool) {
    let (give, owner) = watch::channel("a");
    task::spawn(async move {
        for _ in 0..ticks {
            sleep(8 * TICK / ticks).await;
        }
        give.send_replace("b");
        if is_endless {
            loop {
                sleep(TICK).await;
            }
        }
    });
    sleep(TICK / 2).await;
    assert!(*owner.borrow() == "a", "a writes after its lease");
}

#[test]
fn one_stall_counts_once_however_many_timers_fire_meanwhile() {
    for is_endless in [false, true] {
        for ticks in [1, 8] {
            let failure = BOUNDED.check(|| lease(ticks, is_endless)).failure.expect("one stall is within the bound");
            assert_eq!((failure.trace.delays, failure.story.deviation_count), (ticks.into(), 1));
        }
        for level in [BeyondBound::Warn, BeyondBound::Off] {
            assert!(!BOUNDED.beyond_bound(level).check(|| lease(8, is_endless)).is_failure());
        }
    }
}

#[test]
fn one_late_message_counts_once_however_many_others_overtake_it() {
    let report = BOUNDED.check(async || {
        let net = Network::new(Delivery::PerSender);
        start_sender(&net, "ticker");
        let (mut endpoint, other) = (net.endpoint("watcher"), net.endpoint("other"));
        _ = other.send(net.address("watcher"), u32::MAX).await;
        task::spawn(async move {
            for overtaken in 0.. {
                if endpoint.recv().await.message == u32::MAX {
                    break;
                }
                assert!(overtaken < 4, "the message is late");
            }
            loop {
                endpoint.recv().await;
            }
        });
    });
    let failure = report.failure.expect("one late message is within the bound");
    assert!(failure.trace.delays > 1 && failure.story.deviation_count == 1, "{}", failure.trace.delays);
}

#[test]
fn a_crash_and_its_restart_count_once() {
    let checker = BOUNDED.faults(Faults::NONE.crash(1).restart(1)).parts(Parts::only(Part::Incidents));
    let report = checker.check(async || {
        let net = Network::new(Delivery::PerSender);
        start_sender(&net, "sender");
        let (mut endpoint, mut next) = (net.endpoint("watcher"), 0);
        task::spawn(async move {
            loop {
                // While this timer runs, the default schedule never restarts the sender.
                let Ok(mail) = timeout(2 * TICK, endpoint.recv()).await else { continue };
                assert_eq!(mail.message, next, "the sender starts again");
                next += 1;
            }
        });
    });
    let story = report.failure.expect("one crash is within the bound").story;
    assert_eq!((story.deviations.len(), story.deviation_count), (2, 1));
}

#[test]
fn no_sample_exceeds_a_bound_of_zero() {
    assert!(!BOUNDED.max_delays(0).beyond_bound(BeyondBound::Deny).check(three_timeouts).is_failure());
}

#[test]
fn a_failure_within_the_bound_is_still_found_after_a_risk() {
    let report = BOUNDED.beyond_bound(BeyondBound::Warn).check(async || {
        three_timeouts().await;
        task::spawn(async {
            for _ in 0..1_000 {
                sleep(TICK).await;
            }
            assert_eq!(delay::choose(2).await, 0, "a late choice");
        });
    });
    assert!(report.failure.unwrap().violation.to_string().contains("a late choice"));
}
