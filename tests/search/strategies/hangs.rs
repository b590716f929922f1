//! Every sampler recognises a hang, and a backlog is not taken for one.

use delay::{
    Algorithm, Checker,
    sync::Notify,
    task,
    time::{Duration, Instant, interval, interval_at, sleep},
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
    let strategies = [Part::Incidents, Part::Guided, Part::Pctcp].map(|part| patient.parts(Parts::only(part)));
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
