//! Tests that have two kinds of risk each.

use std::{
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    time::Duration,
};
use tokio::{
    spawn,
    sync::{Mutex, oneshot},
    time::sleep,
};

/// Assumes that the first task has ended once the second one has.
async fn read_early() -> Option<u32> {
    static TOTAL: Mutex<u32> = Mutex::const_new(5);
    let (sender, mut receiver) = oneshot::channel();
    spawn(async move { sender.send(*TOTAL.lock().await) });
    spawn(async {}).await.unwrap();
    receiver.try_recv().ok()
}

#[tokio::test]
async fn fails_one_assertion() {
    assert_eq!(read_early().await, Some(5));
}

#[tokio::test]
async fn fails_two_assertions() {
    let count = &*Box::leak(Box::new(AtomicU32::new(0)));
    let add = || async { count.store(count.load(SeqCst) + 1, SeqCst) };
    tokio::try_join!(spawn(add()), spawn(add())).unwrap();
    assert_eq!(count.load(SeqCst), 2);
    spawn(async {
        sleep(Duration::from_millis(10)).await;
        count.fetch_add(1, SeqCst);
    });
    sleep(Duration::from_millis(50)).await;
    assert_eq!(count.load(SeqCst), 3);
}
