//! What cannot win against what is asked for first: a `timeout` polls what it limits before its clock, and `select!` with `biased;` its
//! branches in order. What is ready when it is polled ends the wait there and then.
//!
//! An op keeps which others are ahead of it: those that were ready when their process last asked, until they no longer are. What gets
//! ready while the process waits is a race with the rest, as it is on a real machine.

use super::{World, journal::Act, op::Pending, split::race::Use, timers::Timer};
use crate::ids::{Process, Slot};

/// Some of the ops that a process waits for, a bit for each slot. Those past the last bit are never ahead, nor behind.
pub type Slots = u64;

impl Slot {
    /// Its bit.
    #[inline]
    pub(crate) const fn bit(self) -> Slots {
        if self.0 < Slots::BITS { 1 << self.0 } else { 0 }
    }

    /// Those of a set.
    pub(super) fn each(slots: Slots) -> impl Iterator<Item = Self> {
        (0..Slots::BITS - slots.leading_zeros()).map(Self).filter(move |slot| slots & slot.bit() != 0)
    }
}

impl World {
    /// The actor has asked for the first of these ops, then for the others.
    pub fn asked_in_order(&mut self, first: Slots, then: Slots) {
        if first == 0 || then == 0 {
            return;
        }
        self.journal.note(|| Act::AskInOrder(first, then));
        self.order_timers(first, then);
        let (process, ahead) = (self.actor, self.ahead_of(first, then));
        if ahead == 0 {
            return;
        }
        self.cannot_reduce("a timeout, or a biased select!, of what is ready at once");

        self.has_order = true;
        for slot in Slot::each(ahead) {
            // Had it become ready later, the others could have won.
            self.asks_whether_ready(self.processes[process.index()].pending[slot.index()].op, Use::Settled);
        }
        for (index, pending) in self.processes[process.index()].pending.iter_mut().enumerate() {
            if then & Slot(index as u32).bit() != 0 {
                pending.behind |= ahead;
            }
        }
        self.touch_print(process);
    }

    /// Which ops the actor has asked for before others and cannot get after them.
    fn ahead_of(&self, first: Slots, then: Slots) -> Slots {
        // One of the others may have got the place of one that is over.
        let first = first & !then;
        if first == 0 { 0 } else { self.ready_at_once(self.actor, first) }
    }

    /// Which of these ops of a process would be ready if it were polled now. What takes time, or comes by the network, is not.
    fn ready_at_once(&self, process: Process, among: Slots) -> Slots {
        let state = &self.processes[process.index()];

        let ops = state.pending.iter().enumerate().map(|(index, pending)| (Slot(index as u32).bit() & among, pending));
        let is_ready = |(slot, pending): &(Slots, &Pending)| {
            *slot != 0 && self.is_deferred(pending) && self.ready_op(process, &pending.op) > 0
        };
        ops.filter(is_ready).fold(0, |slots, (slot, _)| slots | slot)
    }

    /// What is no longer ready is ahead of nothing.
    pub(super) fn keep_order(&mut self, process: Process) {
        if self.processes[process.index()].pending.iter().all(|pending| pending.behind == 0) {
            return;
        }
        let ready = self.ready_at_once(process, Slots::MAX) | self.timer_slots(process);
        self.set_order(process, |behind| behind & ready);
    }

    /// The process is polled, and asks anew. Its timers keep their order.
    pub(super) fn forget_order(&mut self, process: Process) {
        let timers = self.timer_slots(process);
        self.set_order(process, |behind| behind & timers);
    }

    pub(super) fn set_order(&mut self, process: Process, order: impl Fn(Slots) -> Slots) {
        let mut is_other = false;
        for pending in &mut self.processes[process.index()].pending {
            let behind = order(pending.behind);
            is_other |= behind != pending.behind;
            pending.behind = behind;
        }
        if is_other {
            self.touch_print(process);
        }
    }

    /// Whether a timer may fire before what else its process waits for.
    #[inline]
    pub(super) fn may_fire(&self, Timer { process, slot, .. }: &Timer) -> bool {
        let state = self.processes.unnoted(process.index());
        !state.is_interrupted && state.pending[slot.index()].behind == 0 || state.pending[slot.index()].is_blocking()
    }
}
