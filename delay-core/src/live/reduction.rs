//! What a search asks for that leaves out executions because their steps commute.

use super::{Live, Status};
use crate::world::Choice;
use delay_formats::verdict::Divergence;

impl Live<'_> {
    /// From the next execution on, what each step touches is noted.
    pub fn note_accesses(&mut self) {
        self.outside_mut().world.note_accesses();
    }

    /// Re-executes a path. What its steps touch was noted the first time.
    ///
    /// # Errors
    /// The first step that the program cannot make any more.
    pub fn come_back_to(&mut self, path: &[Choice]) -> Result<Status, Divergence> {
        self.outside_mut().world.note_no_accesses();
        let came_to = self.go_to(path, 0, &[]);
        self.outside_mut().world.note_accesses();
        came_to
    }

    /// The execution has come to a state again: to the same, if the program does what it did.
    #[inline]
    pub fn check_seen(&self, status: Status, seen: u64) -> Result<(), Divergence> {
        if status == Status::Running && self.world().seen() == seen {
            return Ok(());
        }
        Err(self.divergence_here("the state it came to before", "another state"))
    }

    /// What tells an alternative of a process from its others for as long as the process does not move.
    #[inline]
    pub fn alternative(&mut self, choice: Choice) -> u64 {
        self.outside_mut().world.alternative(choice)
    }
}
