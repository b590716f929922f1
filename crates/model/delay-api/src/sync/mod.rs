//! Channels, locks and notifications, with tokio's names and semantics.
//!
//! In a test, the internals of barriers, cells, tokens and trackers are dropped without an operation. No history says
//! which task drops their last `Arc`, and no task is left to observe the drop.

// Read `oneshot.rs` first, as the simplest channel. `mpsc` and `oneshot` are built on `mailbox.rs`, and locks on `permits.rs`.

mod barrier;
pub mod broadcast;
mod guard;
mod looks;
pub(crate) mod mailbox;
pub mod mpsc;
mod mutex;
mod notify;
mod once_cell;
pub mod oneshot;
pub(crate) mod parcel;
mod permits;
mod rwlock;
mod semaphore;
mod set_once;
mod values;
pub mod watch;
mod weak;

use super::payload::Payload;
pub use barrier::{Barrier, BarrierWaitResult};
pub use mutex::{MappedMutexGuard, Mutex, MutexGuard, OwnedMappedMutexGuard, OwnedMutexGuard, TryLockError};
pub use notify::{Notified, Notify, OwnedNotified};
pub use once_cell::{OnceCell, SetError};
pub use rwlock::{
    OwnedRwLockMappedWriteGuard, OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock, RwLockMappedWriteGuard,
    RwLockReadGuard, RwLockWriteGuard,
};
pub use semaphore::{AcquireError, OwnedSemaphorePermit, Semaphore, SemaphorePermit, TryAcquireError};
pub use set_once::{SetOnce, SetOnceError};

/// Named futures.
pub mod futures {
    pub use super::notify::{Notified, OwnedNotified};
}

/// A mutex, and what the engine may know of its value.
#[track_caller]
pub fn mutex_with<T>(value: T, payload: Payload<T>) -> Mutex<T> {
    Mutex::with_payload(value, payload)
}

/// A lock, and what the engine may know of its value.
#[track_caller]
pub fn rwlock_with<T>(value: T, payload: Payload<T>) -> RwLock<T> {
    RwLock::with_payload(value, payload)
}
