//! Tests whose reports are looked at. A comment at the end of a line names that line.

use std::{
    sync::{Arc, Mutex, atomic::Ordering::SeqCst, atomic::*},
    thread,
    time::Duration,
};
use tokio::{
    spawn,
    sync::RwLock,
    time::{sleep, timeout},
};

#[derive(Default)]
struct Books {
    debit: RwLock<u32>,
    credit: RwLock<u32>,
}

async fn book(books: Arc<Books>) {
    *books.debit.write().await += 1; // debit
    sleep(Duration::from_millis(5))
        .await; // pause
    *books.credit.write().await += 1;
}

async fn handle(books: Arc<Books>) {
    book(books).await; // handle
}

#[tokio::test]
async fn half_of_a_booking() {
    let books = Arc::new(Books::default());
    let copy = Arc::clone(&books);
    let (sender, receiver) = futures_channel::oneshot::channel();
    spawn(async move {
        let [never_polled, closure] = [(); 2].map(|()| Arc::clone(&copy));
        drop(handle(never_polled));
        drop(move || closure);
        _ = timeout(Duration::from_secs(1), handle(copy)).await; // timeout
        _ = sender.send(()); // send
    });
    _ = receiver.await; // receive
    let debit = *books.debit.read().await; // check
    assert!(debit == *books.credit.read().await, "the books differ");
}

#[test]
fn opposite_orders() {
    let locks = [(); 2].map(|()| Mutex::new(()));
    let take = |order: [usize; 2]| drop(order.map(|index| locks[index].lock()));
    thread::scope(|scope| {
        scope.spawn(|| take([0, 1]));
        scope.spawn(|| take([1, 0]));
    });
}

#[tokio::test]
async fn a_late_writer() {
    static IS_WRITTEN: AtomicBool = AtomicBool::new(false);
    spawn(async {
        IS_WRITTEN.load(SeqCst);
        sleep(Duration::from_millis(5)).await;
        IS_WRITTEN.store(true, SeqCst);
    });
    _ = timeout(Duration::from_millis(50), std::future::pending::<()>()).await;
    assert!(IS_WRITTEN.load(SeqCst));
}

#[test]
fn a_name_is_taken_twice() {
    static SETTINGS: std::sync::RwLock<()> = std::sync::RwLock::new(());
    let path = std::env::temp_dir().join("paste");
    let take = || {
        drop(SETTINGS.read());
        let is_free = !path.is_file(); // looks
        is_free && std::fs::write(&path, "text").is_ok() // takes the name
    };
    let taken = thread::scope(|scope| [scope.spawn(take), scope.spawn(take)].map(|it| it.join().unwrap()));
    _ = std::fs::remove_file(&path);
    assert!(taken != [true; 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn beside_a_signal_handler() {
    static SUM: AtomicU8 = AtomicU8::new(0);
    let add = || async {
        SUM.store(SUM.load(SeqCst) + 1, SeqCst);
        tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup())
    };
    for task in [spawn(add()), spawn(add())] {
        assert!(task.await.unwrap().is_ok());
    }
    assert!(SUM.load(SeqCst) == 2, "an update is lost");
}

#[test]
fn shows_its_login() {
    assert!(std::path::Path::new(&std::env::var("CARGO").unwrap()).is_file());
    let (login, done) = (std::env::var("LOGIN").unwrap(), AtomicU8::new(0));
    println!("logs in with {login}");
    let finish = || done.store(done.load(SeqCst) + 1, SeqCst);
    thread::scope(|scope| _ = [scope.spawn(finish), scope.spawn(finish)]);
    assert!(done.into_inner() == 2, "{login} is refused");
}

#[test]
fn never_passes() {
    panic!("it is broken");
}
