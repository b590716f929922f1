//! What a report says about a failure: names, reads, time, causes, and the executions next to it.

use delay::{
    Checker, Mode,
    net::{Delivery, Network},
    prelude::*,
    sync::{Mutex, Notify, mpsc, watch},
    time::{Duration, Instant},
};
use delay_formats::trace::{Verdict, text};
use delay_harness::harness::failure;
use std::sync::Arc;

/// The report, without padding and with `HERE` for each place in this file.
fn report<F: Future<Output = ()>>(checker: Checker, body: impl Fn() -> F + Send + Sync) -> String {
    let failure = checker.check(&body).failure.expect("it fails");
    let saved = text::print(&failure.trace);
    assert!([".rs", "() ", "reads the clock"].iter().all(|text| !saved.contains(text)), "{saved}");
    assert!((1..=failure.trace.steps).all(|step| failure.story.events.iter().any(|event| event.step == step)));
    let text = failure::report(&failure, "found", None).replace(file!(), "reports.rs");
    println!("{text}");
    let parts: Vec<_> = text.split("reports.rs:").map(|part| part.trim_start_matches(char::is_numeric)).collect();
    let squeeze = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
    parts.join("HERE").lines().map(squeeze).collect()
}

#[track_caller]
fn assert_says(report: &str, texts: &[&str]) {
    for text in texts {
        assert!(report.contains(text), "{text:?} is not in\n{report}");
    }
}

async fn vote<T>(to: mpsc::Sender<T>, vote: T) {
    let _ = to.send(vote).await;
}

async fn race() {
    let (tx, mut rx) = mpsc::channel_with(2, Payload::visible());
    task::spawn(vote(tx.clone(), 1));
    task::spawn(vote(tx, 2));
    assert!(rx.recv().await == Some(1), "overtaken");
}

#[test]
fn a_race_is_explained_by_its_one_decision() {
    let checker = Checker::new().explorer("rr");
    let texts = [
        "main spawns vote()#2 (main.2) HERE\n",
        "-- 1 delay: now vote()#2 (needed: passes without)\n> 1 vote()#2 sends 2 to mpsc@HERE HERE\n1 vote()#2 ends\n",
        "why: vote() lets others go first in step 1; otherwise the test passes\nhere: vote()#2 sends 2 to mpsc@HERE, at HERE\ninstead: vote() sends 1",
    ];
    assert_says(&report(checker, race), &texts);
    let mut without = checker.check(race).failure.unwrap().trace;
    without.schedule.clear();
    assert_eq!(checker.replay(&without, race).verdict, Verdict::Pass);
}

#[test]
fn the_chain_follows_messages_that_read_alike() {
    let report = report(Checker::new(), async || {
        let net = Network::new(Delivery::Unordered);
        let (from, mut to) = (net.endpoint("from"), net.endpoint("to"));
        let address = to.address();
        let sender = task::spawn_named("sender", async move {
            for value in 0..3_u8 {
                from.send(address, value).await.unwrap();
            }
        });
        sender.await.unwrap();
        assert!(to.recv().await.message != 1);
    });
    assert_says(
        &report,
        &[
            "\n1 sender sends",
            "\n> 2 sender sends",
            "\n3 sender sends",
            "(sent at step 2), at HERE\ninstead:",
            "(sent at step 1)",
        ],
    );
}

#[test]
fn reads_and_time_are_shown() {
    let report = report(Checker::new(), async || {
        let (tx, rx) = watch::channel_with(0, Payload::visible());
        let (_keep, mut empty) = mpsc::channel::<u8>(1);
        let (start, done) = (Instant::now(), Arc::new(Notify::new()));
        let notify = Arc::clone(&done);
        let writer = task::spawn(async move {
            time::sleep(Duration::from_secs(5)).await;
            tx.send_replace(7);
            notify.notify_one();
        });
        done.notified().await;
        let is_idle = (0..5).all(|_| empty.try_recv().is_err()) && empty.is_empty() && writer.is_finished();
        assert!(!is_idle || start.elapsed().is_zero() || *rx.borrow() == 0, "late");
    });
    assert_says(&report, &[" at 5s", "reads the clock: 5s HERE", "reads 7 in watch@HERE HERE", "notifies notify@HERE"]);
    assert_says(
        &report,
        &["finds nothing in mpsc@HERE", "4 events like the one above", "is_empty = true", "finds task@HERE finished"],
    );
    assert!(report.lines().any(|line| line.starts_with('>') && line.contains("changes watch@HERE")), "{report}");
}

#[test]
fn a_deadlock_names_locks_and_methods() {
    struct Account(Mutex<()>);
    impl Account {
        async fn audit(self: Arc<Self>) {
            drop(self.0.lock().await);
        }
    }
    let report = report(Checker::new(), async || {
        let account = Arc::new(Account(Mutex::new(())));
        let _held = account.0.lock().await;
        task::spawn(Arc::clone(&account).audit()).await.unwrap();
    });
    assert_says(&report, &["Account::audit() waits for the lock mutex@HERE, held by main"]);
}

#[test]
fn a_fault_is_shown_however_early_it_was() {
    let report = report(Checker::new().faults(Faults::NONE.duplicate(1)), async || {
        let mut own = Network::with_payload(Delivery::Fifo, Payload::visible().cloned()).endpoint("own");
        for value in [1, 2] {
            own.send(own.address(), value).await.unwrap();
        }
        let sum = own.recv().await.message + own.recv().await.message;
        for _ in 0..250 {
            task::yield_now().await;
        }
        assert_eq!(sum, 3);
    });
    assert_says(
        &report,
        &["> 1 main sends 1", "> 3 faults duplicates 1", "fault in step 3: faults duplicates 1", " of 257 events;"],
    );
}

#[test]
fn no_pass_is_claimed_without_one() {
    assert_says(
        &report(Checker::new(), async || assert!(choose(3).await > 5)),
        &["to blame; 2 nearby executions failed too"],
    );
    let endless = report(Checker::new().mode(Mode::Ses).max_steps(50), async || {
        assert_eq!(choose(2).await, 0);
        loop {
            task::yield_now().await;
        }
    });
    assert_says(
        &endless,
        &["(needed: no failure in 50 steps without)", "in step 1; otherwise the test runs 50 steps without failing"],
    );
}

include!(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/api/robustness/library/src/lib.in"));

#[test]
fn the_events_of_a_dependency_are_folded() {
    let report = report(Checker::new(), async || {
        busy().await;
        panic!("afterwards");
    });
    assert_says(&report, &["found\n.. steps 1 to 3: 3 events in library\n3 main panics"]);
}

#[test]
fn a_deadlock_points_to_the_await() {
    let line = line!() + 3;
    let checked = Checker::new().check(async || {
        let (_tx, rx) = sync::oneshot::channel::<()>();
        rx.await.unwrap();
    });
    assert_says(&failure::report(&checked.failure.unwrap(), "", None), &[&format!(", at {}:{line}\n", file!())]);
}

#[test]
fn a_failure_that_shows_once_after_the_search_is_no_pass() {
    use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
    let check = |failing| {
        let runs = AtomicU32::new(0);
        let checked = Checker::new().mode(Mode::Ses).check(async || {
            flip().await;
            assert_ne!(runs.fetch_add(1, Relaxed), failing);
        });
        (checked.stop, runs.into_inner())
    };
    let (stop, _) = check(check(u32::MAX).1 - 1);
    assert!(matches!(stop, delay::Stop::Nondeterministic(_)), "{stop:?}");
}

#[test]
fn a_lost_message_is_freed_of_the_random_order_around_it() {
    let checker = Checker::new().mode(Mode::Random).faults(Faults::NONE.drop(1)).budget(Duration::from_hours(1));
    let report = checker.check(async || {
        let mut own = Network::new(Delivery::Fifo).endpoint("own");
        let busy = [(); 4].map(|()| {
            task::spawn(async {
                for _ in 0..500 {
                    task::yield_now().await;
                }
            })
        });
        for task in busy {
            task.await.unwrap();
        }
        for value in [1, 2] {
            own.send(own.address(), value).await.unwrap();
        }
        assert_eq!(own.recv().await.message, 1);
    });
    assert_eq!(report.failure.unwrap().trace.delays, 1);
}

#[test]
fn a_task_for_each_request_costs_no_execution_for_each() {
    let starts = std::sync::atomic::AtomicU32::new(0);
    let checker = Checker::new().mode(Mode::Ss).max_delays(0).budget(Duration::from_hours(1));
    let report = checker.check(async || {
        starts.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let (sender, mut receiver) = mpsc::unbounded_channel();
        for sender in std::iter::repeat_n(sender, 500) {
            task::spawn(async move { sender.send(()) });
            receiver.recv().await;
        }
    });
    report.assert_passed();
    let starts = starts.into_inner();
    assert!(starts < 500, "{starts}");
}

/// A server that is slower than its two clients, so that a request is always waiting. It fails if a client is served twice in a row.
fn server_with_a_backlog(is_strict: bool) {
    let (requests, mut backlog) = mpsc::unbounded_channel();
    let mut replies = Vec::new();
    for client in 0..2 {
        let (requests, (reply, mut replied)) = (requests.clone(), mpsc::unbounded_channel());
        replies.push(reply);
        task::spawn(async move {
            while requests.send(client).is_ok() && replied.recv().await.is_some() {
                time::sleep(Duration::from_millis(300)).await;
            }
        });
    }
    task::spawn(async move {
        let mut served = Vec::new();
        while let Some(client) = backlog.recv().await {
            assert!(!is_strict || served.len() < 4 || served.last() != Some(&client), "served twice");
            served.push(client);
            _ = replies[client].send(());
            time::sleep(Duration::from_millis(400)).await;
        }
    });
}

#[test]
fn a_backlog_of_requests_costs_no_execution_for_each() {
    let checker = Checker::new().mode(Mode::Ss).max_delays(0).max_steps(8_000).budget(Duration::from_hours(1));
    let measured = checker.measure(async || server_with_a_backlog(false));
    assert!(!measured.report.is_failure());
    assert!(measured.executions < 500, "{}", measured.executions);
}

#[test]
fn a_failure_behind_a_backlog_is_found_and_replays() {
    let checker = Checker::new().max_states(100_000).budget(Duration::from_hours(1));
    let failure = checker.check(async || server_with_a_backlog(true)).failure.expect("it fails");
    let saved = text::print(&failure.trace);
    assert!(saved.contains("served twice") && saved.contains("ready 1"), "{saved}");
    assert_eq!(
        Checker::new().replay(&text::parse(&saved).unwrap(), async || server_with_a_backlog(true)),
        failure.trace
    );
}

#[test]
fn a_backlog_after_a_stall_costs_no_execution_for_each_message() {
    let checker = Checker::new().mode(Mode::Ses).max_states(1).budget(Duration::from_hours(1));
    let measured = checker.measure(async || {
        let ((ticks, mut backlog), (forwarded, mut received)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
        task::spawn(async move {
            while ticks.send(()).is_ok() {
                time::sleep(Duration::from_millis(100)).await;
            }
        });
        task::spawn(async move { while backlog.recv().await.is_some() && forwarded.send(()).is_ok() {} });
        task::spawn(async move { while received.recv().await.is_some() {} });
        // A stall has to outlast the longest wait.
        task::spawn(time::sleep(Duration::from_hours(1)));
    });
    assert!(!measured.report.is_failure());
    assert_eq!(measured.report.coverage.baseline.map(|baseline| baseline.pending), Some(0));
    assert!(measured.executions - measured.report.coverage.probed < 600, "{}", measured.executions);
}
