//! A future that waits in the queue of a lock or a channel keeps its place there if it outlives its task or moves to another, as in tokio.

use super::{
    World,
    op::{Grant, Manner, Op, Pending},
    shared::Ask,
};
use crate::ids::{Process, Slot};

impl World {
    /// Whether an op has a place in a queue that only dropping its future gives up. A node starts again with no ops.
    pub(super) fn holds_place(&self, process: Process, pending: &Pending) -> bool {
        let is_queued = || {
            matches!(pending.op, Op::Shared { ask: Ask::Queued(_) | Ask::Woken(_), .. })
                || self.place_in_backlog(process, pending).is_some()
        };
        pending.state == Grant::Waiting && self.process(process).node.is_none() && is_queued()
    }

    /// The actor polls a future that another process has polled. Returns its new slot, or `None` if it has to ask anew.
    pub(crate) fn take_over(&mut self, from: Process, slot: Slot) -> Option<Slot> {
        let was = *self.process(from).pending.get(slot.index())?;
        if !self.holds_place(from, &was) {
            self.need_place(&was);
            self.cancel(from, slot);
            return None;
        }

        let (actor, new) = (self.actor, self.wait(was.op, was.site));
        if was.manner != Manner::Lazy {
            self.processes[actor.index()].pending[new.index()].manner = Manner::Eager;
        }
        if let Some((to, place)) = self.place_in_backlog(from, &was) {
            self.mailboxes[to.index()].backlog[place] = (actor, self.op_mark(actor, new));
            self.touch_mailbox_print(to);
        } else if let Op::Shared { object, .. } = was.op {
            self.take_place(object, (from, slot), new);
        }
        // The queue no longer has it under that name.
        self.cancel(from, slot);
        Some(new)
    }
}
