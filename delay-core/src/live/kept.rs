//! Wakers that outlive their futures. tokio keeps the waker of a receive, a join or a tick in the object, and that of a timer over a reset.
//! Here it goes with the future, so a hand-written future that relies on this would seem to wait for ever.

use super::{
    Live,
    context::{Context, Further},
};
use crate::{
    ids::{Process, Slot},
    world::op::{MailboxOp, Op, TaskOp},
};

impl Context {
    /// On tokio the actor would still be woken for something that it has polled.
    pub fn keep_waker(&mut self) {
        if self.recorder.is_some() && self.polling.is_poll && self.polling.asked != 0 {
            self.kept_wakers.push(self.world.actor());
        }
    }

    /// The future of an op is dropped.
    pub(super) fn drop_waker(&mut self, process: Process, slot: Slot) {
        let is_kept =
            |op| matches!(op, Op::Mailbox(_, MailboxOp::Receive | MailboxOp::Closed) | Op::Task(_, TaskOp::Join));
        let is_deaf =
            self.leaf_wakers.iter().any(|(task, at, waker)| (*task, *at) == (process, slot) && waker.data().is_null());
        if !is_deaf && self.world.task(process).op_in(slot).is_some_and(is_kept) {
            self.keep_waker();
        }
    }
}

/// The recorded execution has ended with tasks that wait. Returns one that gets on if such a waker is called.
pub fn relies_on_waker(live: &mut Live<'_>) -> Option<String> {
    let mut tasks = live.outside().kept_wakers.clone();
    tasks.dedup();
    tasks.retain(|task| live.world().state.tasks.is_live(*task) && !live.world().task(*task).is_interrupted());
    let task = tasks.into_iter().find(|task| {
        let before = live.world().task(*task).marks();
        live.outside_mut().world.drain(*task);
        live.poll(*task, Further::Nothing);
        let Context { world, kept_wakers, .. } = live.outside();
        kept_wakers.contains(task) || !world.task(*task).is_live() || world.task(*task).marks() != before
    })?;
    let context = live.outside();
    Some(context.labels.process_at(&context.world, task))
}
