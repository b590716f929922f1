//! Programs that never end: tokio's fairness, dead ends beside a ticker, and the claim up to a virtual time.

use delay::{
    Checker, Faults, Payload, Report, Time, checkpoint,
    monitor::{self, Monitor, announce},
    net::{Delivery, Network},
    select,
    sync::{Mutex, mpsc, watch},
    task,
    time::{Duration, interval, sleep},
};
use delay_formats::trace::{Verdict, text};
use std::sync::Arc;

/// A search ends by its states, and samples by their steps.
const CHECKER: Checker = Checker::new().budget(Duration::from_hours(1)).max_steps(20_000).max_states(5_000);

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

#[derive(Debug)]
struct Done;

#[derive(Hash, Default)]
struct Eventually(bool);

impl Monitor for Eventually {
    type Event = Done;

    fn on(&mut self, _: &Done) -> Result<(), String> {
        self.0 = true;
        Ok(())
    }

    fn is_hot(&self) -> bool {
        !self.0
    }
}

fn kind(report: &Report) -> Option<&'static str> {
    report.failure.as_ref().map(|failure| failure.violation.kind())
}

/// The program can go round for ever with its bug, and in no state without.
#[track_caller]
fn starves<F: Future<Output = ()>>(checker: &Checker, body: fn(bool) -> F) {
    let check = |bug| {
        checker.check(move || async move {
            monitor::register(Eventually::default());
            body(bug).await;
            announce(Done);
        })
    };
    assert_eq!(kind(&check(true)), Some("lasso"));
    let fixed = check(false);
    assert!(fixed.is_complete(), "{:?} {}", kind(&fixed), fixed.sentences());
}

/// A channel that another task fills for ever.
fn traffic() -> (mpsc::Sender<bool>, mpsc::Receiver<bool>) {
    let (sender, receiver) = mpsc::channel_with(1, Payload::visible());
    let busy = sender.clone();
    task::spawn(async move {
        while busy.send(false).await.is_ok() {
            checkpoint(&());
        }
    });
    (sender, receiver)
}

#[test]
fn only_a_biased_select_starves_a_branch_that_is_ready() {
    starves(&CHECKER, |is_biased| async move {
        let (stop, mut stops) = watch::channel_with(0, Payload::visible());
        let (again, mut rounds) = mpsc::unbounded_channel_with(Payload::visible());
        again.send(()).unwrap();
        stop.send(1).unwrap();
        loop {
            checkpoint(&());
            let is_over = if is_biased {
                select! { biased; _ = rounds.recv() => false, _ = stops.changed() => true }
            } else {
                select! { _ = rounds.recv() => false, _ = stops.changed() => true }
            };
            if is_over || again.send(()).is_err() {
                return;
            }
        }
    });
}

#[test]
#[ignore = "weekly tier"]
fn a_timer_that_is_made_anew_need_not_fire_and_an_interval_does() {
    for checker in [CHECKER, CHECKER.time(Time::Ordered)] {
        starves(&checker, |is_fresh| async move {
            let ((_sender, mut work), mut ticks) = (traffic(), interval(ms(10)));
            ticks.tick().await;
            loop {
                checkpoint(&());
                select! {
                    () = sleep(ms(10)), if is_fresh => return,
                    _ = ticks.tick(), if !is_fresh => return,
                    _ = work.recv() => task::yield_now().await,
                }
            }
        });
    }
}

#[test]
fn a_sender_that_waits_gets_room() {
    starves(&CHECKER, |gives_up| async move {
        let (sender, mut receiver) = traffic();
        task::spawn(
            async move { if gives_up { sender.try_send(true).is_ok() } else { sender.send(true).await.is_ok() } },
        );
        while receiver.recv().await == Some(false) {
            checkpoint(&());
        }
    });
}

fn tick(repeats: bool) -> task::JoinHandle<()> {
    task::spawn(async move {
        loop {
            if repeats {
                checkpoint(&());
            }
            sleep(ms(100)).await;
        }
    })
}

async fn two_locks(is_crossed: bool, repeats: bool) {
    let (ticker, locks) = (tick(repeats), Arc::new([Mutex::new(()), Mutex::new(())]));
    let (theirs, first) = (Arc::clone(&locks), usize::from(is_crossed));
    let other = task::spawn(async move { drop((theirs[first].lock().await, theirs[1 - first].lock().await)) });
    drop((locks[0].lock().await, locks[1].lock().await));
    other.await.expect("it does not panic");
    ticker.abort();
}

#[test]
fn a_deadlock_beside_a_ticker_is_a_dead_end_whose_trace_passes_after_the_fix() {
    for (repeats, steps) in [(true, 4), (false, 3)] {
        let failure = CHECKER.check(|| two_locks(true, repeats)).failure.expect("it is found");
        let trace = text::parse(&text::print(&failure.trace)).unwrap();
        // Each has taken its first lock, and the body waits for its second. In a fourth step the other task begins to wait too.
        assert_eq!(
            (failure.violation.kind(), trace.steps, trace.delays),
            ("dead-end", steps, 1),
            "{}",
            text::print(&trace)
        );
        assert_eq!(CHECKER.replay(&trace, || two_locks(true, repeats)), trace);
        assert_eq!(CHECKER.replay(&trace, || two_locks(false, repeats)).verdict, Verdict::Pass);
    }
    assert!(CHECKER.check(|| two_locks(false, true)).is_complete());
}

#[test]
#[ignore = "weekly tier"]
fn an_endless_body_fails_only_if_it_waits_for_a_lock() {
    for repeats in [true, false] {
        assert_eq!(kind(&CHECKER.endless(true).check(move || async move { tick(repeats).await.unwrap() })), None);
        let locked_out = CHECKER.endless(true).check(move || async move {
            let (_ticker, lock) = (tick(repeats), Mutex::new(()));
            drop((lock.lock().await, lock.lock().await));
        });
        assert_eq!(kind(&locked_out), Some("dead-end"));
    }
}

/// A request that can be lost, and a client that asks again after so long.
async fn asks(again_after: Duration) {
    monitor::register(Eventually::default());
    let net = Network::new(Delivery::PerSender);
    let (client, mut server) = (net.endpoint("client"), net.endpoint("server"));
    let address = server.address();
    tick(false);
    task::spawn(async move {
        server.recv().await;
        announce(Done);
    });
    client.send(address, ()).await.expect("it is there");
    task::spawn(async move {
        sleep(again_after).await;
        client.send(address, ()).await.ok();
    });
}

#[test]
#[ignore = "weekly tier"]
fn a_monitor_needs_no_checkpoint_and_a_far_timer_is_a_way_back() {
    for checker in [CHECKER, CHECKER.time(Time::Ordered)] {
        let checker = checker.faults(Faults::default().drop(1));
        let failure = checker.check(|| asks(Duration::MAX)).failure.expect("it is found");
        let last = failure.trace.events.last().expect("something happens");
        assert!(
            failure.violation.kind() == "dead-end" && last.text.starts_with("loses"),
            "{}",
            text::print(&failure.trace)
        );
        assert_eq!(kind(&checker.check(|| asks(Duration::from_hours(24)))), None);
    }
}

#[test]
#[ignore = "weekly tier"]
fn the_claim_up_to_a_time_includes_the_states_of_a_search_with_that_horizon() {
    let body = || async { drop([tick(false), tick(false)]) };
    let report = Checker::new().budget(Duration::from_hours(1)).time(Time::Ordered).max_states(20_000).check(body);
    let (time, states) = report.coverage.proved.unwrap_or_else(|| panic!("{}", report.sentences()));
    let bounded = Checker::new()
        .budget(Duration::from_hours(1))
        .time(Time::Ordered)
        .horizon(Duration::from_nanos(time - 1))
        .check(body);
    assert!(bounded.is_complete() && time.is_multiple_of(100_000_000), "{time} {}", bounded.sentences());
    assert!(bounded.coverage.states <= states, "{states} {}", bounded.sentences());
}

/// Only the loss of one message in 60 matters, and no samples are taken.
#[test]
fn each_single_loss_is_tried_before_long() {
    let report = CHECKER.max_states(200_000).max_delays(1).faults(Faults::default().drop(1)).time(Time::Ordered).check(
        || async {
            let net = Network::new(Delivery::PerSender);
            let (client, mut server) = (net.endpoint("client"), net.endpoint("server"));
            let address = server.address();
            tick(false);
            task::spawn(async move {
                let mut last = 0;
                loop {
                    let number = server.recv().await.message;
                    assert_ne!((std::mem::replace(&mut last, number), number), (39, 41));
                }
            });
            for number in 0..60 {
                client.send(address, number).await.expect("it is there");
            }
            std::future::pending::<()>().await;
        },
    );
    assert_eq!(kind(&report), Some("panic"), "{:?} {}", report.stop, report.sentences());
}
