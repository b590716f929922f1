//! The `sometimes!` lines that an execution has evaluated. An evaluation is no step, and is not logged.

use crate::{scheduler::Scheduler, wire::Evaluation};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Conditions {
    /// By the text of a line: the last step before its condition first held.
    held_after: BTreeMap<String, Option<u32>>,
}

impl Conditions {
    /// The line with this `text` has evaluated its condition.
    pub(crate) fn note_condition(&mut self, scheduler: &Scheduler, text: &str, holds: bool) {
        let held_after = holds.then_some(scheduler.steps);
        match self.held_after.get_mut(text) {
            Some(first) => *first = first.or(held_after),
            None => _ = self.held_after.insert(text.to_owned(), held_after),
        }
    }

    /// The value of `Fact::Conditions`, if any line was evaluated.
    pub(crate) fn evaluations(&self) -> Option<Vec<Evaluation>> {
        let items = self.held_after.iter().map(|(text, step)| Evaluation::new(text, *step));
        (!self.held_after.is_empty()).then(|| items.collect())
    }
}
