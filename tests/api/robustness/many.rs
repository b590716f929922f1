//! Programs with many tasks.

use delay::{
    Checker,
    sync::{mpsc, oneshot},
    task::{self, JoinSet},
};
use std::time::Duration;

const CHECKER: Checker = Checker::new().jobs(1).budget(Duration::from_hours(1));

#[test]
fn tasks_that_send_at_once_do_not_cost_an_execution_each() {
    let report = CHECKER.max_delays(0).check(|| async {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        for sender in vec![sender.clone(); 2_000] {
            task::spawn(async move { sender.send(()) });
        }
        for _ in 0..2_000 {
            receiver.recv().await;
        }
    });
    report.assert_passed();
    assert!(report.coverage.totals.executions < 10, "{}", report.coverage.totals.executions);
}

#[test]
fn a_large_join_set_yields_each_task_once() {
    let body = || async {
        let mut set: JoinSet<u32> = (0..40).map(|_| std::future::pending()).collect();
        set.detach_all();
        set.extend((0..40).map(std::future::ready));
        assert_eq!(set.join_all().await.len(), 40);
        let mut joined = (0..300).map(std::future::ready).collect::<JoinSet<u32>>().join_all().await;
        joined.sort_unstable();
        assert!(joined.into_iter().eq(0..300));
    };
    CHECKER.max_delays(0).check(body).assert_passed();
}

/// Of 40 tasks only the first and the last end. With `waits`, the first ends after the last. Returns which is joined first.
async fn joined_first(waits: bool) -> u32 {
    let (go, gone) = oneshot::channel::<()>();
    let mut set = JoinSet::new();
    set.spawn(async move { gone.await.map_or(0, |()| 1) });
    set.extend((1..39).map(|_| std::future::pending()));
    let last = set.spawn(async { 39 });
    task::yield_now().await;
    let mut joined = 39;
    if !waits || last.is_finished() {
        drop(go);
        joined = set.join_next().await.expect("two tasks end").expect("none is aborted");
    }
    set.detach_all();
    joined
}

#[test]
fn a_large_join_set_keeps_the_order_of_ends() {
    for task in [0, 39] {
        assert!(CHECKER.check(|| async { assert_ne!(joined_first(false).await, task) }).is_failure());
    }
    CHECKER.check(|| async { assert_eq!(joined_first(true).await, 39) }).assert_passed();
}
