//! A task that stands still for as long as the others need to replace it.

use delay::{
    Checker, Report, Time,
    sync::{Mutex, watch},
    task,
    time::{Duration, sleep},
};
use delay_explorers::search::strategies::{Part, Parts};
use delay_harness::harness::failure;

const CHECKER: Checker = Checker::new().budget(Duration::from_hours(1)).max_steps(8_192).max_states(5_000);
const TICK: Duration = Duration::from_millis(100);

/// The standby takes over after so many ticks without a heartbeat.
fn failover(silent_ticks: u32) {
    let ((beat, mut beats), (depose, deposed)) = (watch::channel(()), watch::channel(false));
    task::spawn_named("leader", async move {
        if !*deposed.borrow() {
            task::yield_now().await;
            assert!(!*deposed.borrow(), "a deposed leader writes");
        }
        loop {
            beat.send_replace(());
            sleep(TICK).await;
        }
    });
    task::spawn_named("standby", async move {
        let mut silent = 0;
        while silent < silent_ticks {
            sleep(TICK).await;
            silent = if beats.borrow_and_update().has_changed() { 0 } else { silent + 1 };
        }
        depose.send_replace(true);
    });
}

fn text(report: &Report) -> String {
    failure::report(report.failure.as_ref().expect("it fails"), "", None)
}

#[test]
fn a_long_stall_is_found_by_the_baseline_and_leads_the_report() {
    let report = CHECKER.parts(Parts::ALL.without(Part::Incidents)).check(|| async { failover(30) });
    let text = text(&report);
    assert_eq!(report.coverage.probed, 1, "the baseline finds it");
    let lead = text.split("\nschedule:").next().unwrap_or_default();
    assert!(lead.contains("stall in step 2: leader stands still for 3s after tests/"), "{text}");
    assert!(text.contains("1 deviation from") && lead.contains(", until step 32"), "{text}");
}

#[test]
fn a_short_stall_leads_the_whole_schedule() {
    let text = text(&CHECKER.check(|| async { failover(3) }));
    let lead = text.split("schedule:").next().unwrap_or_default();
    assert!(lead.contains("stall: leader stands still for 300ms "), "{text}");
    assert!(lead.contains("  after:   step ") && lead.contains("  before:  step "), "{text}");
}

#[test]
#[ignore = "weekly tier"]
fn no_task_stalls_in_ordered_time() {
    assert!(!CHECKER.time(Time::Ordered).check(|| async { failover(30) }).is_failure());
}

#[test]
fn a_long_schedule_folds_locks_that_are_released_at_once() {
    let text = text(&CHECKER.check(|| async {
        let lock = Mutex::new(0);
        for _ in 0..60 {
            *lock.lock().await += 1;
        }
        let held = lock.lock().await;
        task::yield_now().await;
        assert_eq!(*held, 0);
    }));
    assert_eq!(text.matches("acquires").count(), 1, "{text}");
}
