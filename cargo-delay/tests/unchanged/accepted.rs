//! Tests with several findings of one kind. The end-to-end tests edit this file: they enable the lines that begin with `// later:`.

use std::{
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    time::Duration,
};
use tokio::{spawn, sync::Notify, time::sleep};

async fn add_twice() -> u32 {
    let count = &*Box::leak(Box::new(AtomicU32::new(0)));
    let add = || spawn(async { count.store(count.load(SeqCst) + 1, SeqCst) });
    tokio::try_join!(add(), add()).unwrap();
    count.load(SeqCst)
}

fn check(count: u32) {
    assert_eq!(count, 2);
}

#[tokio::test]
async fn counters() {
    // later: spawn(std::future::pending::<()>());
    let views = add_twice().await;
    check(views);
    // later: let likes = add_twice().await;
    // later: check(likes);
    // later: assert_eq!(add_twice().await, 2);
}

#[tokio::test]
async fn panics() {
    spawn(async { panic!("on purpose") });
    sleep(Duration::from_millis(1)).await;
    // later: spawn(async { panic!("it's new") });
    sleep(Duration::from_millis(1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hangs() {
    static BELL: Notify = Notify::const_new();
    spawn(async {
        sleep(Duration::from_millis(20)).await;
        BELL.notify_waiters();
        // later: BELL.notify_one();
    });
    BELL.notified().await;
}
