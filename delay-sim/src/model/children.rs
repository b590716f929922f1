//! The choice to delay a new child process.
//!
//! Most tests wait for a child right after they have started it, and then a delay changes nothing. So the search is offered the
//! choice only in hindsight: if the test uses a file, a server or another child before it next waits for a child.
//!
//! A delayed child goes on once all tasks wait. A late child also stays stopped through the sleeps that end within its lateness.

use super::{Model, log::Offer};
use crate::wire::{Fact, Kind, Site, delay};

/// The address of the choice.
pub(super) const CHILD_START: usize = 3;

#[derive(Default)]
pub(super) struct Children {
    /// The step at which the latest child was started, until the test waits for a child.
    unawaited: Option<u32>,
    /// The lateness of the execution is that of a child which is still stopped.
    is_late: bool,
}

impl Model {
    /// Whether the child that the running process is about to start is to be stopped.
    pub(crate) fn chooses_slow_child(&mut self, site: Site) -> bool {
        if self.is_legacy() {
            return false;
        }
        // A child may race with a body that has no runtime.
        self.log.is_open |= !self.facts.contains_key(&Fact::HasRuntime);
        let alternative = self.step(Kind::Choice, site, CHILD_START, 1);
        self.children.unawaited = self.log.set_offer(self.steps, Offer::Withdrawn).map(|entry| entry.step);
        let text = match alternative.checked_sub(delay::LATE) {
            _ if alternative == 0 => return false,
            None => "has its next child process delayed until the others wait".to_owned(),
            Some(milliseconds) => {
                self.begin_lateness(milliseconds);
                self.children.is_late = true;
                format!("starts a child process that is {milliseconds} ms late")
            }
        };
        self.note(Kind::Deviation, site, 0, text);
        true
    }

    /// The test does something that its latest child could have done first.
    pub(crate) fn may_race_with_child(&mut self) {
        if let Some(step) = self.children.unawaited.take() {
            self.log.set_offer(step, Offer::Made);
            self.learn(Fact::Overlaps, "");
        }
    }

    pub(crate) fn awaits_child(&mut self) {
        self.children.unawaited = None;
    }

    /// Whether a child is late now, and stays so for these further `nanoseconds`.
    pub(crate) fn is_child_late_for(&self, nanoseconds: u64) -> bool {
        self.children.is_late && self.late.is_some_and(|late| self.clock.after(nanoseconds) < late.until)
    }

    /// The stopped children go on, which ends their lateness.
    pub(crate) fn children_go_on(&mut self) {
        if let Some(late) = self.late.as_mut().filter(|_| std::mem::take(&mut self.children.is_late)) {
            late.until = late.until.min(self.clock.now());
        }
    }
}
