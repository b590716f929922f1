//! Shows the bugs that lists of operations have found: `cargo run -- CRATE`. The exit code is 0 if the bug has appeared.

use async_broadcast::Sender;
use async_lock::{RwLock, RwLockWriteGuard};
use std::{
    env,
    process::ExitCode,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

/// Far longer than a thread needs to start or to wake up.
const PATIENCE: Duration = Duration::from_secs(1);

fn main() -> ExitCode {
    let (bug, has_appeared) = match env::args().nth(1).as_deref() {
        Some("async-lock") => ("a reader sleeps although the lock is free", reader_misses_downgrade()),
        Some("async-broadcast") => ("a sender sleeps although the channel takes messages", sender_misses_room()),
        Some("scc") => ("`remove_sync` misses a key that is in the tree", removal_misses_key()),
        _ => {
            eprintln!("usage: cargo run -- async-lock|async-broadcast|scc");
            return ExitCode::from(2);
        }
    };
    println!("{}: {bug}", if has_appeared { "confirmed" } else { "NOT seen" });
    ExitCode::from(u8::from(!has_appeared))
}

/// Whether a thread that is blocked in `wait` stays blocked after `release`.
fn sleeps_through(wait: impl FnOnce() + Send + 'static, release: impl FnOnce()) -> bool {
    let waiter = thread::spawn(wait);
    thread::sleep(PATIENCE);
    release();
    thread::sleep(PATIENCE);
    !waiter.is_finished()
}

/// A plain `downgrade` is the control, and does wake the reader.
fn reader_misses_downgrade() -> bool {
    let is_missed = |release: fn(RwLockWriteGuard<'_, ()>)| {
        let lock = Arc::new(RwLock::new(()));
        let (guard, shared) = (lock.write_blocking(), Arc::clone(&lock));
        sleeps_through(move || drop(shared.read_blocking()), || release(guard)) && lock.try_write().is_some()
    };
    is_missed(|guard| drop(RwLockWriteGuard::downgrade_to_upgradable(guard)))
        && !is_missed(|guard| drop(RwLockWriteGuard::downgrade(guard)))
}

fn sender_misses_room() -> bool {
    let is_missed = |make_room: fn(&mut Sender<()>)| {
        let (mut sender, _receiver) = async_broadcast::broadcast(1);
        while sender.try_broadcast(()).is_ok() {}
        let blocked = sender.clone();
        sleeps_through(move || _ = blocked.broadcast_blocking(()), || make_room(&mut sender))
            && sender.try_broadcast(()).is_ok()
    };
    is_missed(|sender| sender.set_capacity(2)) && is_missed(|sender| sender.set_overflow(true))
}

/// The other thread never removes the key, so a removal that follows an insertion has to find the key.
fn removal_misses_key() -> bool {
    let tree = Arc::new(scc::TreeIndex::new());
    let (shared, end) = (Arc::clone(&tree), Instant::now() + 30 * PATIENCE);
    thread::spawn(move || {
        loop {
            shared.upsert_sync("key", ());
        }
    });
    while Instant::now() < end {
        _ = tree.insert_sync("key", ());
        if !tree.remove_sync("key") {
            return true;
        }
    }
    false
}
