//! Each fault is tried on each node, whatever it costs in delays, with a short outage and a long one.

use delay::{
    BeyondBound, Checker, Faults, Mode, Time,
    net::{Delivery, Network},
    node::Node,
    task,
    time::{Duration, sleep, timeout},
};
use delay_explorers::search::strategies::{Part, Parts};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];
const CRASH: Faults = Faults::NONE.crash(1).restart(1);

fn checker(faults: Faults) -> Checker {
    Checker::new().budget(Duration::from_hours(1)).mode(Mode::Ses).max_delays(1).time(Time::Ordered).faults(faults)
}

/// Each node grants a token once, and forgets that in a crash. Two clients ask the node `asked`, the second one `gap` later.
async fn tokens(asked: &'static str, gap: Duration) {
    let net = Network::new(Delivery::PerSender);
    for name in NAMES {
        let net = net.clone();
        Node::start(name, move || {
            let mut port = net.endpoint(name);
            async move {
                let mut is_free = true;
                loop {
                    let from = port.recv().await.from;
                    _ = port.send(from, std::mem::take(&mut is_free)).await;
                }
            }
        });
    }
    let ask = async |client| {
        let mut port = net.endpoint(client);
        _ = port.send(net.address(asked), true).await;
        timeout(Duration::from_millis(100), port.recv()).await.is_ok_and(|letter| letter.message)
    };
    let first = ask("ada").await;
    if !gap.is_zero() {
        sleep(gap).await;
    }
    assert!(!(first && ask("bob").await), "the token is granted twice");
}

#[test]
fn a_quick_restart_of_any_node_is_found() {
    for (asked, gap) in NAMES.into_iter().zip([0, 40, 0, 40, 0].map(Duration::from_millis)) {
        let report = checker(CRASH).parts(Parts::only(Part::Faults)).check(|| tokens(asked, gap));
        assert!(matches!(report.stop, delay::Stop::Found(_)), "{asked}: {}", report.sentences());
    }
}

#[test]
fn without_samples_beyond_the_bound_the_claim_names_the_cost() {
    let report = checker(CRASH).beyond_bound(BeyondBound::Off).check(|| tokens("e", Duration::ZERO));
    assert!(report.summary().contains("any one fault that costs up to 1 delay"), "{}", report.summary());
}

/// The node `e` sends a number to `a` every second. `a` fails if it misses some numbers, and gets a later one within `patience`.
async fn numbers(patience: u32) {
    let net = Network::new(Delivery::PerSender);
    for name in NAMES {
        let net = net.clone();
        Node::start(name, move || {
            let (mut port, to) = (net.endpoint(name), net.address("a"));
            async move {
                for number in (0..6).filter(|_| name == "e") {
                    sleep(Duration::from_secs(1)).await;
                    _ = port.send(to, number).await;
                }
                let mut next = 0;
                loop {
                    let number: u32 = port.recv().await.message;
                    assert!(number == next || number > next + patience, "a has missed a number");
                    next = number + 1;
                }
            }
        });
    }
    task::yield_now().await;
}

#[test]
fn a_partition_that_loses_a_single_message_is_found() {
    for faults in [Faults::NONE.partition(1), Faults::NONE.partial_partition(1)] {
        let check = |patience| checker(faults).parts(Parts::only(Part::Faults)).check(|| numbers(patience));
        assert!(check(1).is_failure(), "{faults:?}");
        let sentences = check(0).sentences();
        assert!(sentences.contains("any one fault at any step (only very short and very long outages)"), "{sentences}");
    }
}

#[test]
fn the_baseline_crashes_the_last_node_too() {
    let report = checker(Faults::NONE.crash(1)).parts(Parts::only(Part::Baseline)).check(|| async {
        let nodes = NAMES.map(|name| Node::start(name, std::future::pending::<()>));
        sleep(Duration::from_secs(1)).await;
        assert!(nodes[4].is_up(), "e is down");
    });
    assert!(report.is_failure(), "{}", report.sentences());
}

#[test]
fn a_restart_comes_between_the_steps_of_other_tasks() {
    let report = checker(CRASH).parts(Parts::only(Part::Faults)).check(|| async {
        let net = Network::new(Delivery::PerSender);
        let (mut port, address, own) = (net.endpoint("main"), net.address("main"), net.clone());
        Node::start("greeter", move || {
            let port = own.endpoint("greeter");
            async move {
                _ = port.send(address, "hello").await;
                std::future::pending::<()>().await;
            }
        });
        port.recv().await;
        _ = port.send(address, "begin").await;
        while port.recv().await.message != "begin" {}
        _ = port.send(address, "commit").await;
        let next = port.recv().await.message;
        assert!(next == "commit", "{next} comes within the transaction");
    });
    assert!(report.is_failure(), "{}", report.sentences());
}
