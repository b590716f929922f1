//! Tests that need the search to choose well.

use std::{
    sync::{Arc, Mutex, atomic::Ordering::SeqCst, atomic::*},
    thread,
    time::Duration,
};

macro_rules! eight_times {
    ($($code:tt)*) => { $($code)* $($code)* $($code)* $($code)* $($code)* $($code)* $($code)* $($code)* };
}

fn both(work: impl Fn(u8) + Sync) {
    thread::scope(|scope| drop([scope.spawn(|| work(0)), scope.spawn(|| work(1))]));
}

fn lose_an_update() {
    let count = AtomicU32::new(0);
    both(|_| count.store(count.load(SeqCst) + 1, SeqCst));
    assert!(count.load(SeqCst) == 2, "an update is lost");
}

mod soon {
    use super::*;

    /// Hundreds of lines use what is shared, but before a spawn, or only to count an `Arc`.
    #[test]
    fn among_ordered_lines() {
        let (shared, idle) = (Arc::new(AtomicU32::new(0)), thread::spawn(|| ()));
        eight_times! { eight_times! { shared.store(1, SeqCst); shared.store(2, SeqCst); } }
        both(|_| {
            eight_times! { eight_times! { shared.clone().load(SeqCst); } }
        });
        lose_an_update();
        idle.join().unwrap();
    }

    #[test]
    fn among_many_of_a_kind() {
        let (index, rows) = (Mutex::new(false), Mutex::new(false));
        thread::scope(|scope| {
            for _ in 0..15 {
                scope.spawn(|| {
                    *index.lock().unwrap() = true;
                    *rows.lock().unwrap() = true;
                });
            }
            scope.spawn(|| assert!(!*index.lock().unwrap() || *rows.lock().unwrap()));
        });
    }
}

#[test]
fn one_step_comes_between_two() {
    let digits = AtomicU32::new(0);
    both(|me| {
        let seen = [digits.fetch_add(1, SeqCst), digits.fetch_add(1, SeqCst)];
        assert!(me == 1 || seen != [0, 2]);
    });
}

/// This test is long enough to get a delay at every place at once.
#[test]
fn after_many_harmless_races() {
    let visits = AtomicU32::new(0);
    (0..600_000).for_each(|n| visits.store(n, SeqCst));
    eight_times! { eight_times! { both(|_| _ = visits.fetch_add(1, SeqCst)); } }
    lose_an_update();
}

#[test]
fn reads_a_variable() {
    if std::env::var_os("SHOP_MODE").is_some() {
        lose_an_update();
    }
}

/// Only the second cook knows the dish. The first puts the order back, and so is never idle.
#[test]
fn an_order_is_put_back() {
    let (orders, bell) = (Mutex::new(Some(1)), std::sync::Condvar::new());
    both(|cook| {
        loop {
            let dish = bell.wait_while(orders.lock().unwrap(), |order| order.is_none()).unwrap().take().unwrap();
            *orders.lock().unwrap() = Some(dish - cook);
            bell.notify_one();
            if dish == cook { break; }
        }
    });
}

mod beside_a_ticker {
    use super::*;
    use tokio::time;

    fn tick() {
        tokio::spawn(async {
            let mut beat = time::interval(Duration::from_millis(200));
            loop {
                beat.tick().await;
            }
        });
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_retry_waits_for_an_hour() {
        static IS_BUSY: AtomicBool = AtomicBool::new(false);
        tick();
        tokio::spawn(async { IS_BUSY.store(true, SeqCst) });
        if IS_BUSY.load(SeqCst) {
            time::sleep(Duration::from_secs(3600)).await;
        }
    }

    #[tokio::test(flavor = "current_thread")]
    async fn the_body_waits_for_a_day() {
        tick();
        time::sleep(Duration::from_secs(86_400)).await;
    }

    #[tokio::test]
    async fn nobody_answers() {
        tick();
        let (_kept, answer) = tokio::sync::oneshot::channel::<()>();
        answer.await.unwrap();
    }
}

#[tokio::test]
async fn an_unlucky_number() {
    let mut number = 0_u8;
    unsafe { libc::getrandom((&raw mut number).cast(), 1, 0) };
    assert!(tokio::spawn(async move { number }).await.unwrap() > 3, "bad luck");
}

/// The lines of this test race only because the worker has not begun to wait yet. The first delay lets the worker begin.
#[test]
fn beside_an_idle_worker() {
    let (rows, (order, orders)) = (&AtomicU32::new(0), std::sync::mpsc::channel());
    (0..600_000).for_each(|n| rows.store(n, SeqCst));
    thread::scope(|scope| {
        scope.spawn(move || orders.recv().map(|()| rows.load(SeqCst)));
        eight_times! { eight_times! { rows.fetch_add(1, SeqCst); } }
        order.send(()).unwrap();
    });
}

#[test]
fn every_retry_loses() {
    let version = AtomicU32::new(0);
    let update = |_| {
        let seen = version.load(SeqCst);
        version.compare_exchange(seen, seen + 1, SeqCst, SeqCst).is_ok()
    };
    both(|me| match me {
        0 => assert!((0..10).any(update), "out of retries"),
        _ => (0..20).for_each(|_| _ = version.fetch_add(1, SeqCst)),
    });
}

#[test]
fn a_cell_is_set_without_a_hook() {
    let cell = std::sync::OnceLock::new();
    both(|me| assert!(cell.get().is_some() || cell.set(me).is_ok() && cell.get() == Some(&me), "set twice"));
}
