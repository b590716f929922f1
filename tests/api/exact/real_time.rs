//! `time = "real"`: deadlines pass in order, with or without a timer, and tasks may be slow.

use super::{CHECKER, finds, passes};
use delay::{
    Time,
    prelude::*,
    sync::Mutex,
    time::{Duration, Instant, sleep, timeout},
};
use std::future::pending;

const TICK: Duration = Duration::from_millis(100);

/// On tokio, whose thread is held up for a minute once everything waits.
fn stalled_on_tokio<T>(body: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let both = async { tokio::join!(biased; body, tokio::time::advance(Duration::from_mins(1))).0 };
    runtime.expect("a runtime").block_on(both)
}

#[test]
fn a_timer_that_is_polled_first_and_due_first_wins() {
    let body = || async {
        assert!(timeout(TICK * 9, sleep(TICK)).await.is_ok(), "overtaken");
        assert!(timeout(TICK, timeout(TICK, pending::<()>())).await.is_ok(), "overtaken");
        delay::select! { biased; () = sleep(TICK) => {} () = sleep(TICK * 2) => panic!("overtaken") }
    };
    stalled_on_tokio(body());
    passes(&CHECKER, body);
    finds(&CHECKER.time(Time::Any), "overtaken", body);
}

#[test]
fn a_slow_task_sets_its_second_timer_too_late() {
    let twice = || async {
        let sleeps = async {
            sleep(TICK).await;
            sleep(TICK).await;
        };
        timeout(TICK * 9, sleeps).await
    };
    assert!(stalled_on_tokio(twice()).is_err());
    finds(&CHECKER, "late", || async { twice().await.expect("late") });
}

#[test]
fn a_slow_task_sees_a_timer_long_after_its_deadline() {
    let took = || async {
        let (start, _other) = (Instant::now(), task::spawn(sleep(TICK * 9)));
        sleep(TICK).await;
        start.elapsed()
    };
    assert!(stalled_on_tokio(took()) >= TICK * 9);
    finds(&CHECKER, "late", || async { assert!(took().await < TICK * 9, "late") });
    passes(&CHECKER, || async { assert!(took().await >= TICK) });
}

#[test]
fn an_interval_behind_a_shorter_sleep_still_ticks() {
    finds(&CHECKER, "ticks", || async {
        let mut interval = time::interval(TICK * 3);
        interval.tick().await;
        for _ in 0..2 {
            delay::select! { biased; () = sleep(TICK * 2) => {} _ = interval.tick() => panic!("ticks") }
        }
    });
}

/// The holder checks its lease and then writes. The heir writes once the lease is over.
async fn lease(checks_under_lock: bool) {
    let expiry = Instant::now() + TICK;
    let owner = std::sync::Arc::new(Mutex::new("holder"));
    let theirs = owner.clone();
    task::spawn(async move {
        if Instant::now() > expiry {
            *theirs.lock().await = "heir";
        }
    });
    if Instant::now() < expiry {
        let owner = owner.lock().await;
        assert!(*owner == "holder" || checks_under_lock && Instant::now() >= expiry, "two owners");
    }
}

#[test]
fn a_lease_expires_without_a_timer() {
    finds(&CHECKER, "two owners", || lease(false));
    passes(&CHECKER, || lease(true));
    passes(&CHECKER.horizon(TICK / 2), || lease(false));
    passes(&CHECKER.time(Time::Ordered), || lease(false));
}

#[test]
fn a_limit_on_elapsed_is_open_until_a_timer_reaches_it() {
    let body = |has_timer: bool| async move {
        let start = Instant::now();
        let _timer = has_timer.then(|| task::spawn(sleep(TICK)));
        task::yield_now().await;
        assert!(start.elapsed() < TICK, "expired");
    };
    assert!(passes(&CHECKER, || body(false)).sentences().contains("still open: comparisons with `elapsed()`"));
    finds(&CHECKER, "expired", || body(true));
    assert!(!passes(&CHECKER, || async { sleep(TICK).await }).sentences().contains("elapsed"));
}

#[delay_test(time = "real")]
async fn it_can_be_asked_for() {
    assert!(timeout(TICK * 9, sleep(TICK)).await.is_ok());
}

#[test]
fn pinned_timers_can_be_polled_in_another_order_later() {
    let second_wins = |span| async move {
        let (mut a, mut b) = (Box::pin(sleep(TICK)), Box::pin(sleep(span)));
        delay::select! { biased; () = &mut a => return false, () = &mut b => panic!("overtaken"), () = task::yield_now() => {} }
        delay::select! { biased; () = b => true, () = a => false }
    };
    passes(&CHECKER, || async { _ = second_wins(TICK).await });
    finds(&CHECKER, "late", || async { assert!(!second_wins(TICK * 2).await, "late") });
}

#[test]
fn the_time_that_is_left_can_run_out() {
    finds(&CHECKER, "over", || async {
        let expiry = Instant::now() + TICK * 9;
        sleep(TICK).await;
        assert!(!expiry.duration_since(Instant::now()).is_zero(), "over");
    });
}

/// Tokio with a stalled thread and the search both find that a short sleep loses against a long deadline.
fn loses_if_slow<F: Future<Output = bool>>(loses: impl Fn() -> F + Send + Sync) {
    assert!(stalled_on_tokio(loses()));
    finds(&CHECKER, "lost", || async { assert!(!loses().await, "lost") });
}

#[test]
fn a_deadline_passes_while_its_task_waits_for_something_else() {
    loses_if_slow(|| async {
        let end = Instant::now() + TICK * 9;
        sleep(TICK).await;
        time::timeout_at(end, sleep(TICK)).await.is_err()
    });
    loses_if_slow(|| async {
        let end = sleep(TICK * 9);
        sleep(TICK).await;
        delay::select! { biased; () = sleep(TICK) => false, () = end => true }
    });
    for ticks in 1..=2 {
        loses_if_slow(|| async {
            let mut interval = time::interval(TICK * 9);
            for _ in 0..ticks {
                interval.tick().await;
            }
            if ticks == 1 {
                sleep(TICK).await;
            }
            delay::select! { biased; () = sleep(TICK) => false, _ = interval.tick() => true }
        });
    }
}

#[test]
fn an_older_timer_has_less_time_left() {
    let body = || async {
        let (old, mut interval) = (sleep(TICK * 3), time::interval(TICK * 3));
        interval.tick().await;
        sleep(TICK * 2).await;
        assert!(timeout(TICK * 2, old).await.is_ok());
        assert!(timeout(TICK, interval.tick()).await.is_ok());
        assert!(timeout(TICK, sleep(TICK)).await.is_ok());
    };
    stalled_on_tokio(body());
    passes(&CHECKER, body);
    passes(&CHECKER.time(Time::Ordered), body);
}

#[test]
fn timers_run_between_their_polls() {
    let body = || async {
        let (start, mut interval, mut timer) = (Instant::now(), time::interval(TICK), Box::pin(sleep(TICK)));
        delay::select! { biased; () = &mut timer => {} () = task::yield_now() => {} }
        sleep(TICK * 3).await;
        assert!(timer.is_elapsed());
        assert_eq!(interval.tick().await, start);
    };
    stalled_on_tokio(body());
    passes(&CHECKER, body);
    passes(&CHECKER.time(Time::Ordered), body);
}

#[test]
fn a_timer_that_has_run_out_wins_a_biased_select() {
    let body = |waits_first: bool, is_biased: bool| async move {
        let (sender, receiver) = sync::oneshot::channel();
        let mut timer = std::pin::pin!(sleep(TICK));
        let other = task::spawn(async {
            sleep(TICK * 2).await;
            let _ = sender.send(());
        });
        if waits_first {
            other.await.expect("it ends");
        }
        if is_biased {
            delay::select! { biased; () = &mut timer => {} _ = receiver => panic!("overtaken") }
        } else {
            delay::select! { () = &mut timer => {} _ = receiver => panic!("overtaken") }
        }
    };
    for waits_first in [false, true] {
        stalled_on_tokio(body(waits_first, true));
        finds(&CHECKER, "overtaken", || body(waits_first, false));
        finds(&CHECKER.time(Time::Any), "overtaken", || body(waits_first, true));
    }
    passes(&CHECKER, || body(true, true));
    // The task may be slow between the two branches.
    finds(&CHECKER, "overtaken", || body(false, true));
}

#[test]
#[ignore = "long tier"]
fn a_loop_that_reads_the_clock_ends_or_is_refused() {
    let spins = || async {
        let end = Instant::now() + TICK;
        while Instant::now() < end {}
    };
    finds(&CHECKER, "got through", || async {
        task::spawn(spins()).await.expect("it ends");
        panic!("got through")
    });
    finds(&CHECKER, "spins on `Instant::now()`", spins);
}
