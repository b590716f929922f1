//! A pin catches its bug after edits that its exact replay does not survive.

use delay::{
    Checker, Expect, monitor,
    net::{Delivery, Network},
    prelude::*,
    sync::Mutex,
    time::{Duration, Instant},
};
use delay_formats::trace::Trace;
use delay_harness::{harness::PinStatus, replay::incident::TRIES_MAX};
use std::sync::Arc;

const CHECKER: Checker = Checker::new().expect(Expect::Fail).max_steps(5_000);

fn pin<F: Future<Output = ()>>(checker: Checker, body: impl Fn() -> F + Send + Sync) -> Trace {
    checker.check(body).failure.expect("the bug is found").trace
}

/// Also renumbers the unnamed tasks that are spawned later.
fn spawn_ticker() {
    task::spawn(async {
        loop {
            time::sleep(Duration::from_millis(70)).await;
        }
    });
}

/// A leader sends heartbeats for a second. Its follower does not expect half a second without any.
fn heartbeats(period: u64, order: [&'static str; 3], is_fixed: bool) {
    let net = Network::with_payload(Delivery::Fifo, Payload::visible());
    for name in order {
        let net = net.clone();
        Node::start(name, move || {
            let (mut me, follower) = (net.endpoint(name), net.address("follower"));
            async move {
                let mut heard = Instant::now();
                for beat in 0..1_000 / period {
                    if name == "leader" {
                        time::sleep(Duration::from_millis(period)).await;
                        let _ = me.send(follower, beat).await;
                    } else {
                        me.recv().await;
                        assert!(is_fixed || heard.elapsed() < Duration::from_millis(500), "the leader is back");
                        heard = Instant::now();
                    }
                }
            }
        });
    }
}

#[test]
fn a_partition_is_staged_with_other_periods_and_another_order_of_nodes() {
    let checker = CHECKER.time(Time::Ordered).faults(Faults::NONE.partition(1));
    let trace = pin(checker, async || heartbeats(200, ["leader", "follower", "idle"], false));
    let edited = |is_fixed| checker.try_pin(&trace, async || heartbeats(100, ["idle", "follower", "leader"], is_fixed));
    let (buggy, fixed) = (edited(false), edited(true));
    assert!(matches!(buggy.status, PinStatus::Fails(_)) && buggy.tries > 0, "{buggy:?}");
    assert_eq!(edited(false).tries, buggy.tries, "the search is seeded");
    assert!(matches!(fixed.status, PinStatus::Staged) && fixed.tries <= TRIES_MAX, "{fixed:?}");
}

async fn opposite_locks() {
    let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
    let tasks = [0, 1].map(|first| {
        let locks = locks.clone();
        task::spawn(async move { drop((locks[first].lock().await, locks[1 - first].lock().await)) })
    });
    for task in tasks {
        task.await.expect("the task does not panic");
    }
}

#[test]
fn a_deadlock_of_unnamed_tasks_is_caught_beside_a_new_ticker() {
    let tried = CHECKER.try_pin(&pin(CHECKER, opposite_locks), async || {
        spawn_ticker();
        opposite_locks().await;
    });
    assert!(matches!(&tried.status, PinStatus::Fails(it) if it.violation.kind() == "dead-end"), "{tried:?}");
}

#[test]
fn a_monitor_that_cannot_decide_makes_a_pin_neither_fixed_nor_stale() {
    #[derive(Hash)]
    struct Objects(bool);
    impl Monitor for Objects {
        type Event = ();
        fn on(&mut self, (): &()) -> Result<(), String> {
            Err("too many".into())
        }
        fn is_inconclusive(&self) -> bool {
            self.0
        }
    }
    let body = async |is_inconclusive| {
        monitor::register(Objects(is_inconclusive));
        announce(());
    };
    let tried = CHECKER.try_pin(&pin(CHECKER, || body(false)), || body(true));
    assert!(matches!(&tried.status, PinStatus::Undecided(why) if why.contains("cannot decide")), "{tried:?}");
}

#[test]
fn a_fix_and_new_names_do_not_make_a_pin_stale() {
    let checker = CHECKER.time(Time::Ordered).faults(Faults::NONE.drop(1));
    let greet = async |[client, server, greeting]: [&'static str; 3], is_fixed: bool| {
        let net = Network::with_payload(Delivery::Fifo, Payload::visible());
        let (sender, mut receiver) = (net.endpoint(client), net.endpoint(server));
        for message in [greeting, client] {
            _ = sender.send(net.address(server), message).await;
        }
        assert!(receiver.recv().await.message == greeting || is_fixed, "no greeting");
    };
    let trace = pin(checker, || greet(["client", "server", "hello"], false));
    let renamed = checker.try_pin(&trace, || greet(["caller", "callee", "hi"], true));
    assert!(matches!(renamed.status, PinStatus::Staged | PinStatus::Dormant(_)), "{renamed:?}");
    let rewritten = checker.try_pin(&trace, async || task::yield_now().await);
    assert!(matches!(rewritten.status, PinStatus::Stale(_)), "{rewritten:?}");
}
