//! Tests that pass on plain tokio, and fail under some schedule.

use std::sync::{Arc, Mutex, atomic::*};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::UnixStream,
    sync::Notify,
    task,
    time::{self, Duration},
};

async fn twice(work: impl Fn(usize) + Clone + Send + 'static) {
    for task in [(0, work.clone()), (1, work)].map(|(index, work)| tokio::spawn(async move { work(index) })) {
        task.await.unwrap();
    }
}

#[tokio::test]
async fn std_mutex() {
    static COUNT: Mutex<u32> = Mutex::new(0);
    twice(|_| {
        let seen = *COUNT.lock().unwrap();
        *COUNT.lock().unwrap() = seen + 1;
    })
    .await;
    assert!(*COUNT.lock().unwrap() == 2, "an update is lost");
}

#[tokio::test]
async fn atomic() {
    static SEATS: AtomicUsize = AtomicUsize::new(0);
    twice(|_| {
        if SEATS.load(Ordering::Relaxed) == 0 {
            SEATS.fetch_add(1, Ordering::Relaxed);
        }
    })
    .await;
    assert!(SEATS.load(Ordering::Relaxed) == 1, "overbooked");
}

#[tokio::test]
async fn lock_order() {
    static LOCKS: [Mutex<()>; 2] = [Mutex::new(()), Mutex::new(())];
    twice(|me| drop((LOCKS[me].lock(), LOCKS[1 - me].lock()))).await;
}

#[tokio::test]
async fn lost_wake_beside_a_heartbeat() {
    tokio::spawn(async {
        loop {
            time::sleep(Duration::from_secs(1)).await;
        }
    });
    let notify = Arc::new(Notify::new());
    let theirs = notify.clone();
    tokio::spawn(async move { theirs.notify_waiters() });
    notify.notified().await;
}

#[tokio::test]
async fn unjoined_panic() {
    static IS_READY: AtomicBool = AtomicBool::new(false);
    tokio::spawn(async { assert!(IS_READY.load(Ordering::SeqCst), "too early") });
    IS_READY.store(true, Ordering::SeqCst);
    task::yield_now().await;
}

#[tokio::test]
async fn short_read() {
    let (mut a, mut b) = UnixStream::pair().unwrap();
    a.write_all(b"ping").await.unwrap();
    assert!(b.read(&mut [0; 4]).await.unwrap() == 4, "half a message");
}

/// A send that has passed its check may still queue its message after the receiver has emptied the channel.
#[tokio::test]
async fn within_a_send() {
    let ((tx, rx), message) = (tokio::sync::mpsc::unbounded_channel(), Arc::new(()));
    let receiver = tokio::spawn(async { drop(rx) });
    tx.send(message.clone()).ok();
    receiver.await.unwrap();
    assert!(Arc::strong_count(&message) == 1, "a message outlives its receiver");
}

#[tokio::test]
async fn work_moves_to_another_thread() {
    let task = tokio::spawn(async {
        let before = std::thread::current().id();
        task::yield_now().await;
        before == std::thread::current().id()
    });
    assert!(task.await.unwrap(), "the task has moved");
}

/// Only tokio's code and drop glue run when the task is aborted.
#[tokio::test]
async fn within_an_abort() {
    let slots = Arc::new(tokio::sync::Semaphore::new(1));
    let (sender, receiver) = tokio::sync::oneshot::channel::<()>();
    let owned = (sender, slots.clone().try_acquire_owned().unwrap());
    let task = tokio::spawn(async move {
        let _owned = owned;
        std::future::pending::<()>().await;
    });
    task.abort();
    receiver.await.ok();
    assert!(slots.available_permits() == 1, "the permit is not back");
}
