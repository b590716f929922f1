//! The failure of a trace is found again after the program was edited.

use delay::{
    Checker,
    net::{Delivery, Network},
    prelude::*,
    sync::mpsc,
};
use delay_core::live::{Live, Options};
use delay_explorers::{
    any::AnyExplorer,
    round_robin::RoundRobin,
    search::{budget::Budget, run},
};
use delay_formats::{settings::Limits, verdict::Deviation};
use delay_harness::{
    harness::{Erased, PinStatus},
    replay::{neighbours::Ending, story::Story},
};
use std::sync::atomic::AtomicBool;

/// Finds a failure of `body(false)`, and tries its trace on the edited program, `body(true)`, as a replay and a pin do.
fn after_edit<F: Future<Output = ()>>(checker: Checker, body: impl Fn(bool) -> F + Send + Sync) -> PinStatus {
    let trace = checker.explorer("rr").check(|| body(false)).failure.expect("it fails").trace;
    let edited = || body(true);
    assert_ne!(checker.replay(&trace, edited), trace, "the edit has no effect");
    let status = checker.expect(delay::Expect::Fail).try_pin(&trace, edited).status;
    if let PinStatus::Fails(failure) = &status {
        assert_eq!(checker.replay(&failure.trace, edited), failure.trace);
    }
    status
}

#[track_caller]
fn assert_fails(status: &PinStatus) {
    assert!(matches!(status, PinStatus::Fails(_)), "{status:?}");
}

async fn pause(times: u32) {
    for _ in 0..times {
        task::yield_now().await;
    }
}

/// The order in which three versions arrive.
async fn arrivals(delivery: Delivery, payload: Payload<u32>, pauses: u32, name: &'static str) -> Vec<u32> {
    let net = Network::with_payload(delivery, payload);
    let (primary, mut replica) = (net.endpoint("primary"), net.endpoint("replica"));
    let address = replica.address();
    task::spawn_named(name, async move {
        for version in 1..=3 {
            pause(pauses).await;
            primary.send(address, version).await.expect("the replica is bound");
        }
    });
    vec![replica.recv().await.message, replica.recv().await.message, replica.recv().await.message]
}

#[test]
fn added_steps_keep_the_failure_even_if_messages_read_alike() {
    for payload in [Payload::visible, Payload::opaque] {
        let body =
            async |edit| assert!(arrivals(Delivery::Unordered, payload(), 2 * u32::from(edit), "p").await != [3, 1, 2]);
        assert_fails(&after_edit(Checker::new(), body));
    }
}

#[test]
fn a_fix_passes_under_the_same_events() {
    let body = async |edit| {
        assert!(arrivals(Delivery::Unordered, Payload::visible(), u32::from(edit), "p").await != [3, 1, 2] || edit);
    };
    assert!(matches!(after_edit(Checker::new(), body), PinStatus::Staged));
}

#[test]
fn removed_steps_and_a_new_name_keep_the_failure() {
    let now = after_edit(Checker::new(), async |edit| {
        let (pauses, name) = if edit { (0, "new") } else { (1, "old") };
        assert!(arrivals(Delivery::Unordered, Payload::visible(), pauses, name).await != [3, 1, 2]);
    });
    assert_fails(&now);
}

#[test]
fn an_edit_that_makes_the_order_impossible_is_a_fix() {
    let now = after_edit(Checker::new(), async |edit| {
        let delivery = if edit { Delivery::Fifo } else { Delivery::Unordered };
        assert!(arrivals(delivery, Payload::visible(), 0, "p").await != [3, 1, 2]);
    });
    assert!(matches!(now, PinStatus::Staged), "{now:?}");
}

#[test]
fn faults_are_followed() {
    let body = async |edit| drop(arrivals(Delivery::Fifo, Payload::visible(), u32::from(edit), "p").await);
    assert_fails(&after_edit(Checker::new().faults(Faults::NONE.drop(1)), body));
}

#[test]
fn split_steps_are_followed() {
    let body = async |edit| {
        let (tx, mut rx) = mpsc::unbounded_channel();
        let (log, _log) = mpsc::unbounded_channel();
        for first in [0, 2] {
            let (tx, log) = (tx.clone(), log.clone());
            task::spawn(async move {
                for value in [first, first + 1] {
                    (0..2 * u32::from(edit)).for_each(|_| log.send(()).unwrap());
                    let _ = tx.send(value);
                }
            });
        }
        assert_ne!([rx.recv().await, rx.recv().await], [Some(2), Some(0)]);
    };
    assert_fails(&after_edit(Checker::new(), body));
}

#[test]
fn a_long_trace_is_followed() {
    let body = async |edit| {
        pause(1_000).await;
        assert!(arrivals(Delivery::Unordered, Payload::visible(), u32::from(edit), "p").await != [3, 1, 2]);
    };
    assert_fails(&after_edit(Checker::new(), body));
}

#[test]
fn a_loop_is_found_again() {
    #[derive(Hash)]
    struct Owed;
    impl Monitor for Owed {
        type Event = ();
        fn on(&mut self, (): &()) -> Result<(), String> {
            Ok(())
        }
        fn is_hot(&self) -> bool {
            true
        }
    }
    let body = async |edit| {
        delay::monitor::register(Owed);
        loop {
            delay::checkpoint("retrying");
            pause(u32::from(edit)).await;
            if !flip().await {
                choose(2).await;
            }
        }
    };
    assert_fails(&after_edit(Checker::new(), body));
}

#[test]
fn a_deviation_is_judged_by_leaving_it_out() {
    let body = async || {
        let (_, second, third) = (choose(2).await, choose(2).await, choose(2).await);
        assert!(second == 1, "another failure");
        assert_eq!(third, 0);
    };
    let (erased, interrupted, explorer) =
        (Erased(&body), AtomicBool::new(false), AnyExplorer::Rr(RoundRobin::default()));
    let budget = Budget::start(Limits::default(), &interrupted, &|_, _| {});
    let deviations = [0, 1, 2].map(|step| Deviation { step, delays: 1 });
    let mut live = Live::new(&erased, Options::default());
    live.narrate();
    run(&mut live, &explorer, &deviations, None, &mut budget.meter());
    let mut story = Story::of(&live, &deviations);
    story.explain(&mut live, &explorer, &mut budget.meter());
    let without: Vec<_> = story.turns.iter().filter_map(|turn| turn.without).collect();
    assert_eq!(without, [Ending::FailsAlike, Ending::FailsOtherwise, Ending::Passes]);
}
