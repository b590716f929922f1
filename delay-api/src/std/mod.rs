//! Threads and what they share. Mirrors `std::{hint, sync, thread}`.
//!
//! Inside a controlled execution a thread is a process like a task, and both may block. Outside one all of this behaves as std's.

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
