//! The tasks that wait for a mailbox, each once per op; and, while the read set is open, whether a step looked at them and what
//! it did to them.
//!
//! One that begins to wait, or waits no more, leaves the others as they are: so that is noted as something done, without a look at them.

use super::read_set::{Line, ReadSet, Seen, Waits};
use crate::ids::Process;

/// A task does not wait any more, by one op: takes it from the list. Where it stood, whose place the last one has now.
#[inline]
pub fn leave(line: &mut Vec<Process>, process: Process) -> Option<usize> {
    let at = line.iter().position(|other| *other == process)?;
    line.swap_remove(at);
    Some(at)
}

/// See the module.
#[derive(Debug)]
pub(in crate::world) struct Waiters {
    processes: Vec<Process>,
    line: Line,
    read_set: ReadSet,
}

impl Clone for Waiters {
    fn clone(&self) -> Self {
        Self { processes: self.processes.clone(), ..Self::new(self.line, self.read_set.clone()) }
    }

    fn clone_from(&mut self, other: &Self) {
        self.line = other.line;
        self.processes.clone_from(&other.processes);
    }
}

impl Waiters {
    pub(in crate::world) fn new(line: Line, read_set: ReadSet) -> Self {
        Self { processes: Vec::new(), line, read_set }
    }

    /// A new mailbox has no waiters.
    pub(in crate::world) fn reset(&mut self) {
        self.processes.clear();
    }

    #[inline]
    pub(in crate::world) fn push(&mut self, process: Process) {
        if self.read_set.is_open() {
            self.read_set.waited(self.line, Waits::Begins(process));
        }
        self.processes.push(process);
    }

    /// A task does not wait any more, by one op.
    #[inline]
    pub(in crate::world) fn forget(&mut self, process: Process) {
        if self.read_set.is_open() {
            self.read_set.waited(self.line, Waits::Ends(process));
        }
        leave(&mut self.processes, process);
    }

    /// These two are for the fast path, where nothing is recorded.
    #[inline]
    pub(in crate::world) fn push_unnoted(&mut self, process: Process) {
        self.processes.push(process);
    }

    #[inline]
    pub(in crate::world) fn unnoted(&self) -> &[Process] {
        &self.processes
    }

    /// Whether a task waits; always while the read set is open, since this is no look at them.
    #[inline]
    pub(in crate::world) fn may_be_some(&self) -> bool {
        !self.processes.is_empty() || self.read_set.is_open()
    }

    /// All of them.
    #[inline]
    pub(in crate::world) fn all(&self) -> &[Process] {
        self.read_set.note_if_open(|| Seen::Waiting(self.line));
        &self.processes
    }
}
