//! What the platform sees a task do below the standard library, and whom it tells.

use std::{sync::OnceLock, time::Duration};

/// What an atomic operation does to its word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Load,
    Store,
    /// Reads the word, and may write a value that the caller supplies.
    Exchange,
    /// Computes the new value from the old one.
    Update,
}

/// An atomic operation that is about to be performed.
pub struct Access<'a> {
    pub address: usize,
    pub bytes: usize,
    pub kind: Kind,
    /// Where it lies in the executable, if it is a static.
    pub offset: Option<usize>,
    pub is_on_stack: bool,
    /// The places in the executable of the nearest calls that have led to it, and their hash.
    pub calls: &'a [usize],
    pub path: u64,
    pub value: &'a dyn Fn() -> u64,
    /// Writes the word, if it has 2, 4 or 8 bytes.
    pub set: &'a dyn Fn(u64),
}

/// A wait by `futex`.
pub struct Futex<'a> {
    pub address: usize,
    pub timeout: Option<Duration>,
    pub is_static: bool,
    /// Really waits, for so long at most.
    pub ends_within: &'a dyn Fn(Duration) -> bool,
    /// Tells whether the std mutex at an address is free.
    pub is_unlocked: fn(usize) -> bool,
}

pub enum Waited {
    Woken,
    TimedOut,
}

/// The layer above. What a handler does by itself reaches no handler but `allocated` and `elsewhere`.
pub struct Handler {
    /// Whether the user's code runs, and not the engine's.
    pub is_free: fn() -> bool,
    /// Whether it need not hear of the word at an address.
    pub is_own: fn(usize) -> bool,
    /// Performs an atomic operation of a task, by a function that returns false for a compare-and-swap that fails.
    pub access: fn(&Access<'_>, &mut dyn FnMut() -> bool),
    /// Other code has performed one, on a word that the function reads.
    pub elsewhere: fn(&dyn Fn() -> u64),
    /// A block with this start and size was allocated. The function gives the hash of the calls.
    pub allocated: fn(usize, usize, &dyn Fn() -> u64),
    pub wait: fn(&Futex<'_>) -> Waited,
    /// Wakes at most so many tasks that wait for a word, and returns how many.
    pub wake: fn(usize, u32) -> u32,
    /// A task yields its thread. Returns whether that is done.
    pub yields: fn() -> bool,
    /// A task is about to sleep.
    pub sleeps: fn(Duration),
    /// What the monotonic clock shows to a task at a real time.
    pub shown: fn(Duration) -> Duration,
}

/// Set before the first call runs on a stack.
pub(in crate::live) static HANDLER: OnceLock<Handler> = OnceLock::new();
