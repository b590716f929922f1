//! What each stage around the strategies' turns adds. The scoreboard hardly notices them, so each has a program here that does.

use super::turns::fan_in;
use delay::{
    Checker, Measured, Stop,
    sync::mpsc,
    task,
    time::{Duration, sleep},
};
use delay_explorers::search::strategies::{Part, Parts};
use std::{
    cell::Cell,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering::Relaxed},
    },
};

const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1));

/// The results with a stage and without it.
fn with_and_without<F: Future<Output = ()>>(
    checker: Checker,
    part: Part,
    body: impl Fn() -> F + Send + Sync + Copy,
) -> [Measured; 2] {
    [checker.measure(body), checker.parts(Parts::ALL.without(part)).measure(body)]
}

#[test]
fn the_head_start_saves_a_small_test_steps() {
    let mut steps = [0; 2];
    for messages in 3..7 {
        let [with, without] = with_and_without(PATIENT, Part::HeadStart, move || fan_in(2, messages, |_| ()));
        assert!(with.report.is_complete() && without.report.is_complete());
        steps = [steps[0] + with.steps, steps[1] + without.steps];
    }
    assert!(steps[0] < steps[1], "{steps:?}");
}

#[test]
fn the_polling_check_ends_the_search_of_a_loop_that_polls() {
    // The clock counts executions.
    static EXECUTIONS: AtomicU32 = AtomicU32::new(0);
    let checker = PATIENT.as_if_without_budget().clock(|| Duration::from_millis(100) * EXECUTIONS.load(Relaxed));
    let [with, without] = with_and_without(checker, Part::PollingCheck, || async {
        EXECUTIONS.fetch_add(1, Relaxed);
        let worker = task::spawn(async {});
        while !worker.is_finished() {
            sleep(Duration::from_millis(10)).await;
        }
    });
    assert_eq!((with.report.stop, without.report.stop), (Stop::Delays, Stop::Time));
}

#[test]
fn the_eager_search_closes_a_gap_in_the_claim() {
    let [with, without] = with_and_without(PATIENT, Part::Eager, || async {
        let ((one, mut first), (other, mut second)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
        task::spawn(async move { (one.send(1).ok(), other.send(2).ok()) });
        assert_eq!(tokio::join!(first.recv(), second.recv()), (Some(1), Some(2)));
    });
    let is_open = |measured: &Measured| measured.report.sentences().contains("several futures of a task are ready");
    assert_eq!((is_open(&with), is_open(&without)), (false, true), "{}", with.report.sentences());
}

#[test]
fn the_look_at_thread_locals_names_a_gap_in_the_claim() {
    thread_local!(static NUMBER: Cell<u32> = const { Cell::new(0) });
    let [with, without] = with_and_without(PATIENT, Part::Locals, || async {
        task::spawn(async {
            NUMBER.set(1);
            task::yield_now().await;
            assert_eq!(NUMBER.take(), 1);
        });
    });
    let is_named = |measured: &Measured| measured.report.sentences().contains("tasks change thread-locals");
    assert_eq!((is_named(&with), is_named(&without)), (true, false));
}

#[test]
fn the_fine_probes_find_a_race_on_memory_within_one_poll() {
    let [with, without] = with_and_without(PATIENT, Part::FineProbes, || async {
        let (is_busy, (sender, _receiver)) = (Arc::new(AtomicBool::new(false)), mpsc::unbounded_channel());
        let seen = is_busy.clone();
        let reader = task::spawn(async move { assert!(!seen.load(Relaxed)) });
        task::spawn(async move {
            is_busy.store(true, Relaxed);
            sender.send(()).ok();
            is_busy.store(false, Relaxed);
        });
        reader.await.expect("it does not see the flag");
    });
    assert_eq!((with.report.is_failure(), without.report.is_failure()), (true, false));
}
