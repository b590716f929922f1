//! The probe for the simulator, which runs it like a test. Its waits take hours, so they end only in virtual time.

use std::{
    cell::Cell,
    sync::{Condvar, Mutex, RwLock, RwLockReadGuard},
    thread,
    time::{Duration, Instant, SystemTime},
};

const HOUR: Duration = Duration::from_secs(3600);

static MUTEX: Mutex<()> = Mutex::new(());
static LOCK: RwLock<()> = RwLock::new(());

thread_local! {
    static LOCAL: Cell<Option<RwLockReadGuard<'static, ()>>> = const { Cell::new(None) };
}

fn main() {
    // The simulator expects a test on a thread of its own, as libtest starts it.
    println!("check `thread::spawn`");
    spawn(check_all).join().unwrap();
}

fn check_all() {
    println!("check `thread::sleep`");
    let (instant, date) = (Instant::now(), SystemTime::now());
    thread::sleep(HOUR);
    println!("check `Instant::now`");
    assert!(instant.elapsed() >= HOUR);
    println!("check `SystemTime::now`");
    assert!(date.elapsed().unwrap() >= HOUR);

    takes_an_hour("`thread::park_timeout`", || thread::park_timeout(HOUR));
    takes_an_hour("`Condvar::wait_timeout`", || drop(Condvar::new().wait_timeout(MUTEX.lock().unwrap(), HOUR)));
    takes_an_hour("`thread::spawn` and `join`", || spawn(|| thread::sleep(HOUR)).join().unwrap());
    takes_an_hour("a wait for a `Mutex`", || contend(MUTEX.lock(), || drop(MUTEX.lock())));
    takes_an_hour("a wait for an `RwLock`", || contend(LOCK.write(), || drop(LOCK.read())));

    delay_probe_plain::run("unoptimised code");
    delay_probe_optimised::run("a dependency that the profile optimises");
    delay_probe_hot::run("a dependency that delay optimises");
    check_thread_locals();
    println!("done");
}

fn spawn(body: fn()) -> thread::JoinHandle<()> {
    thread::spawn(body)
}

fn takes_an_hour(name: &str, wait: fn()) {
    println!("check {name}");
    let start = Instant::now();
    wait();
    assert!(start.elapsed() >= HOUR);
}

/// Holds `guard` for an hour, while another thread waits in `lock`.
fn contend<Guard>(guard: Guard, lock: fn()) {
    let waiter = spawn(lock);
    thread::sleep(HOUR);
    assert!(!waiter.is_finished());
    drop(guard);
    waiter.join().unwrap();
}

/// Each thread has its own value, and drops the value when it ends.
fn check_thread_locals() {
    println!("check thread-locals");
    LOCAL.set(Some(LOCK.read().unwrap()));
    spawn(|| assert!(LOCAL.replace(Some(LOCK.read().unwrap())).is_none())).join().unwrap();
    assert!(LOCAL.take().is_some());
    assert!(LOCK.try_write().is_ok());
}
