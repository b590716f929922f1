//! Scripted faults: a link drops or holds its first matching message in every execution, without a search for the fault.

use super::outcomes::{Outcomes, drain, outcomes, visited};
use delay::{
    Cache, Checker, End, Execution, Faults, Granularity, Mode, Payload, Reduction, Report, Time, Waiting, flip,
    net::{Delivery, Link, Network},
    node::Node,
    sync::{oneshot, watch},
    task, time,
};
use delay_formats::{
    coverage::{Corner, Doubt},
    trace::text,
};
use delay_harness::harness::failure;
use std::{collections::BTreeSet, future::pending, time::Duration};

fn network(delivery: Delivery, links: impl IntoIterator<Item = Link<u32>>) -> Network<u32> {
    links.into_iter().fold(Network::builder(delivery).payload(Payload::visible()), delay::net::Builder::link).build()
}

fn odd() -> Link<u32> {
    Link::to("receiver").when(|_, _, number| number % 2 == 1)
}

async fn pause(millis: u64) {
    time::sleep(Duration::from_millis(millis)).await;
}

/// What a receiver gets of 1, 2 and 3.
fn received(faults: Faults, links: fn() -> Vec<Link<u32>>) -> Vec<String> {
    outcomes(Checker::new().faults(faults), move |all| async move {
        let net = network(Delivery::PerSender, links());
        let (mut receiver, sender) = (net.endpoint("receiver"), net.endpoint("sender"));
        for number in 1..=3 {
            sender.send(receiver.address(), number).await.unwrap();
        }
        all.note(&drain(&mut receiver).await);
    })
}

#[test]
fn each_script_hits_one_message_in_every_execution() {
    assert_eq!(received(Faults::NONE, || vec![odd().drop_once()]), ["[2, 3]"]);
    assert_eq!(received(Faults::NONE, || vec![odd().drop_once(), odd().drop_once()]), ["[2]"]);
    assert_eq!(received(Faults::NONE, || vec![odd().hold_until(pause(1))]), ["[2, 3, 1]"]);
    assert_eq!(received(Faults::NONE, || vec![odd().hold_until(pause(2)), odd().hold_until(pause(1))]), ["[2, 3, 1]"]);
    assert_eq!(received(Faults::NONE, || vec![odd().hold_until(async {})]), ["[1, 2, 3]", "[2, 1, 3]", "[2, 3, 1]"]);
}

#[test]
fn a_script_leaves_other_messages_to_their_budgets() {
    assert_eq!(received(Faults::NONE.drop(1), || vec![odd().drop_once()]), ["[2, 3]", "[2]", "[3]"]);
    assert_eq!(received(Faults::NONE, || vec![odd().drop_once().faults(Faults::NONE.drop(1))]), ["[2, 3]", "[2]"]);
}

#[test]
fn a_send_that_is_never_polled_does_not_use_the_script_up() {
    let seen = outcomes(Checker::new(), |all| async move {
        let net = network(Delivery::Fifo, [odd().drop_once()]);
        let (mut receiver, sender) = (net.endpoint("receiver"), net.endpoint("sender"));
        drop(sender.send(receiver.address(), 1));
        sender.send(receiver.address(), 3).await.unwrap();
        all.note(&drain(&mut receiver).await);
    });
    assert_eq!(seen, ["[]"]);
}

#[test]
#[should_panic(expected = "has a script already")]
fn a_link_has_one_script() {
    drop(odd().drop_once().hold_until(pending()));
}

/// Two senders race for a script. The first sends 0 and 1, the second 3. A held message waits until two others were received.
async fn race(holds: bool, payload: Payload<u32>, all: Outcomes) {
    let (release, released) = oneshot::channel();
    let link = if holds { odd().hold_until(async { released.await.unwrap() }) } else { odd().drop_once() };
    let net = Network::builder(Delivery::PerSender).payload(payload).link(link).build();
    let mut receiver = net.endpoint("receiver");
    for (name, numbers) in [("first", &[0, 1][..]), ("second", &[3])] {
        let (sender, to) = (net.endpoint(name), receiver.address());
        task::spawn_named(name, async move {
            task::yield_now().await;
            for number in numbers {
                sender.send(to, *number).await.unwrap();
            }
        });
    }
    let mut seen = vec![receiver.recv().await, receiver.recv().await];
    if holds {
        release.send(()).unwrap();
        seen.push(receiver.recv().await);
    }
    all.note(&seen.iter().map(|it| format!("{} {}", it.from, it.message)).collect::<Vec<_>>().join(", "));
}

#[test]
fn every_search_sees_each_sender_win_the_race_for_a_script() {
    let dropped = ["first 0, first 1", "first 0, second 3", "second 3, first 0"];
    let held = ["first 0, first 1, second 3", "first 0, second 3, first 1", "second 3, first 0, first 1"];
    // Without the closing samples, which could hide what the search itself misses.
    let checker = Checker::new().probes(false);
    let checkers = [
        checker.granularity(Granularity::Op).cache(Cache::Off).execution(Execution::Live),
        checker.execution(Execution::Live),
        checker,
        checker.as_if_large(),
        checker.granularity(Granularity::Macro),
        checker.reduction(Reduction::Dpor),
        checker.explorer("rr").jobs(2),
    ];
    for (holds, expected) in [(false, dropped), (true, held)] {
        let expected: BTreeSet<String> = expected.iter().map(|outcome| format!("{outcome:?}")).collect();
        for (number, checker) in checkers.into_iter().enumerate() {
            for payload in [Payload::visible(), Payload::opaque()] {
                let seen = visited(checker, |all| race(holds, payload, all));
                assert_eq!(seen, expected, "checker {number}, {payload:?}");
            }
        }
    }
}

#[test]
fn learned_steps_visit_the_states_that_live_ones_do() {
    for holds in [false, true] {
        let [learned, live] = [Execution::Learned, Execution::Live].map(|execution| {
            let checker = Checker::new().granularity(Granularity::Op).execution(execution);
            checker.check(|| race(holds, Payload::visible(), Outcomes::default())).coverage
        });
        assert_eq!((learned.states, learned.transitions), (live.states, live.transitions));
        assert_eq!(learned.totals.beyond_learning, 0);
    }
}

#[test]
fn a_held_message_outlives_the_crashes_of_its_sender_and_its_receiver() {
    let seen = outcomes(Checker::new(), |all| async move {
        let net = network(Delivery::PerSender, [odd().hold_until(pause(5))]);
        let (here, there) = (net.clone(), net.clone());
        let receiver = Node::start("receiver", move || {
            let (net, all) = (there.clone(), all.clone());
            async move { all.note(&drain(&mut net.endpoint("receiver")).await) }
        });
        let sender = Node::start("sender", move || {
            let net = here.clone();
            async move { net.endpoint("sender").send(net.address("receiver"), 1).await.unwrap() }
        });
        pause(1).await;
        sender.crash().await;
        receiver.crash().await;
        receiver.restart().await;
    });
    assert_eq!(seen, ["[1]"]);
}

/// An acknowledgement of term 1 arrives in term 2.
async fn stale_acknowledgement(holds: bool) {
    let (term, mut current) = watch::channel(1);
    let next_term = async move { drop(current.wait_for(|term| *term == 2).await) };
    let net = network(Delivery::PerSender, [if holds { odd().hold_until(next_term) } else { odd().drop_once() }]);
    let (mut leader, follower) = (net.endpoint("receiver"), net.endpoint("follower"));
    follower.send(leader.address(), 1).await.unwrap();
    term.send_replace(2);
    assert_eq!(leader.recv().await.message, 2, "stale");
}

#[test]
fn a_scripted_failure_needs_no_delay_and_is_reported_and_replayed() {
    let lost = ["main sends 1 in vain to receiver", "faults loses 1 to receiver, as scripted"];
    let held = ["faults holds back 1 to receiver, as scripted", "faults releases 1 to receiver, as scripted"];
    for (holds, violation, lines) in [(false, "deadlock", lost), (true, "panic", held)] {
        for checker in [Checker::new().max_delays(0), Checker::new().mode(Mode::Random).samples(1)] {
            let found = checker.check(|| stale_acknowledgement(holds)).failure.unwrap();
            assert_eq!((found.violation.kind(), found.trace.delays), (violation, 0));
            let report = failure::report(&found, "found", None);
            let squeezed = report.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(lines.iter().all(|line| squeezed.contains(&format!("{line} {}", file!()))), "{report}");
            let saved = text::parse(&text::print(&found.trace)).unwrap();
            assert_eq!(Checker::new().replay(&saved, || stale_acknowledgement(holds)), found.trace);
        }
    }
}

/// Sends one message, beside a task that gives the search a choice.
async fn send_one(link: Link<u32>, number: u32) {
    let net = network(Delivery::Fifo, [link]);
    let (mut receiver, sender) = (net.endpoint("receiver"), net.endpoint("sender"));
    task::spawn(task::yield_now());
    sender.send(receiver.address(), number).await.unwrap();
    drain(&mut receiver).await;
}

fn doubt(report: &Report) -> Option<Doubt> {
    assert!(!report.is_failure(), "{:?}", report.failure);
    report.coverage.doubt(&report.stop)
}

#[test]
fn a_script_that_no_message_reaches_is_an_error() {
    for script in [|| odd().drop_once(), || odd().hold_until(pending())] {
        let report = Checker::new().check(|| send_one(script(), 2));
        let stop = format!("{:?}", report.stop);
        assert!(
            stop.starts_with("Impossible") && stop.contains("scripted link to receiver with a predicate"),
            "{stop}"
        );
    }
}

#[test]
fn a_message_that_is_never_released_leaves_the_test_open() {
    let released = Checker::new().time(Time::Ordered).check(|| send_one(odd().hold_until(pause(1)), 1));
    assert!(doubt(&released).is_none() && !released.summary().contains("script"), "{}", released.summary());
    let ticking = || async {
        send_one(odd().hold_until(pending()), 1).await;
        task::spawn(async {
            loop {
                pause(100).await;
            }
        });
    };
    let never = [
        Checker::new().check(|| send_one(odd().hold_until(pending()), 1)),
        Checker::new().max_states(500).check(ticking),
    ];
    for report in never {
        let summary = report.summary();
        assert_eq!(doubt(&report), Some(Doubt::UnreleasedLink), "{summary}");
        assert!(summary.contains("the scripted link to receiver with a predicate has never released"), "{summary}");
    }
}

#[test]
fn a_result_says_that_some_executions_ended_with_the_message_held() {
    let sometimes = || async {
        let (release, released) = oneshot::channel();
        let condition = async {
            if released.await.is_err() {
                pending::<()>().await;
            }
        };
        task::spawn(async {
            if !flip().await {
                let _ = release.send(());
            }
        });
        send_one(odd().hold_until(condition), 1).await;
    };
    let checker = Checker::new().time(Time::Ordered);
    for checker in [checker, checker.as_if_large(), checker.execution(Execution::Live), checker.end(End::Body)] {
        let report = checker.check(sometimes);
        assert!(doubt(&report).is_none() && report.coverage.has_met(Corner::StillHeld), "{}", report.summary());
        assert!(report.summary().contains("ended before a scripted link had released its message"));
    }
}

#[test]
fn a_script_is_left_waiting_only_while_it_holds_a_message() {
    let checker = Checker::new().waiting(Waiting::Deny).time(Time::Ordered);
    let sometimes_matched = || async { send_one(odd().hold_until(async {}), u32::from(flip().await)).await };
    assert_eq!(doubt(&checker.check(sometimes_matched)), None);
    let held = checker.check(|| send_one(odd().hold_until(pending()), 1)).failure.unwrap();
    assert_eq!(held.violation.to_string(), "left waiting at the end\n  script waits for ever");
}
