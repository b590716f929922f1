//! The code of the test binary: whose each function is, and the addresses that name an operation.

use crate::text::record;
use std::{fmt, str::FromStr};

/// The alignment of functions.
pub const CODE_BYTES: usize = if cfg!(target_arch = "x86_64") { 16 } else { 4 };

/// In the file of [`MAP_ENV`](super::MAP_ENV), this bit marks the code with which tokio's runtime keeps track of tasks, timers and sockets.
pub const HOUSEKEEPING: u8 = 0x80;

/// This bit marks the methods of std's atomic types.
pub const ATOMIC: u8 = 0x40;

/// This bit marks the code that may belong to an unsafe abstraction: all dependencies, and the workspace if it has `unsafe` code.
pub const UNSAFE: u8 = 0x20;

/// This bit marks the code that was written in Rust, and not in C.
pub const RUST: u8 = 0x10;

/// Whose code a function is. Of a type and a trait, the later variant wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Code {
    /// Only passes calls on.
    Glue,
    /// Drops a value of std or tokio.
    Cleanup,
    /// A logger. The order of its counters and locks decides nothing.
    Logging,
    /// Drops a value. It is the caller where there is no other, as when a task is aborted.
    Drop,
    /// Clones or drops an `Arc`.
    Refcount,
    /// A table of waiting threads, keyed by address. Its operations are no steps: their number depends on the heap.
    Parking,
    /// A lock, channel, atomic or socket.
    Primitive,
    /// The runtime, below which no caller is to blame.
    Runtime,
    /// A dependency.
    Crate,
    /// The user's workspace.
    Own,
}

impl Code {
    /// All variants, in order.
    pub const ALL: [Self; 10] = [
        Self::Glue,
        Self::Cleanup,
        Self::Logging,
        Self::Drop,
        Self::Refcount,
        Self::Parking,
        Self::Primitive,
        Self::Runtime,
        Self::Crate,
        Self::Own,
    ];

    /// Reads a byte of the file of [`MAP_ENV`](super::MAP_ENV).
    pub fn of(byte: u8) -> Self {
        Self::ALL[usize::from(byte & !(HOUSEKEEPING | ATOMIC | UNSAFE | RUST))]
    }
}

record! {
    /// Return addresses of an operation, from the start of the executable; 0 where there is none.
    #[derive(Copy, Default)]
    Site ',' {
        /// In the outermost [`Code::Primitive`].
        callee: u32,
        /// In the innermost [`Code::Crate`] or [`Code::Own`].
        caller: u32,
        /// In the innermost [`Code::Own`].
        own: u32,
    }
}

/// Return addresses, from the start of the executable.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Addresses(pub Vec<u32>);

impl fmt::Display for Addresses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|address| write!(f, "{address},"))
    }
}

impl FromStr for Addresses {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.split_terminator(',').map(str::parse).collect::<Result<_, _>>().map(Self)
    }
}

impl Site {
    /// Whether the workspace's code does this operation itself, and not through another crate.
    pub fn is_direct(self) -> bool {
        self.own != 0 && self.caller == self.own
    }
}
