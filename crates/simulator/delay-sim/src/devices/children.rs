//! The choice to delay a new child process.
//!
//! A test usually waits for a child right after starting it, and then a delay changes nothing. So the search is offered the choice
//! only in hindsight: if the test uses a file, a server or another child, or writes to a pipe, before it next waits for a child.
//!
//! A delayed child is *late*: it stays stopped while the test sleeps, for up to 100 ms. A wait with a timeout may be a wait for that
//! child, and so may a sleep after a look at the child's status. Both end the lateness.

use crate::{
    history::log::Offer,
    scheduler::{Scheduler, lateness::ROUNDING},
    wire::{Fact, Kind, LATENESS, MILLISECOND, Site, Switch},
};

#[derive(Default)]
pub(crate) struct Children {
    /// The step at which the latest child was started, until the test waits for a child.
    unawaited: Option<u32>,
    /// When the stopped children go on at the latest, and where the first of them was started.
    late: Option<(u64, Site)>,
}

impl Children {
    /// Whether the child that the running process is about to start is to be delayed.
    pub(crate) fn chooses_slow_child(&mut self, scheduler: &mut Scheduler, site: Site) -> bool {
        // A child may race with a body that has no runtime.
        scheduler.history.log.is_open |= !scheduler.facts.has(Fact::HasRuntime);
        let is_slow = scheduler.choose(site, &["has its next child process delayed until the others wait"]) > 0;
        self.unawaited = scheduler.history.log.set_offer(scheduler.steps, Offer::Withdrawn).map(|entry| entry.step);
        if is_slow && !scheduler.has(Switch::NoLateChildren) {
            self.late.get_or_insert((scheduler.clock.after(u64::from(LATENESS) * MILLISECOND), site));
        }
        is_slow
    }

    /// The test does something that its latest child could have done first.
    pub(crate) fn may_race_with_child(&mut self, scheduler: &mut Scheduler) {
        if let Some(step) = self.unawaited.take() {
            scheduler.history.log.set_offer(step, Offer::Made);
            scheduler.facts.learn(Fact::Overlaps);
        }
    }

    pub(crate) fn awaits_child(&mut self) {
        self.unawaited = None;
    }

    /// Returns whether a child was late until now.
    pub(crate) fn end_lateness_of_children(&mut self) -> bool {
        self.late.take().is_some()
    }

    /// All processes wait. Returns whether the stopped children stay so until the next timer.
    pub(crate) fn keeps_children_late(&self, scheduler: &mut Scheduler) -> bool {
        let next_timer = scheduler.clock.after(scheduler.time_to_next_timer());
        let Some((_, site)) = self.late.filter(|(until, _)| next_timer < until + ROUNDING) else {
            return false;
        };
        if !scheduler.facts.has(Fact::HasLateChild) {
            scheduler.facts.learn(Fact::HasLateChild);
            scheduler.note(Kind::Note, site, 0, "sleeps, and the child process stays delayed".to_owned());
        }
        true
    }
}
