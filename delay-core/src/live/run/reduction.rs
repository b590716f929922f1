//! What a search asks for that leaves out executions because their steps commute.

use super::{Live, Status};
use crate::world::Choice;
use delay_formats::verdict::Divergence;

impl Live<'_> {
    /// From the next execution on, what each step touches is noted.
    pub fn note_accesses(&mut self) {
        self.outside_mut().world.ledger.recorder.note_accesses(true);
    }

    /// Re-executes a path. What its steps touch was noted the first time.
    ///
    /// # Errors
    /// The first step that the program cannot make any more.
    pub fn come_back_to(&mut self, path: &[Choice]) -> Result<Status, Divergence> {
        self.outside_mut().world.ledger.recorder.note_accesses(false);
        let came_to = self.go_to(path, &[]);
        self.outside_mut().world.ledger.recorder.note_accesses(true);
        came_to
    }

    /// The execution has come to a state again: to the same, if the program does what it did.
    #[inline]
    pub fn check_seen(&self, status: Status, seen: u64) -> Result<(), Divergence> {
        if status == Status::Running && self.world().reduction().seen() == seen {
            return Ok(());
        }
        Err(self.divergence_here("the state it came to before", "another state"))
    }
}
