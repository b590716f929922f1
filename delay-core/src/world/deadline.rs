//! What `time = "real"` adds to timers that may fire at any moment.
//!
//! A timer that fires after a later one is a task that was slow, so most orders need no rule. Two things do, and each is a split, so
//! that other programs pay nothing:
//! - A task that polls two timers in order sees the first if both have run out.
//! - Time passes without a timer, up to a deadline that the program only compares.

use super::{
    World, access::Place, environment::EnvironmentEvent, journal::Act, op::Op, order::Slots, split::race::Use,
    step::Next, timers::Timer,
};
use crate::ids::{Process, Slot};
use delay_formats::settings::splits::Class;

/// How far the clock goes past a deadline, so that `>` holds as well as `>=`: the resolution of tokio's timers.
const PAST: u64 = 1_000_000;

impl World {
    /// Whether it matters which of two deadlines is the earlier.
    pub fn orders_timers(&mut self) -> bool {
        !self.lets_time_pass() || self.splits(Class::Timers.key())
    }

    /// The actor has polled the first of these ops, then the others.
    pub(super) fn order_timers(&mut self, first: Slots, then: Slots) {
        let (actor, timers) = (self.actor, self.timer_slots(self.actor));
        let (first, then) = (first & !then & timers, then & timers);
        if first == 0 || then == 0 {
            return;
        }
        if !self.splits(Class::Timers.key()) {
            if self.environment.is_real_time || !self.lets_time_pass() {
                self.doubt_if_first(then);
            }
            return;
        }
        self.has_order = true;
        for earlier in Slot::each(first) {
            // An earlier poll may have had them the other way round.
            self.processes[actor.index()].pending[earlier.index()].behind &= !then;
        }
        for later in Slot::each(then) {
            let is_ahead = |slot: &Slot| self.deadline((actor, *slot)) <= self.deadline((actor, later));
            let ahead = Slot::each(first).filter(is_ahead).fold(0, |slots, slot| slots | slot.bit());
            self.processes[actor.index()].pending[later.index()].behind |= ahead;
        }
        self.touch_print(actor);
    }

    /// Whether a timer that is polled before other futures must be ready, since a later one has fired.
    pub fn is_overdue(&mut self, shown: u64) -> bool {
        if !self.lets_time_pass() || shown >= self.actors_now() {
            return false;
        }
        if self.environment.is_real_time {
            self.doubt(Class::Timers.key());
        }
        self.splits(Class::Timers.key())
    }

    /// The actor compares a time that it has computed.
    pub fn compare_deadline(&mut self, shown: u64) {
        if self.environment.is_real_time && shown >= self.actors_now() {
            self.need(Class::Deadline.key());
        }
    }

    /// The actor polls a timer whose deadline it fixed earlier. If timers keep their order, it matters how slow the actor was since.
    pub fn resume_deadline(&mut self) {
        if self.splits(Class::Timers.key()) && self.lets_time_pass() {
            self.need(Class::Deadline.key());
        }
    }

    /// The actor fixes a deadline that it may not wait for until later.
    pub fn keep_deadline(&mut self, shown: u64) {
        if self.splits(Class::Timers.key()) {
            self.add_deadline(shown);
        }
    }

    /// The actor has computed a time.
    pub fn add_deadline(&mut self, shown: u64) {
        if !self.splits(Class::Deadline.key()) || !self.reads_clock() {
            return;
        }
        self.note_time(Act::AddDeadline(shown));
        let time = self.when_shown(self.actor, shown.saturating_add(PAST));
        if shown > self.actors_now()
            && !self.is_past_horizon(Op::Sleep(time))
            && let Err(at) = self.environment.deadlines.binary_search(&time)
        {
            self.environment.deadlines.insert(at, time);
            self.note_coming(Place::CLOCK);
        }
    }

    /// The next time that the clock may reach without a timer firing, if a task could still notice.
    #[inline]
    pub(super) fn next_deadline(&self) -> Option<u64> {
        let computed = self.environment.deadlines.first().copied();
        if computed.is_none() && !(self.has_order && self.lets_time_pass())
            || self.enabled == 0 && self.timers.is_empty()
        {
            return None;
        }
        let is_behind_timer = |Timer { process, slot, .. }: &&Timer| {
            self.processes.unnoted(process.index()).pending[slot.index()].behind & self.timer_slots(*process) != 0
        };
        let held = self.timers.iter().filter(is_behind_timer).map(|timer| timer.deadline);
        held.filter(|time| *time > self.now).chain(computed).min()
    }

    /// The clock goes on to that time.
    pub(super) fn pass_deadline(&mut self) -> Option<Next> {
        let time = self.next_deadline()?;
        self.begin_step(Process::CLOCK);
        self.steps += 1;
        self.happened.push(EnvironmentEvent::Passed(time - self.now));
        self.advance(time);
        self.uses_place(Place::CLOCK, Use::Write);
        Some(Next::Stay(Process::CLOCK))
    }

    /// It is at least this late.
    pub(super) fn advance(&mut self, time: u64) {
        self.now = self.now.max(time);
        self.environment.deadlines.retain(|deadline| *deadline > time);
    }
}
