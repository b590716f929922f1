//! Operations that force live execution. The coverage statement names them.
//!
//! Invariant: what is told is a function of the steps that were made, not of who made them, so that it is the same for any number of threads:
//! whoever has found one reason goes on noting the others.

use super::World;
use crate::{ids::Process, limits};

/// Something that has to be executed. The numbers stand in saved reports: those of what is learnt by now (1 to 5, 10) are not used again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LiveOnlyReason {
    /// Going on with a wait that was given up, in a program that reads no clock.
    Time = 0,
    /// Only in older reports.
    Nodes = 6,
    /// Only in older reports.
    Storage,
    /// Only in older reports.
    Faults,
    /// Dropping a lost message that holds a handle.
    Lost,
    /// Looking at how many weak handles there are.
    Looks = 11,
    /// Only in older reports.
    Endpoints,
    /// Only in older reports.
    Monitors,
    /// Dropping a future that another process waits for.
    Drops,
    /// Wakes by code that the engine does not control.
    Wakes,
    /// A process did something else than one that had seen the same.
    Differences,
    /// Using a handle that an object tells apart, and that a process has from another, where some process forgets what it has seen.
    Handles,
    /// An invariant that is registered in a step.
    Invariants,
    /// Only in older reports.
    Order,
    /// Blocking, and gates: which object a process uses next depends on who has used it first.
    Threads,
    /// Which outcomes a condition has depends on what other processes have decided.
    Inputs,
}

impl LiveOnlyReason {
    /// All, in the order in which they are told.
    pub const ALL: [Self; 16] = [
        Self::Time,
        Self::Nodes,
        Self::Storage,
        Self::Faults,
        Self::Lost,
        Self::Looks,
        Self::Endpoints,
        Self::Monitors,
        Self::Invariants,
        Self::Handles,
        Self::Drops,
        Self::Order,
        Self::Threads,
        Self::Inputs,
        Self::Wakes,
        Self::Differences,
    ];

    /// Its bit among several.
    pub const fn bit(self) -> u32 {
        1 << self as u32
    }

    /// What people call it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Time => "waits until a point in time",
            Self::Nodes => "nodes",
            Self::Storage => "storage",
            Self::Faults => "budgets of faults set in the middle of an execution",
            Self::Lost => "lost messages that hold handles",
            Self::Looks => "counting weak handles",
            Self::Endpoints => "endpoints made in the middle of an execution",
            Self::Monitors => "monitors registered in the middle of an execution",
            Self::Invariants => "invariants registered in the middle of an execution",
            Self::Handles => "receivers handed from task to task beside checkpoints",
            Self::Drops => "dropping what another task waits for",
            Self::Order => "timeouts, and biased select!s, of what is ready at once",
            Self::Threads => "threads, and what they share (`delay::stdlib`)",
            Self::Inputs => "symbolic inputs",
            Self::Wakes => "wakes by code delay does not control",
            Self::Differences => "tasks that share what delay does not see",
        }
    }
}

impl World {
    /// The program does what cannot be done again without processes, or taken back.
    #[inline]
    pub(crate) fn beyond_journal(&mut self, what: LiveOnlyReason) {
        self.journal.cannot |= what.bit();
    }

    /// An act that cannot be done again without its process, but is nothing to the steps after it.
    #[inline]
    pub(super) fn beyond_step(&mut self, what: LiveOnlyReason) {
        if self.journal.is_open() {
            self.beyond_journal(what);
        } else if self.choices > 0 && !self.journal.is_over {
            // Nothing is written down any more, for another reason.
            self.journal.also |= what.bit();
        }
    }

    /// The execution is torn down: what destructors do is nobody's step.
    pub fn tear_down(&mut self) {
        self.journal.is_over = true;
        if self.actor.is_environment() {
            // A destructor sends in somebody's name.
            self.actor = Process::BODY;
        }
    }

    /// What follows are no steps, and is taken back. The result is for [`World::end_run_out`].
    pub(crate) fn begin_run_out(&mut self) -> u32 {
        self.journal.is_over = true;
        self.journal.cannot
    }

    /// Steps count again.
    pub(crate) fn end_run_out(&mut self, cannot: u32) {
        (self.journal.is_over, self.journal.cannot) = (false, cannot);
    }

    /// The actor drops messages that were lost, of which nothing tells that they were, and has done something since so many acts.
    pub(crate) fn dropped_lost(&mut self, acts: usize) {
        if self.journal.acts() > acts {
            self.beyond_step(LiveOnlyReason::Lost);
        }
    }

    /// Whether the program does what cannot be done again without processes, or is faster executed.
    pub fn is_beyond_learning(&self) -> bool {
        self.journal.cannot != 0 || self.has_many_tasks()
    }

    /// Whether finding something out by executing the program again would cost more than it saves.
    #[inline]
    pub(super) fn has_many_tasks(&self) -> bool {
        self.present.len() > limits::LEARNT_TASKS_MAX
    }

    /// What of it the program does, a bit each.
    pub fn beyond_learning(&self) -> u32 {
        self.journal.cannot | self.journal.also
    }
}
