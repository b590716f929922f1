//! Threads, locks, atomics and channels whose order the search controls. Mirrors `std::{hint, sync, thread}`.
//!
//! Inside a controlled execution a thread is a process like a task, and both may block. Outside one all of this behaves as std's.
//!
//! # Limits in a test
//!
//! - The search does not explore weak memory, spurious wake-ups, spurious failures of `compare_exchange_weak`, or the
//!   counts of an `Arc`.
//! - A lock or atomic that outlives an execution is refused, so create it in the body. A static `Once`, `OnceLock` or
//!   `LazyLock` is initialised once for all executions, and races on it are not explored.
//! - All threads share their thread-locals, until std's memory is watched or a task blocks in std.
//! - If a thread holds one of std's own locks while it blocks in `delay::stdlib`, another thread that wants that lock
//!   is reported as deadlocked.
//! - A destructor that blocks during a panic fails the test, even if the panic would be caught. The destructor of an
//!   aborted task can wait only for a lock whose holder is not blocked. A destructor that waits for ever during
//!   unwinding aborts the test program, and threads are also unwound at a crash and at the end of an execution.
//! - `flavor = "current_thread"` refuses threads.
//! - `Once::wait`, `OnceLock::wait`, `RwLockWriteGuard::downgrade`, mutable access to a `LazyLock`, pointer arithmetic
//!   on `AtomicPtr`, and the atomics' `as_ptr`, `from_ptr`, `update` and `try_update` are missing.

// Read `gate.rs` first, then `sync/lock.rs` as a typical type. `block.rs` shows how a thread waits.

mod block;
mod gate;
pub(crate) mod spin;
pub mod sync;
pub mod thread;

/// Mirrors [`std::hint`].
pub mod hint {
    pub use std::hint::*;

    /// Says that a loop waits for another thread. Under test, rounds that see nothing new are not explored.
    #[track_caller]
    pub fn spin_loop() {
        if super::gate::is_controlled() {
            super::spin::round(delay_formats::site::Site::caller());
        } else {
            std::hint::spin_loop();
        }
    }
}

/// Where a handle was made.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
enum Side<C, S> {
    Controlled(C),
    Std(S),
}
