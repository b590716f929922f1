//! Mirrors [`std::sync`]. The counts of an [`Arc`] are not controlled.

pub mod atomic;
mod condvar;
mod lock;
pub mod mpsc;
mod once;

pub use condvar::{Barrier, BarrierWaitResult, Condvar, WaitTimeoutResult};
pub use lock::{Mutex, MutexGuard, RwLock, RwLockReadGuard, RwLockWriteGuard};
pub use once::{LazyLock, Once, OnceLock};
pub use std::sync::{Arc, LockResult, OnceState, PoisonError, TryLockError, TryLockResult, Weak};
