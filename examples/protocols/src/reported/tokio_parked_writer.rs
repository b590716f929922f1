//! A task queues for a lock behind a future of its own that it no longer polls.
//!
//! tokio's locks are fair: a future takes its place in line when it is first polled, and keeps it until it is dropped.
//! A program polled one `write` in a `select!`, kept it, and awaited another. The lock went to the first, which could
//! neither use it nor pass it on.
//!
//! Source: tokio-rs/tokio #6450.

use super::Version;
use delay::{
    select,
    sync::{RwLock, RwLockWriteGuard},
};
use std::future;

/// Tries for the lock while `held` still has it, then lets go and adds one.
async fn increment(counter: &RwLock<u32>, held: RwLockWriteGuard<'_, u32>, version: Version) {
    let mut attempt = Box::pin(counter.write());
    select! {
        _ = &mut attempt => unreachable!("the lock is held"),
        () = future::ready(()) => {}
    }
    if version == Version::Fixed {
        // The `select!` only borrowed it, so it is still in line.
        drop(attempt);
    }
    drop(held);
    *counter.write().await += 1;
}

/// A single task gives up one attempt at a lock, and its next attempt must succeed.
pub async fn scenario(version: Version) {
    let counter = RwLock::new(0);
    let held = counter.try_write().expect("the lock is new");
    increment(&counter, held, version).await;
    assert_eq!(counter.into_inner(), 1);
}
