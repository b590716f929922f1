//! The choice to delay a new child process.
//!
//! Most tests wait for a child right after they have started it, and then a delay changes nothing. So the search is offered the
//! choice only in hindsight: if the test uses a file, a server or another child before it next waits for a child.
//!
//! A delayed child is *late*: it stays stopped while the test sleeps, for up to 100 ms. A wait with a timeout may be a wait for that
//! child, and so may a sleep after a look at the child's status. Both end the lateness.

use super::{Model, lateness::ROUNDING, log::Offer};
use crate::wire::{Fact, Kind, LATENESS, MILLISECOND, Site};

#[derive(Default)]
pub(super) struct Children {
    /// The step at which the latest child was started, until the test waits for a child.
    unawaited: Option<u32>,
    /// When the stopped children go on at the latest, and where the first of them was started.
    late: Option<(u64, Site)>,
}

impl Model {
    /// Whether the child that the running process is about to start is to be delayed.
    pub(crate) fn chooses_slow_child(&mut self, site: Site) -> bool {
        if self.is_legacy() {
            return false;
        }
        // A child may race with a body that has no runtime.
        self.log.is_open |= !self.facts.contains_key(&Fact::HasRuntime);
        let is_slow = self.choose(site, &["has its next child process delayed until the others wait"]) > 0;
        self.children.unawaited = self.log.set_offer(self.steps, Offer::Withdrawn).map(|entry| entry.step);
        if is_slow && self.schedule.settings.has_late_children() {
            self.children.late.get_or_insert((self.clock.after(u64::from(LATENESS) * MILLISECOND), site));
        }
        is_slow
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

    /// Returns whether a child was late until now.
    pub(crate) fn end_lateness_of_children(&mut self) -> bool {
        self.children.late.take().is_some()
    }

    /// All processes wait. Returns whether the stopped children stay so until the next timer.
    pub(crate) fn keeps_children_late(&mut self) -> bool {
        let next_timer = self.clock.after(self.time_to_next_timer());
        let Some((_, site)) = self.children.late.filter(|(until, _)| next_timer < until + ROUNDING) else {
            return false;
        };
        if !self.facts.contains_key(&Fact::HasLateChild) {
            self.learn(Fact::HasLateChild, "");
            self.note(Kind::Note, site, 0, "sleeps, and the child process stays delayed".to_owned());
        }
        true
    }
}
