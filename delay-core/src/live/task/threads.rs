//! Tasks as threads: which block, spin or unwind in the middle of a poll.

use super::{hashers::Hashers, spin::Spins};
use crate::ids::Process;
use delay_formats::settings::splits::Origin;
use std::{any::Any, collections::BTreeMap};

/// What an execution keeps of tasks that block.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub struct Threads {
    /// A poll without thread-locals of its own has blocked in std: the execution has to be made again.
    pub(crate) must_repeat: bool,
    pub(crate) watches_memory: bool,
    pub(crate) preempts: bool,
    /// None where std draws the keys of its maps.
    pub(crate) hashers: Option<Hashers>,
    /// The tasks that are spawned at these places depend on their thread.
    pub(crate) pinned: Vec<Origin>,
    /// The poll that runs now is cut off if it blocks.
    pub(crate) is_doomed: bool,
    /// True if the doomed poll's first wait in std ends at once: the poll can be unwound after a wait on a condition variable.
    pub(crate) wakes_doomed: bool,
    /// Some task has read the clock of std.
    pub(crate) has_read_clock: bool,
    /// Some task has blocked in std.
    pub(crate) has_waited: bool,
    /// Those that do now, each with the address that it waits on.
    pub(crate) waiters: Vec<(Process, usize)>,
    /// All that are blocked in the middle of a poll.
    pub(crate) blocked: Vec<Process>,
    /// How many of them spin on watched memory.
    pub(crate) spinning: u32,
    /// The polls that are known to unwind.
    pub unwinding: Vec<Process>,
    pub retried: Vec<Process>,
    /// The `Thread` of each process that has asked for its own, or was spawned as one.
    pub handles: BTreeMap<Process, Box<dyn Any>>,
    /// Those that were spawned as threads, and so have no runtime.
    pub of_std: Vec<Process>,
    pub spins: Spins,
}
