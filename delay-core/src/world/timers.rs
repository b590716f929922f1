//! The pending timers, in the order in which they are offered: by deadline, then by the name of their process.

use super::{
    World,
    op::{Op, Pending},
    order::Slots,
};
use crate::ids::{Process, Slot};
use delay_formats::hash::{Domain, Fingerprint};
use std::collections::VecDeque;

/// A timer that a process waits for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timer {
    pub(super) process: Process,
    pub(super) slot: Slot,
    pub(super) deadline: u64,
    /// Its process and its place in the code.
    name: Fingerprint,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Timers {
    sorted: VecDeque<Timer>,
    /// The sum of their names, and of each name times its deadline.
    names: Fingerprint,
    deadlines: Fingerprint,
}

impl Timers {
    #[inline]
    pub(super) fn len(&self) -> usize {
        self.sorted.len()
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.sorted.is_empty()
    }

    #[inline]
    pub(super) fn iter(&self) -> impl Iterator<Item = &Timer> {
        self.sorted.iter()
    }

    /// Replaces all timers by these, which are sorted.
    pub(super) fn replace(&mut self, timers: impl IntoIterator<Item = Timer>) {
        self.sorted.clear();
        (self.names, self.deadlines) = Default::default();
        timers.into_iter().for_each(|timer| self.insert(self.len(), timer));
    }

    fn insert(&mut self, at: usize, timer: Timer) {
        self.sorted.insert(at, timer);
        self.names = self.names.plus(timer.name);
        self.deadlines = self.deadlines.plus(timer.name.times(timer.deadline));
    }

    /// Pitfall B.11: deadlines count from now, since absolute time would make every state different.
    pub(super) fn print(&self, now: u64) -> Fingerprint {
        self.names.and(self.deadlines.minus(self.names.times(now)))
    }
}

impl World {
    /// Where the timers of a process with this deadline begin.
    fn first_timer(&self, process: Process, deadline: u64) -> usize {
        self.timers.sorted.partition_point(|other| {
            other.deadline.cmp(&deadline).then_with(|| self.names.cmp_processes(other.process, process)).is_lt()
        })
    }

    pub(super) fn add_timer(&mut self, process: Process, slot: Slot, deadline: u64) {
        let first = self.first_timer(process, deadline);
        let is_before = |other: &&Timer| {
            (other.process, other.deadline) == (process, deadline) && self.cmp_slots(process, other.slot, slot).is_le()
        };
        let at = first + self.timers.sorted.range(first..).take_while(is_before).count();
        let name =
            Fingerprint::of(Domain::Clock).and(self.names.process_print(process)).with(self.op_mark(process, slot));
        self.timers.insert(at, Timer { process, slot, deadline, name });
    }

    fn find_timer(&self, process: Process, slot: Slot, deadline: u64) -> Option<usize> {
        let first = self.first_timer(process, deadline);
        let mut own = self.timers.sorted.range(first..).take_while(|timer| timer.process == process);
        own.position(|timer| timer.slot == slot).map(|at| first + at)
    }

    /// A timer has fired, or was given up.
    pub(super) fn remove_timer(&mut self, process: Process, slot: Slot, deadline: u64) {
        if let Some(timer) = self.find_timer(process, slot, deadline).and_then(|at| self.timers.sorted.remove(at)) {
            self.timers.names = self.timers.names.minus(timer.name);
            self.timers.deadlines = self.timers.deadlines.minus(timer.name.times(timer.deadline));
        }
        if self.has_order {
            self.set_order(process, |behind| behind & !slot.bit());
        }
    }

    /// The timers that a process waits for.
    pub(super) fn timer_slots(&self, process: Process) -> Slots {
        let is_set = |(slot, pending): &(Slot, &Pending)| matches!(pending.op, Op::Sleep(deadline) if self.find_timer(process, *slot, deadline).is_some());
        let ops = (0..).map(Slot).zip(&self.processes.unnoted(process.index()).pending);
        ops.filter(is_set).fold(0, |slots, (slot, _)| slots | slot.bit())
    }
}
