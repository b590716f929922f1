//! Wakers that outlive their futures. tokio keeps the waker of a receive, a join or a tick in the object, and that of a timer over a reset.
//! Here it goes with the future, so a hand-written future that relies on this would seem to wait for ever.

use super::context::Context;
use crate::{
    ids::{Process, Slot},
    world::op::{MailboxOp, Op, TaskOp},
};

impl Context {
    /// On tokio the actor would still be woken for something that it has polled.
    pub fn keep_waker(&mut self) {
        if self.recorder.is_some() && self.polling.is_poll && self.polling.asked != 0 {
            self.wakers.kept.push(self.world.actor());
        }
    }

    /// The future of an op is dropped.
    pub(crate) fn drop_waker(&mut self, process: Process, slot: Slot) {
        let is_kept =
            |op| matches!(op, Op::Mailbox(_, MailboxOp::Receive | MailboxOp::Closed) | Op::Task(_, TaskOp::Join));
        let is_deaf = self
            .wakers
            .of_leaves
            .iter()
            .any(|(task, at, waker)| (*task, *at) == (process, slot) && waker.data().is_null());
        if !is_deaf && self.world.task(process).op_in(slot).is_some_and(is_kept) {
            self.keep_waker();
        }
    }
}
