//! Tests whose reports have to show a cause. A comment at the end of a line names that line.

use delay_testkit::crash_test;
use depot::Depot;
use std::{
    collections::HashSet,
    env,
    fs::{self, File},
    io::Write,
    panic,
    sync::{self, Arc, atomic::Ordering::SeqCst, atomic::*},
    thread,
    time::Duration,
};
use tokio::{
    spawn,
    sync::{Mutex, mpsc::unbounded_channel},
    task::yield_now,
    time::timeout,
};

const PATIENCE: Duration = Duration::from_millis(500);

#[tokio::test(flavor = "multi_thread")]
async fn misses_a_delivery() {
    let depot = Arc::new(Depot::default());
    let copy = Arc::clone(&depot);
    let buyer = spawn(async move { copy.await_stock().await }); // buyer
    spawn(async move { depot.add() });
    timeout(PATIENCE, buyer).await.expect("the buyer is stuck").unwrap(); // guard
}

#[tokio::test]
async fn crosses_locks_on_one_thread() {
    static LOCKS: [Mutex<()>; 2] = [const { Mutex::const_new(()) }; 2];
    let take = async |first: usize| {
        drop(LOCKS[first].lock().await);
        let _held = LOCKS[first].lock().await; // first lock
        yield_now().await;
        drop(LOCKS[1 - first].lock().await); // second lock
    };
    let [first, _] = [spawn(take(0)), spawn(take(1))];
    timeout(PATIENCE, first).await.unwrap().unwrap();
}

#[test]
fn keeps_a_thread_out() {
    static DOOR: sync::Mutex<()> = sync::Mutex::new(());
    let (sender, receiver) = sync::mpsc::channel();
    thread::spawn(|| drop(DOOR.lock())).join().unwrap();
    let _held = DOOR.lock(); // door
    thread::spawn(move || sender.send(DOOR.lock().is_ok())); // visitor
    receiver.recv_timeout(PATIENCE).unwrap();
}

#[test]
fn loses_stock() {
    let depot = Depot::default();
    thread::scope(|scope| { // scope
        scope.spawn(|| depot.add());
        scope.spawn(|| depot.add());
    });
    assert!(depot.add() == 3, "stock is lost");
}

#[tokio::test]
async fn catches_a_panic() {
    let divide = |divisor: u32| 60 / divisor; // division
    let quotient = spawn(async move { panic::catch_unwind(|| divide(0)).ok() }).await.unwrap();
    assert!(quotient.is_some(), "no answer"); // no answer
}

#[tokio::test]
async fn loses_an_order() {
    for _ in 0..2 {
        tokio::select! { () = async {} => {}, () = async {} => {} }
    }
    let ((sender, orders), (_, stop)) = (unbounded_channel(), unbounded_channel());
    sender.send(7).unwrap();
    assert_eq!(spawn(depot::next_order(orders, stop)).await.unwrap(), Some(7));
}

#[test]
fn follows_a_hash_order() {
    let (sender, receiver) = sync::mpsc::channel();
    let notify = move || HashSet::from([1, 2, 3]).into_iter().try_for_each(|peer| sender.send(peer));
    thread::spawn(notify);
    assert_ne!(receiver.recv().unwrap(), 3);
}

#[test]
fn races_amid_noise() {
    let [flag, copy, noise] = [(); 3].map(|()| AtomicU32::new(0));
    thread::scope(|scope| {
        scope.spawn(|| flag.store(1, SeqCst)); // flag
        for _ in 0..3 {
            scope.spawn(|| {
                for _ in 0..30 {
                    let seen = noise.load(SeqCst);
                    noise.store(seen + 1, SeqCst);
                }
            });
        }
        scope.spawn(|| {
            let seen = flag.load(SeqCst); // look
            copy.store(seen, SeqCst); // copy
        });
        scope.spawn(|| (0..30).for_each(|_| noise.store(noise.load(SeqCst), SeqCst)));
    });
    assert!(copy.load(SeqCst) == 1, "{}", "a long message\n".repeat(30));
}

#[test]
fn loads_half_a_file() {
    let path = env::temp_dir().join("depot");
    let save = |progress: &delay_testkit::Progress<()>| progress.confirm(depot::save(&path).unwrap());
    crash_test(save, |_| depot::load(&path).unwrap()); // crash test
}

#[test]
fn tears_a_page() {
    let path = env::temp_dir().join("page");
    fs::write(&path, [1; 1024]).unwrap();
    crash_test(
        |progress| {
            let mut file = File::options().write(true).open(&path).unwrap();
            progress.confirm(()); // confirm
            file.write_all(&[2; 1024]).unwrap();
            file.sync_data().unwrap();
        },
        |_| assert!(fs::read(&path).unwrap().chunk_by(u8::eq).count() == 1, "the page is torn"),
    );
}

#[test]
fn fails_by_default_and_otherwise() {
    let done = AtomicU32::new(0);
    thread::scope(|scope| {
        scope.spawn(|| (1..=3).for_each(|round| done.store(round, SeqCst)));
        let seen = done.load(SeqCst);
        assert!(seen != 0, "too early");
        assert!(seen == 3, "only {seen} rounds");
    });
}

#[tokio::test]
async fn polls_for_a_stuck_writer() {
    let writer = spawn(async {
        let lock = tokio::sync::RwLock::new(());
        let first = lock.read().await; // first reader
        let _second = lock.read().await; // second reader
        drop(first);
        drop(lock.write().await); // writer
    });
    for _ in 0..50 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    assert!(writer.is_finished());
}

#[test]
fn keeps_a_lock_at_a_condition() {
    static LOCKS: [sync::Mutex<()>; 2] = [const { sync::Mutex::new(()) }; 2];
    let (sender, receiver) = sync::mpsc::channel::<()>();
    thread::spawn(move || {
        let _outer = LOCKS[0].lock(); // outer
        thread::spawn(move || drop((LOCKS[0].lock(), sender)));
        drop(sync::Condvar::new().wait(LOCKS[1].lock().unwrap()));
    });
    receiver.recv_timeout(PATIENCE).unwrap();
}

#[tokio::test]
async fn blocks_its_runtime() {
    static LOCK: sync::Mutex<()> = sync::Mutex::new(());
    let _held = LOCK.lock();
    spawn(async { drop(LOCK.lock()) }).await.unwrap();
}

#[test]
fn moves_a_file() {
    let [from, to] = ["inbox", "done"].map(|name| env::temp_dir().join(name));
    fs::create_dir(&from).and(fs::create_dir(&to)).and(fs::write(from.join("job"), "")).unwrap();
    crash_test(
        |progress| progress.confirm(fs::rename(from.join("job"), to.join("job")).unwrap()),
        |confirmed| assert!(confirmed.is_empty() || to.join("job").exists()),
    );
}
