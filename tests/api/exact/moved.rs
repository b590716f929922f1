//! Futures that outlive the task that polled them, or move to another. Each program also runs on tokio.

use super::{CHECKER, finds, passes};
use delay::{
    sync::{Mutex, mpsc, oneshot},
    task,
    time::{Duration, sleep, timeout},
};
use futures::FutureExt;
use std::{future::pending, sync::Arc};

const TICK: Duration = Duration::from_millis(1);

fn ends_on_tokio(body: impl Future<Output = ()>) -> bool {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime").block_on(async { timeout(TICK * 1_000, body).await.is_ok() })
}

#[track_caller]
fn deadlocks_if<F: Future<Output = ()>>(body: impl Fn(bool) -> F + Send + Sync) {
    assert!(ends_on_tokio(body(false)) && !ends_on_tokio(body(true)));
    passes(&CHECKER, || body(false));
    finds(&CHECKER, "deadlock", || body(true));
}

#[test]
fn a_shared_future_is_handed_the_lock_after_its_task_is_gone() {
    for is_aborted in [false, true] {
        deadlocks_if(|is_kept| async move {
            let lock = Arc::new(Mutex::new(()));
            let (held, waits) = (lock.lock().await, lock.clone().lock_owned().map(drop).shared());
            let caller = task::spawn(timeout(TICK * 2, waits.clone()));
            if is_aborted {
                sleep(TICK).await;
                caller.abort();
            }
            let _ = caller.await;
            let _kept = is_kept.then_some(waits);
            drop(held);
            drop(lock.lock().await);
        });
    }
}

#[test]
fn a_returned_send_keeps_its_room() {
    deadlocks_if(|is_kept| async move {
        let (sender, mut receiver) = mpsc::channel(1);
        sender.send(()).await.expect("it is open");
        let mut waits = sender.clone().reserve_owned().boxed();
        let caller = task::spawn(async { (timeout(TICK, &mut waits).await.is_ok(), waits) });
        let _kept = is_kept.then_some(caller.await);
        receiver.recv().await;
        sender.send(()).await.expect("it is open");
    });
}

#[test]
fn a_future_that_is_handed_to_another_task_is_not_overtaken() {
    let locks = || async {
        let lock = Arc::new(Mutex::new(0));
        let (held, mut first) = (lock.lock().await, lock.clone().lock_owned().map(|mut count| *count += 1).boxed());
        assert!(timeout(TICK, &mut first).await.is_err());
        task::spawn(first);
        drop(held);
        assert_eq!(*lock.lock().await, 1);
    };
    let sends = || async {
        let (sender, mut receiver) = mpsc::channel(1);
        sender.send(0).await.expect("it is open");
        let other = sender.clone();
        let mut first = async move { other.send(1).await }.boxed();
        assert!(timeout(TICK, &mut first).await.is_err());
        task::spawn(async move { sender.send(2).await });
        task::spawn(first);
        for number in 0..3 {
            assert_eq!(receiver.recv().await, Some(number));
        }
    };
    assert!(ends_on_tokio(locks()) && ends_on_tokio(sends()));
    passes(&CHECKER, locks);
    passes(&CHECKER, sends);
}

#[test]
fn a_task_that_is_parked_for_ever_is_part_of_a_deadlock() {
    deadlocks_if(|is_kept| async move {
        let (sender, receiver) = oneshot::channel::<()>();
        task::spawn(async move {
            let _kept = is_kept.then_some(sender);
            pending::<()>().await;
        });
        let _ = receiver.await;
    });
}

#[test]
fn a_lock_that_was_handed_over_and_not_polled_stays_taken() {
    let body = || async {
        let lock = Arc::new(Mutex::new(()));
        let (held, mut waits) = (lock.lock().await, lock.clone().lock_owned().boxed());
        let caller = task::spawn(async {
            let is_late = timeout(TICK, &mut waits).await.is_err();
            sleep(TICK * 9).await;
            (is_late, waits)
        });
        sleep(TICK * 5).await;
        drop(held);
        let _kept = caller.await;
        drop(lock.lock().await);
    };
    assert!(!ends_on_tokio(body()));
    finds(&CHECKER.time(delay::Time::Ordered), "deadlock", body);
}
