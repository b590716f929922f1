//! The choice to delay a new child process.
//!
//! Most tests wait for a child right after they have started it, and then a delay changes nothing. So the search is offered the
//! choice only in hindsight: if the test uses a file, a server or another child before it next waits for a child.

use super::{Model, log::Offer};
use crate::wire::{Fact, Site};

impl Model {
    /// Whether the child that the running process is about to start is to be delayed.
    pub(crate) fn chooses_slow_child(&mut self, site: Site) -> bool {
        if self.is_legacy() {
            return false;
        }
        // A child may race with a body that has no runtime.
        self.log.is_open |= !self.facts.contains_key(&Fact::HasRuntime);
        let is_slow = self.choose(site, &["has its next child process delayed until the others wait"]) > 0;
        self.unawaited_child = self.log.set_offer(self.steps, Offer::Withdrawn).map(|entry| entry.step);
        is_slow
    }

    /// The test does something that its latest child could have done first.
    pub(crate) fn may_race_with_child(&mut self) {
        if let Some(step) = self.unawaited_child.take() {
            self.log.set_offer(step, Offer::Made);
            self.learn(Fact::Overlaps, "");
        }
    }

    pub(crate) fn awaits_child(&mut self) {
        self.unawaited_child = None;
    }
}
