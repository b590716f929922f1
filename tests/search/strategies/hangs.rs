//! Every sampler recognises a hang, also one that a needless timeout would repair. A backlog or a lockstep is not taken for one.

use delay::{
    Algorithm, Checker, Report, select,
    sync::{Notify, mpsc},
    task,
    time::{Duration, Instant, interval, interval_at, sleep, timeout},
};
use delay_core::live::{Live, Options};
use delay_explorers::{
    registry,
    search::{
        budget::Budget,
        execution::driven::Position,
        liveness::dead_end::Walks,
        strategies::{Part, Parts},
    },
};
use delay_formats::{
    settings::Limits,
    verdict::{Goal, Violation},
};
use delay_harness::harness::Erased;
use std::sync::{Arc, atomic::AtomicBool};

fn start_ticker(period: Duration) {
    task::spawn(async move {
        let mut ticks = interval(period);
        loop {
            ticks.tick().await;
        }
    });
}

/// The notification is lost if the body is late.
async fn lost_notification() {
    start_ticker(Duration::from_millis(100));
    let notify = Arc::new(Notify::new());
    let sender = notify.clone();
    task::spawn(async move {
        sleep(Duration::from_millis(20)).await;
        sender.notify_waiters();
    });
    sleep(Duration::from_millis(10)).await;
    notify.notified().await;
}

#[test]
fn each_sampler_alone_recognises_a_hang() {
    let patient = Checker::new().budget(Duration::from_hours(1)).max_steps(16_384);
    let strategies = [Part::Incidents, Part::Pctcp].map(|part| patient.parts(Parts::only(part)));
    let modes = [Algorithm::Random, Algorithm::Pct, Algorithm::Pos].map(|it| patient.algorithm(it).samples(200));
    for checker in strategies.into_iter().chain(modes) {
        let report = checker.measure(lost_notification).report;
        let violation = report.failure.as_ref().map(|failure| &failure.violation);
        assert!(matches!(violation, Some(Violation::DeadEnd { .. })), "{checker:?}: {}", report.sentences());
    }
}

/// The body returns once it has worked off its overdue ticks. Whenever the slow ticker fires before that, a thousand more are due.
async fn backlog() {
    let start = Instant::now();
    start_ticker(Duration::from_secs(10));
    sleep(Duration::from_secs(3)).await;
    let mut ticks = interval_at(start, Duration::from_millis(10));
    while ticks.tick().await < Instant::now() {
        for _ in 0..3 {
            task::yield_now().await;
        }
    }
}

#[test]
fn a_task_that_has_to_work_off_a_backlog_is_in_no_dead_end() {
    let (body, explorer) = (Erased(&backlog), registry::by_name("rtc", 0).expect("it is built in"));
    let (mut options, interrupted) = (Options::default(), AtomicBool::new(false));
    options.premises.reads_clock = true;
    let budget = Budget::start(Limits::default(), &interrupted, &|_, _| ());
    let mut walks = Walks { live: &mut Live::new(&body, options), explorer: &explorer, meter: &mut budget.meter() };
    let behind = Position { steps: 32, ..Position::default() };
    assert!(walks.seems_dead(&behind, Goal::Body), "short walks do not get through the backlog");
    assert!(!walks.is_dead(&behind, Goal::Body));
}

/// Walks keep timers in order only in a program that reads the clock.
fn read_clock() {
    std::hint::black_box(Instant::now().elapsed().as_secs());
}

/// The ways in which programs notice that heartbeats have stopped.
#[derive(Clone, Copy, Debug)]
enum Keepalive {
    Timeout,
    Elapsed,
    CountedTicks,
}

impl Keepalive {
    /// Returns after three seconds without a heartbeat.
    async fn expire(self, mut heartbeats: mpsc::UnboundedReceiver<()>) {
        if let Self::Timeout = self {
            while timeout(Duration::from_secs(3), heartbeats.recv()).await.is_ok() {}
            return;
        }
        let (mut ticks, mut heard, mut silent) = (interval(Duration::from_secs(1)), Instant::now(), 0);
        while if let Self::Elapsed = self { heard.elapsed() <= Duration::from_secs(3) } else { silent <= 3 } {
            select! {
                _ = heartbeats.recv() => (heard, silent) = (Instant::now(), 0),
                _ = ticks.tick() => silent += 1,
            }
        }
    }

    /// The body returns at once, or else when the keepalive expires.
    fn check(self, heartbeats: u64) -> Report {
        Checker::new().budget(Duration::from_hours(1)).max_steps(16_384).max_delays(1).check(move || async move {
            read_clock();
            let (sender, receiver) = mpsc::unbounded_channel();
            task::spawn(async move {
                for number in 0..u64::MAX {
                    if number < heartbeats {
                        let _ = sender.send(());
                    }
                    sleep(Duration::from_secs(1)).await;
                }
            });
            if delay::choose(2).await == 1 {
                self.expire(receiver).await;
            }
        })
    }
}

#[test]
#[ignore = "weekly tier"]
fn a_hang_is_found_although_a_needless_timeout_would_repair_it() {
    for keepalive in [Keepalive::Timeout, Keepalive::Elapsed, Keepalive::CountedTicks] {
        let report = keepalive.check(u64::MAX);
        let violation = report.failure.as_ref().map(|failure| &failure.violation);
        assert!(matches!(violation, Some(Violation::DeadEnd { .. })), "{keepalive:?}: {}", report.sentences());
        let report = keepalive.check(100);
        assert!(report.failure.is_none(), "{keepalive:?}: {}", report.sentences());
    }
}

/// The body waits until it wakes before its rival, whose rounds are as long as its own and begin a little earlier.
async fn lockstep() {
    read_clock();
    let (sender, mut rounds) = mpsc::unbounded_channel();
    task::spawn(async move {
        loop {
            sleep(Duration::from_millis(100)).await;
            let _ = sender.send(());
        }
    });
    if delay::choose(2).await == 1 {
        sleep(Duration::from_millis(110)).await;
        while std::iter::from_fn(|| rounds.try_recv().ok()).count() > 0 {
            sleep(Duration::from_millis(100)).await;
        }
    }
}

#[test]
fn tasks_that_only_have_to_drift_apart_are_in_no_dead_end() {
    let checker = Checker::new().budget(Duration::from_hours(1)).max_steps(16_384).max_delays(1);
    let report = checker.check(lockstep);
    assert!(report.failure.is_none(), "{:?}", report.failure.map(|failure| failure.trace));
    assert!(
        checker.time(delay::Time::Ordered).check(lockstep).failure.is_some(),
        "the tasks never drift apart in ordered time"
    );
}
