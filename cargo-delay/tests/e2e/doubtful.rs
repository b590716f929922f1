//! Tests that prove less than they seem to, or are set up wrongly. Its lines stand in snapshots: add at the end.

use delay::{Payload, choose, delay_test, flip, sync::mpsc, task};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

#[delay_test(mode = "pb", max_states = 2)]
async fn open_budget() {
    coins(12).await;
}

#[delay_test]
async fn open_sequential() {}

#[delay_test(inconclusive = "allow")]
async fn open_allowed() {}

#[delay_test]
async fn open_closed() {
    let (tx, _) = mpsc::channel(1);
    task::spawn_named("client", async move { tx.send(flip().await).await });
}

#[delay_test]
async fn sometimes_closed() {
    let (tx, rx) = mpsc::channel(1);
    let _rx = flip().await.then_some(rx);
    let _ = tx.send(1).await;
}

#[delay_test(mode = "random", samples = 5, max_delays = 1)]
async fn random_with_a_bound() {
    coins(2).await;
}

#[delay_test]
async fn mistake_static() {
    static RUNS: AtomicU32 = AtomicU32::new(0);
    assert!(RUNS.fetch_add(1, Relaxed) == 0, "ids start at 0");
}

/// Stands for a hash order, without its luck.
#[delay_test]
async fn mistake_flaky() {
    static RUNS: AtomicU32 = AtomicU32::new(1);
    assert!(RUNS.fetch_add(1, Relaxed) % 16 == 0, "a comes first");
}

#[delay_test]
async fn mistake_hash_order() {
    let order: Vec<u32> = (0..30).collect::<std::collections::HashSet<_>>().into_iter().collect();
    assert!(order.is_sorted(), "{order:?}");
}

#[delay_test]
async fn mistake_in_a_message() {
    static IDS: AtomicU32 = AtomicU32::new(0);
    let (tx, _rx) = mpsc::channel_with(1, Payload::visible());
    let _ = tx.send(IDS.swap(IDS.load(Relaxed) + 1, Relaxed)).await;
    coins(3).await;
}

#[delay_test]
async fn mistake_spins() {
    std::future::poll_fn(|cx| {
        cx.waker().wake_by_ref();
        std::task::Poll::<()>::Pending
    })
    .await;
}

pub async fn coins(count: u32) {
    for _ in 0..count {
        flip().await;
    }
}

#[delay_test(max_delays = 2)]
async fn many_coins() {
    coins(45).await;
}

#[delay_test]
async fn reaches() {
    let (tx, mut rx) = mpsc::channel(1);
    let _ = rx.try_recv();
    if choose(3).await > 0 {
        let _ = tx.send(1).await;
    }
    let _ = rx.try_recv();
    let (_stop, mut stopped) = mpsc::channel::<()>(1);
    let never = stopped.recv();
    let _ = delay::time::timeout(std::time::Duration::from_secs(1), never).await;
}
