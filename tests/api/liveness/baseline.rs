//! The baseline: what a pass needs, how far its executions run, and what the result says of it.

use delay::{
    Checker, Faults, Mode, Report, Stop, Time,
    net::{Delivery, Link, Network},
    node::Node,
    task,
    time::{Duration, Instant, sleep, timeout},
};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1));
/// The search ends almost as soon as its baseline does.
const BASELINE: Checker = PATIENT.max_states(1);

const TICK: Duration = Duration::from_millis(100);

fn tick() {
    task::spawn(async {
        loop {
            sleep(TICK).await;
        }
    });
}

/// A client renews its lease with requests that time out after the lease has run out.
async fn lease(length: Duration, request_timeout: Duration) {
    let net = Network::new(Delivery::PerSender);
    let (mut client, mut server) = (net.endpoint("client"), net.endpoint("server"));
    let address = server.address();
    tick();
    task::spawn(async move {
        loop {
            let from = server.recv().await.from;
            server.send(from, ()).await.ok();
        }
    });
    task::spawn(async move {
        loop {
            let expiry = Instant::now() + length;
            client.send(address, ()).await.ok();
            timeout(request_timeout, client.recv()).await.ok();
            assert!(Instant::now() < expiry, "the lease has run out");
            sleep(TICK).await;
        }
    });
    task::yield_now().await;
}

fn passes(report: &Report) -> bool {
    !report.is_failure() && report.coverage.doubt(&report.stop).is_none()
}

#[test]
#[ignore = "long tier"]
fn an_execution_goes_on_until_the_longest_wait_is_over() {
    let lossy = BASELINE.faults(Faults::NONE.drop(1)).time(Time::Ordered);
    let (short, long) = (Duration::from_mins(1), Duration::from_mins(2));
    for checker in [lossy, lossy.explorer("rtc").mode(Mode::Ses).max_delays(1)] {
        assert!(checker.check(|| lease(short, long)).is_failure());
        let fixed = checker.check(|| lease(long, short));
        assert!(passes(&fixed) && !fixed.summary().contains("did not end within"), "{}", fixed.sentences());
    }
    assert!(!lossy.max_delays(0).check(|| lease(short, long)).is_failure(), "a loss costs a delay");
}

#[test]
fn a_pass_names_the_wait_that_the_limit_on_steps_cut_short() {
    let line = line!() + 3;
    let report = BASELINE.time(Time::Ordered).check(|| async {
        tick();
        task::spawn(sleep(Duration::from_hours(1)));
        delay::flip().await;
    });
    let words = format!("the wait of 3600s at {}:{line} did not end within 8,192 steps", file!());
    assert!(passes(&report) && report.summary().lines().next().unwrap().ends_with(&words), "{}", report.summary());
}

#[test]
fn a_max_steps_that_cuts_the_baseline_short_is_no_pass() {
    let report = BASELINE.max_steps(100).check(|| async {
        tick();
        tick();
        task::spawn(sleep(Duration::from_mins(1)));
    });
    assert!(!passes(&report) && report.summary().ends_with("raise `max_steps`"), "{}", report.summary());
}

/// The crash is the last of many choices, and it has to come between two particular lines.
#[test]
fn a_node_crashes_at_each_place_in_its_code() {
    for unsafe_line in 0..3 {
        let report = BASELINE.faults(Faults::NONE.crash(1)).check(move || async move {
            (0..8).for_each(|_| tick());
            let (lines, mut seen) = delay::sync::watch::channel(None);
            let node = Node::start("writer", move || {
                let lines = lines.clone();
                async move {
                    lines.send_replace(Some(0));
                    sleep(TICK).await;
                    lines.send_replace(Some(1));
                    sleep(TICK).await;
                    lines.send_replace(Some(2));
                    sleep(TICK).await;
                    lines.send_replace(None);
                }
            });
            task::spawn(async move {
                node.down().await;
                assert_ne!(*seen.borrow_and_update(), Some(unsafe_line));
            });
        });
        assert!(report.is_failure(), "line {unsafe_line}: {}", report.sentences());
    }
}

static TICKS: AtomicU64 = AtomicU64::new(0);

/// On the injected clock, the warm-up and the baseline of this program take between ten and thirty seconds.
#[test]
fn the_baseline_counts_against_a_budget_only_if_one_is_set() {
    let check = |checker: Checker| {
        TICKS.store(0, Relaxed);
        checker.max_states(1).clock(|| Duration::from_micros(600 * TICKS.load(Relaxed))).check(|| async {
            for _ in 0..2 {
                task::spawn(async {
                    loop {
                        sleep(TICK).await;
                        TICKS.fetch_add(1, Relaxed);
                    }
                });
            }
        })
    };
    let bare = check(Checker::new());
    assert!(passes(&bare), "{}", bare.sentences());
    let limited = check(Checker::new().budget(Duration::from_secs(10)));
    assert!(!passes(&limited) && limited.stop == Stop::Time, "{}", limited.sentences());
    assert!(limited.summary().contains("raise `budget`"), "{}", limited.summary());
}

#[test]
fn a_link_that_an_unfinished_search_has_not_matched_is_no_error() {
    let report = BASELINE.check(|| async {
        let net =
            Network::<()>::builder(Delivery::PerSender).link(Link::to("nobody").faults(Faults::NONE.drop(1))).build();
        let (client, server) = (net.endpoint("client"), net.endpoint("server"));
        tick();
        client.send(server.address(), ()).await.ok();
    });
    assert!(report.stop == Stop::States && !passes(&report), "{}", report.sentences());
    assert!(report.summary().contains("no message has matched"), "{}", report.summary());
}

#[test]
fn only_a_test_without_endless_is_advised_to_set_it() {
    let polls = || async {
        tick();
        while std::hint::black_box(true) {
            sleep(TICK).await;
        }
    };
    let checker = BASELINE.max_steps(10_000);
    let (plain, endless) = (checker.check(polls), checker.endless(true).check(polls));
    assert!(!passes(&plain) && plain.summary().contains("`endless = true`"), "{}", plain.summary());
    assert!(passes(&endless) && !endless.summary().contains("`endless = true`"), "{}", endless.summary());
}
