//! async-lock's primitives exclude and wake as documented.
use crate::{race, soon};
use async_lock::{RwLock, RwLockUpgradableReadGuard, Semaphore};
use std::sync::Arc;

#[tokio::test]
async fn no_writer_gets_in_before_an_upgrade() {
    let lock = Arc::new(RwLock::new(0));
    let (upgrader, writer) = (lock.clone(), lock.clone());
    let upgrade = async move {
        let guard = upgrader.upgradable_read().await;
        let value = *guard;
        *RwLockUpgradableReadGuard::upgrade(guard).await = value + 1;
    };
    race(upgrade, async move { *writer.write().await += 1 }).await;
    assert_eq!(*lock.read().await, 2);
}

mod bugs {
    use super::*;

    /// Both releases notify the same waiter, which then takes one permit and wakes nobody.
    #[tokio::test]
    async fn two_released_permits_wake_two_waiters() {
        let semaphore = Arc::new(Semaphore::new(2));
        let held = (semaphore.acquire_arc().await, semaphore.acquire_arc().await);
        let first = tokio::spawn(semaphore.acquire_arc());
        let second = tokio::spawn(semaphore.acquire_arc());
        tokio::spawn(async { drop(held) });
        let _permits = (soon(first).await.unwrap(), soon(second).await.unwrap());
    }
}
