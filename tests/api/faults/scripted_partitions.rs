//! A test cuts, heals, holds and releases the links between nodes by calls.

use super::outcomes::{Outcomes, drain, outcomes, visited};
use delay::{
    Cache, Checker, Execution, Faults, Granularity, Mode, Payload, Time, flip,
    net::{Delivery, Mail, Network},
    node::Node,
    task,
    time::{self, Duration, Instant},
};
use delay_formats::trace::text;
use delay_harness::harness::failure;
use std::collections::BTreeSet;

async fn pause(millis: u64) {
    time::sleep(Duration::from_millis(millis)).await;
}

fn start<F>(name: &'static str, net: &Network<u32>, run: impl Fn(Network<u32>) -> F + Send + Sync + 'static) -> Node
where
    F: Future<Output = ()> + Send + 'static,
{
    let net = net.clone();
    Node::start(name, move || run(net.clone()))
}

fn network() -> Network<u32> {
    Network::with_payload(Delivery::PerSender, Payload::visible())
}

/// Node `a` sends 1, 2 and 3 to `b` at 10, 20 and 30 ms. Returns what `b` receives, each with its time in milliseconds.
fn received<F: Future<Output = ()>>(faults: Faults, mail: Mail, script: fn([Node; 3]) -> F) -> Vec<String> {
    outcomes(Checker::new().faults(faults).probes(false).mode(Mode::Ses), move |all| async move {
        let (net, began) = (network(), Instant::now());
        let a = start("a", &net, |net| async move {
            let me = net.endpoint("a");
            for number in 1..=3 {
                pause(10).await;
                me.send(net.address("b"), number).await.unwrap();
            }
        });
        let c = start("c", &net, |_| async {});
        let b = Node::builder("b").mail(mail).start(move || {
            let (mut me, all) = (net.endpoint("b"), all.clone());
            async move {
                let mut seen = Vec::new();
                while let Ok(mail) = time::timeout(Duration::from_secs(1), me.recv()).await {
                    seen.push(format!("{} at {}", mail.message, began.elapsed().as_millis()));
                }
                all.note(&format_args!("{}", seen.join(", ")));
            }
        });
        script([a, b, c]).await;
    })
}

/// The outcomes if the test makes one call at 15 ms, and another at 25 ms.
macro_rules! between {
    ($nodes:pat, $first:expr, $second:expr) => {
        received(Faults::NONE, Mail::Lost, |$nodes| async move {
            pause(15).await;
            $first.await;
            pause(10).await;
            $second.await;
        })
    };
}

const ALL: [&str; 1] = ["1 at 10, 2 at 20, 3 at 30"];

#[test]
fn a_cut_loses_the_messages_that_are_sent_until_it_heals() {
    let without_second = ["1 at 10, 3 at 30"];
    assert_eq!(between!([a, b, _], a.partition(&b), a.heal(&b)), without_second);
    assert_eq!(between!([a, b, _], b.partition(&a), a.heal(&b)), without_second);
    assert_eq!(between!([a, b, _], a.partition_one_way(&b), b.heal(&a)), without_second);
    assert_eq!(between!([a, _, _], a.isolate(), a.rejoin()), without_second);
    assert_eq!(between!([_, b, _], b.isolate(), b.rejoin()), without_second);
}

#[test]
fn other_links_and_directions_are_not_affected() {
    assert_eq!(between!([a, b, c], b.partition_one_way(&a), a.partition(&c)), ALL);
    assert_eq!(between!([a, b, c], c.isolate(), b.hold_messages_to(&a)), ALL);
}

#[test]
fn each_call_undoes_only_its_counterpart() {
    assert_eq!(between!([a, b, _], a.partition(&b), a.rejoin()), ["1 at 10"]);
    assert_eq!(between!([a, b, _], a.isolate(), a.heal(&b)), ["1 at 10"]);
    assert_eq!(between!([a, b, _], a.hold_messages_to(&b), a.heal(&b)), ["1 at 10"]);
    assert_eq!(between!([a, b, c], a.hold_messages_to(&b), a.release_messages_to(&c)), ["1 at 10"]);
    assert_eq!(between!([a, b, _], a.heal(&b), a.release_messages_to(&b)), ALL);
}

async fn hold_until_25([a, b, _]: [Node; 3]) {
    a.hold_messages_to(&b).await;
    pause(25).await;
    a.release_messages_to(&b).await;
}

#[test]
fn held_messages_arrive_in_order_at_their_release() {
    assert_eq!(received(Faults::NONE, Mail::Lost, hold_until_25), ["1 at 25, 2 at 25, 3 at 30"]);
    let lossy = ["1 at 25, 2 at 25", "1 at 25, 2 at 25, 3 at 30", "1 at 25, 3 at 30", "2 at 25, 3 at 30"];
    assert_eq!(received(Faults::NONE.drop(1), Mail::Lost, hold_until_25), lossy);
}

#[test]
fn a_held_message_is_lost_only_with_the_mail_of_its_receiver() {
    let crashes = |[a, b, _]: [Node; 3]| async move {
        a.hold_messages_to(&b).await;
        pause(25).await;
        a.crash().await;
        b.crash().await;
        b.restart().await;
        a.release_messages_to(&b).await;
    };
    assert_eq!(received(Faults::NONE, Mail::Kept, crashes), ["1 at 25, 2 at 25"]);
    assert_eq!(received(Faults::NONE, Mail::Lost, crashes), [""]);
}

#[test]
fn a_cut_breaks_a_connection_and_a_hold_does_not() {
    let seen = outcomes(Checker::new(), |all| async move {
        let (net, began) = (network(), Instant::now());
        let server = start("server", &net, |net| async move { _ = net.endpoint("server").recv().await });
        let client = start("client", &net, move |net| {
            let all = all.clone();
            async move {
                net.endpoint("client").disconnected(net.address("server")).await;
                all.note(&began.elapsed());
            }
        });
        client.hold_messages_to(&server).await;
        pause(5).await;
        server.partition_one_way(&client).await;
    });
    assert_eq!(seen, ["5ms"]);
}

#[test]
fn a_link_from_a_node_to_itself_is_refused() {
    let report = Checker::new().check(|| async {
        let node = Node::start("node", || async {});
        node.partition(&node.clone()).await;
    });
    assert!(report.failure.unwrap().violation.to_string().contains("both ends are the same node"));
}

#[tokio::test]
async fn outside_a_controlled_execution_the_calls_have_no_effect() {
    let (net, (done, mut is_done)) = (network(), tokio::sync::mpsc::channel(1));
    let go = std::sync::Arc::new(tokio::sync::Notify::new());
    let wait = go.clone();
    let a = start("a", &net, move |net| {
        let wait = wait.clone();
        async move {
            wait.notified().await;
            net.endpoint("a").send(net.address("b"), 7).await.unwrap();
        }
    });
    let b = start("b", &net, move |net| {
        let done = done.clone();
        async move { done.send(net.endpoint("b").recv().await.message).await.unwrap() }
    });
    a.partition(&b).await;
    go.notify_one();
    assert_eq!(is_done.recv().await, Some(7));
}

/// The test cuts or holds the link while `a` sends 1, 2 and 3, and may undo that at once.
async fn race(holds: bool, payload: Payload<u32>, all: Outcomes) {
    let net = Network::with_payload(Delivery::PerSender, payload);
    let b = start("b", &net, move |net| {
        let (mut me, all) = (net.endpoint("b"), all.clone());
        async move { all.note(&drain(&mut me).await) }
    });
    let a = start("a", &net, |net| async move {
        let me = net.endpoint("a");
        pause(1).await;
        for number in 1..=3 {
            me.send(net.address("b"), number).await.unwrap();
        }
    });
    pause(1).await;
    if holds {
        a.hold_messages_to(&b).await;
        if flip().await {
            a.release_messages_to(&b).await;
        }
    } else {
        a.partition(&b).await;
        a.heal(&b).await;
    }
}

#[test]
fn every_search_tries_a_call_between_any_two_sends() {
    let cut = ["[1, 2, 3]", "[1, 2]", "[1, 3]", "[1]", "[2, 3]", "[3]", "[]"];
    let held = ["[1, 2, 3]", "[1, 2]", "[1]", "[]"];
    // Without the closing samples, which could hide what the search itself misses.
    let checker = Checker::new().time(Time::Ordered).probes(false);
    let checkers = [
        checker.granularity(Granularity::Op).cache(Cache::Off).execution(Execution::Live),
        checker.execution(Execution::Live),
        checker,
        checker.as_if_large(),
        checker.granularity(Granularity::Macro),
        checker.explorer("rr").jobs(2),
    ];
    for (holds, expected) in [(false, &cut[..]), (true, &held)] {
        let expected: BTreeSet<String> = expected.iter().map(ToString::to_string).collect();
        for (number, checker) in checkers.into_iter().enumerate() {
            for payload in [Payload::visible(), Payload::opaque()] {
                assert_eq!(
                    visited(checker, |all| race(holds, payload, all)),
                    expected,
                    "checker {number}, {payload:?}"
                );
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

/// The states of a program in which `a` sends one message to `b`, which never receives it.
fn states<F: Future<Output = ()>>(script: impl Fn(Node, Node) -> F + Send + Sync) -> u64 {
    let report = Checker::new().time(Time::Ordered).mode(Mode::Ses).probes(false).check(|| async {
        let net = network();
        let b = start("b", &net, |net| async move {
            let _me = net.endpoint("b");
            std::future::pending::<()>().await;
        });
        let a = start("a", &net, |net| async move {
            pause(10).await;
            net.endpoint("a").send(net.address("b"), 1).await.unwrap();
        });
        script(a, b).await;
    });
    assert!(report.is_complete(), "{}", report.sentences());
    report.coverage.states
}

/// No task can tell which of two racing calls came last, or whether a message is held or lost. The search still has to.
#[test]
fn links_and_held_messages_are_part_of_the_state() {
    let heal_races_with = |cuts: bool| {
        states(move |a, b| async move {
            a.hold_messages_to(&b).await;
            pause(20).await;
            task::spawn(if cuts { a.partition(&b) } else { a.heal(&b) });
            task::spawn(a.heal(&b));
        })
    };
    assert!(heal_races_with(true) > heal_races_with(false));

    let send_races_with_cut = |holds: bool| {
        states(move |a, b| async move {
            if holds { a.hold_messages_to(&b) } else { a.isolate() }.await;
            pause(10).await;
            a.partition(&b).await;
        })
    };
    assert!(send_races_with_cut(true) > send_races_with_cut(false));
}

/// A reduced form of <https://github.com/cockroachdb/cockroach/pull/123442>. At 5 s the log gives the holder a lease until 11 s. The holder
/// asks to tie it to its liveness record instead, which ends at 9 s. If it never hears the answer, it serves while the log gives the
/// lease away. So the partition has to come between the request and the answer.
async fn lease_outlives_liveness(is_fixed: bool) {
    const LIVENESS_ENDS: u32 = 9;
    let (net, began) = (network(), Instant::now());
    let (ends, mut log_ends) = delay::sync::watch::channel(0);
    let (serves, mut serves_until) = delay::sync::watch::channel(0);
    start("log", &net, move |net| {
        let (mut me, ends) = (net.endpoint("log"), ends.clone());
        async move {
            time::sleep_until(began + Duration::from_secs(5)).await;
            let mut end = 11;
            loop {
                ends.send_replace(end);
                me.send(net.address("holder"), end).await.unwrap();
                end = me.recv().await.message;
            }
        }
    });
    let holder = start("holder", &net, move |net| {
        let (mut me, serves) = (net.endpoint("holder"), serves.clone());
        async move {
            let first = me.recv().await;
            serves.send_replace(first.message);
            // The fix extends the liveness record first.
            me.send(first.from, if is_fixed { first.message } else { LIVENESS_ENDS }).await.unwrap();
            serves.send_replace(me.recv().await.message);
        }
    });

    time::sleep(Duration::from_secs(5)).await;
    holder.isolate().await;

    time::sleep(Duration::from_secs(1)).await;
    assert!(*serves_until.borrow_and_update() <= *log_ends.borrow_and_update(), "two leaseholders");
}

#[test]
fn an_incident_takes_two_lines_and_is_reported_and_replayed() {
    let checker = Checker::new().time(Time::Ordered).mode(Mode::Ses);
    let fixed = checker.check(|| lease_outlives_liveness(true));
    assert!(fixed.is_complete() && !fixed.is_failure(), "{}", fixed.sentences());

    let found = checker.check(|| lease_outlives_liveness(false)).failure.unwrap();
    let report = failure::report(&found, "found", None);
    let squeezed = report.split_whitespace().collect::<Vec<_>>().join(" ");
    let lines =
        ["two leaseholders", "holder sends 9 to log", "faults cuts holder off from the other nodes, as scripted"];
    assert!(lines.iter().all(|line| squeezed.contains(line)), "{report}");
    let saved = text::parse(&text::print(&found.trace)).unwrap();
    assert_eq!(checker.replay(&saved, || lease_outlives_liveness(false)), found.trace);
}
