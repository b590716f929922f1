//! The state that belongs to no part (`parts.rs`), for the transition cache.

use super::{World, environment::with_environment, fingerprint::with_timers, op::Outcomes, timers::Timer};
use crate::ids::{Process, Slot};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::fault::Time,
};

/// What belongs to no part, as far as steps are learnt that touch it: what is to be chosen first, the pending timers, and what may still go
/// wrong with messages.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rest {
    choosing: Vec<(Process, Slot, Outcomes)>,
    /// The slots of the timers, if there are any, and which of them may fire.
    sleepers: Option<Fingerprint>,
    /// What the timers add to the fingerprint, and how many of them may fire: where time is ordered, only when nothing else can happen.
    timers: Fingerprint,
    due: u32,
    is_ordered: bool,
    /// What the environment adds to the fingerprint.
    environment: Option<(Fingerprint, u64)>,
}

impl Rest {
    /// Whether there is nothing.
    pub fn is_nothing(&self) -> bool {
        self.choosing.is_empty() && self.sleepers.is_none() && self.environment.is_none()
    }

    /// All that steps can tell.
    pub fn identity(&self) -> Fingerprint {
        let Self { choosing, sleepers, timers, due: _, is_ordered: _, environment } = self;
        let choosing = choosing.iter().fold(Fingerprint::of(Domain::Part), |print, (process, slot, outcomes)| {
            print.and(Fingerprint::of_value(Domain::Part, &(process.number(), slot.0, outcomes)))
        });
        let sleepers = timers.and(sleepers.unwrap_or_default());
        environment.map_or(choosing.and(sleepers), |(bag, flags)| choosing.and(sleepers).and(bag).with(flags))
    }

    /// How many timers may fire where so many processes can run.
    #[inline]
    pub fn timer_choices(&self, enabled: u32) -> u32 {
        if self.is_ordered && enabled > 0 { 0 } else { self.due }
    }

    /// All of it.
    pub(super) fn list(&self) -> &[(Process, Slot, Outcomes)] {
        &self.choosing
    }

    /// Whose explicit choice is being resolved, and among how many outcomes.
    #[inline]
    pub fn choosing(&self) -> Option<(Process, u32)> {
        self.choosing.first().map(|(process, _, outcomes)| (*process, outcomes.count))
    }
}

impl World {
    /// What belongs to no part.
    pub fn rest_of_parts(&self) -> Rest {
        let add = |print: Fingerprint, timer: &Timer| {
            print.with(u64::from(timer.slot.0) << 1 | u64::from(self.may_fire(timer)))
        };
        let is_ordered = self.environment.time == Time::Ordered;

        Rest {
            choosing: self.choosing.clone(),
            sleepers: (!self.timers.is_empty()).then(|| self.timers.iter().fold(Fingerprint::of(Domain::Clock), add)),
            timers: self.timers.print(self.now),
            due: self.due_timers().count() as u32,
            is_ordered,
            environment: self.environment_bag(),
        }
    }

    /// The fingerprint of a state with this sum of the prints of its parts, and this rest, where nothing else can be told of it.
    pub fn print_with_rest(&self, sum: Fingerprint, rest: &Rest) -> Fingerprint {
        let Rest { choosing, sleepers, timers, due: _, is_ordered: _, environment } = rest;
        let mut print = Self::print_of_rest(sum, choosing, |who| self.names.process_print(who));
        if sleepers.is_some() {
            print = with_timers(print, *timers);
        }
        environment.map_or(print, |(bag, flags)| with_environment(print, bag, flags))
    }
}
