//! Operations that force live execution. The coverage statement names them.
//!
//! Invariant: what is told is a function of the steps that were made, not of who made them, so that it is the same for any number of threads:
//! whoever has found one reason goes on noting the others.

use super::World;
use crate::ids::Process;
use delay_formats::{coverage::LiveOnlyReason, limits};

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
    pub fn dropped_lost(&mut self, acts: usize) {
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
