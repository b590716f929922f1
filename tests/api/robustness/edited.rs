//! A trace is followed by its events after the program was edited.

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
use delay_formats::{settings::Limits, trace::Verdict, verdict::Deviation};
use delay_harness::{
    harness::{Erased, PinStatus},
    replay::{neighbours::Ending, repair::Repaired, replay_or_repair, story::Story},
};
use std::sync::atomic::AtomicBool;

/// Finds a failure of `body(false)` and follows its trace in the edited program, `body(true)`. A pin has to agree on the verdict.
fn repaired<F: Future<Output = ()>>(checker: Checker, body: impl Fn(bool) -> F + Send + Sync) -> Repaired {
    let trace = checker.explorer("rr").check(|| body(false)).failure.expect("it fails").trace;
    let edited = || body(true);
    let (erased, interrupted) = (Erased(&edited), AtomicBool::new(false));
    let mut live = Live::new(&erased, Options { faults: trace.faults, ..Options::default() });
    let budget = Budget::start(Limits::default(), &interrupted, &|_, _| {});
    let now = replay_or_repair(&mut live, &AnyExplorer::Rr(RoundRobin::default()), &trace, &mut budget.meter());
    let repaired = *now.repaired.expect("the decisions no longer fit");
    assert_eq!(checker.replay(&repaired.replayed.trace, edited), repaired.replayed.trace);
    let pin = checker.expect(delay::Expect::Fail).try_pin(&trace, edited).status;
    assert_eq!(matches!(pin, PinStatus::Fails(_)), repaired.replayed.violation.is_some(), "{pin:?}");
    repaired
}

#[track_caller]
fn assert_followed(repaired: &Repaired, verdict: &Verdict) {
    assert_eq!((repaired.problem(), &repaired.replayed.trace.verdict), (None, verdict));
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
        assert_followed(&repaired(Checker::new(), body), &Verdict::Fail);
    }
}

#[test]
fn a_fix_passes_under_the_same_events() {
    let body = async |edit| {
        assert!(arrivals(Delivery::Unordered, Payload::visible(), u32::from(edit), "p").await != [3, 1, 2] || edit);
    };
    assert_followed(&repaired(Checker::new(), body), &Verdict::Pass);
}

#[test]
fn removed_steps_and_a_new_name_keep_the_failure() {
    let now = repaired(Checker::new(), async |edit| {
        let (pauses, name) = if edit { (0, "new") } else { (1, "old") };
        assert!(arrivals(Delivery::Unordered, Payload::visible(), pauses, name).await != [3, 1, 2]);
    });
    assert_eq!(now.replayed.trace.verdict, Verdict::Fail);
    assert_eq!(now.unfollowed[0].text, "spawns old");
}

#[test]
fn an_order_that_became_impossible_is_named() {
    let now = repaired(Checker::new(), async |edit| {
        let delivery = if edit { Delivery::Fifo } else { Delivery::Unordered };
        assert!(arrivals(delivery, Payload::visible(), 0, "p").await != [3, 1, 2]);
    });
    assert_eq!(now.replayed.trace.verdict, Verdict::Pass);
    let problem = "could not follow `main receives 3 from primary on replica` of step 4, and 2 more";
    assert_eq!(now.problem().unwrap(), problem);
}

#[test]
fn faults_are_followed() {
    let body = async |edit| drop(arrivals(Delivery::Fifo, Payload::visible(), u32::from(edit), "p").await);
    assert_followed(&repaired(Checker::new().faults(Faults::NONE.drop(1)), body), &Verdict::Fail);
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
        assert!([rx.recv().await, rx.recv().await] != [Some(2), Some(0)]);
    };
    assert_followed(&repaired(Checker::new(), body), &Verdict::Fail);
}

#[test]
fn a_long_trace_is_followed() {
    let body = async |edit| {
        pause(1_000).await;
        assert!(arrivals(Delivery::Unordered, Payload::visible(), u32::from(edit), "p").await != [3, 1, 2]);
    };
    assert_followed(&repaired(Checker::new(), body), &Verdict::Fail);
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
    assert_followed(&repaired(Checker::new(), body), &Verdict::Fail);
}

#[test]
fn a_deviation_is_judged_by_leaving_it_out() {
    let body = async || {
        let (_, second, third) = (choose(2).await, choose(2).await, choose(2).await);
        assert!(second == 1, "another failure");
        assert!(third == 0);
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
