//! A test hook: a network as other checkers model it, so that published counts of states can be compared.
//!
//! - A message that changes nothing stays under way: its receiver's history is afterwards what it was before, and the step did
//!   nothing else that commits it. So the successor is the same state.
//! - Where asked for, a received message stays under way. Such a network is a set there; here equal messages would be two, so
//!   it serves for programs that send no message twice.
//! - Where asked for, every message can be lost, without a budget: each is one more alternative of the receive that waits for it.
//! - The set-up goes on to the body's first receive, so that what it sends is under way in the initial state.
//!
//! Mailboxes are unordered, and a copy of each value stays behind: see `Payload::cloned`.

use super::{State, Wake};
use crate::{
    ids::{Object, Process, Slot},
    world::{
        cell::Ledger,
        op::{MailboxOp, Op},
        record::read_set::Queued,
        rules::faults::Wire,
    },
};
use delay_formats::hash::Fingerprint;

/// A message that was received in the present step.
#[derive(Debug)]
pub(in crate::world) struct Received {
    from: Object,
    place: u32,
    message: Queued,
    /// The receiver's history before it, and how many messages were sent.
    before: (Fingerprint, u32),
}

pub(in crate::world) struct Carrier<'w> {
    pub(in crate::world) state: &'w mut State,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Carrier<'_> {
    /// Loses the message if this is such an alternative, and says so; else remembers what is about to be received.
    pub(in crate::world) fn loses(self, task: Process, slot: Slot, alternative: u32) -> bool {
        let Op::Mailbox(from, MailboxOp::Receive) = self.state.tasks[task].pending[slot.index()].op else {
            return false;
        };
        let messages = &self.state.mailboxes[from].queue.peek().messages;
        if let Some(message) = messages.get(alternative as usize).copied() {
            let before = (self.ledger.local(task), self.ledger.progress.messages);
            self.state.carried = Some(Received { from, place: alternative, message, before });
            return false;
        }
        let lost = alternative as usize - messages.len();
        let lost = Wake { state: self.state, ledger: self.ledger }
            .on_mailbox(from, |mailbox, _, cx| mailbox.queue.amend(cx).messages.remove(lost));
        self.ledger.progress.steps += u64::from(lost.is_some());
        lost.is_some()
    }

    /// The step is over: what changed nothing, or can be received again, is under way once more.
    pub(in crate::world) fn return_received(self, task: Process) {
        let Some(Received { from, place, message, before }) = self.state.carried.take() else { return };
        let has_changed =
            (self.ledger.local(task), self.ledger.progress.messages) != before || self.ledger.phase.is_committed;
        let buffer = self.state.mailboxes[from].queue.unreported();
        if !has_changed {
            buffer.messages.take_back(place, message);
        } else if self.state.environment.plan.wire != Some(Wire::Exact) {
            buffer.put_back(message);
        }
    }
}
