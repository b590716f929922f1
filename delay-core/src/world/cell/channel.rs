//! The [cells](super) at the ends of a channel: its senders, its receiver, and the node that an endpoint is bound on.

use super::{Cx, Look, Var, verb::Verb};
use crate::{
    ids::Process,
    world::{
        assume::aspect::{HANDLES, HOST, RECEIVERS, ROOM, SENDERS},
        op::{Answer, Place, Reception, SendersOp},
        record::access::Kind,
    },
};

/// How many handles can send, and whether the last has gone. That is for good.
#[derive(Clone, Debug, Hash)]
pub struct Senders(Var<(u32, bool), SENDERS>);

impl Senders {
    pub const ONE: Self = Self(Var::new((1, false)));

    /// An op on the senders of a channel with several receivers.
    pub fn apply(&mut self, op: SendersOp, cx: &mut Cx<'_>) -> Answer {
        // Clones and drops commute with changes of the value, which depend on all else about its object.
        cx.depends_at = Place::outbox(cx.object());
        let (count, is_last) =
            (matches!(op, SendersOp::Count).then(|| self.count(cx)), op == SendersOp::Drop && self.remove(cx));
        if op == SendersOp::Add {
            cx.report(&self.0, HANDLES, Verb::Clone);
            self.0.open().0 += 1;
        } else if op == SendersOp::Revive {
            // Had it come later, a drop could have been the last.
            self.0.consult(cx);
        }
        cx.depends_at = cx.place;
        match op {
            SendersOp::Revive => {
                self.0.write_if(cx, |(count, _)| *count > 0).map(|(count, _)| *count += 1).is_ok().into()
            }
            SendersOp::AreGone => self.are_gone(cx).into(),
            SendersOp::Count => {
                // A sender that is revived is a change of the object.
                self.0.read(cx);
                Answer::Value(count.unwrap_or(0))
            }
            SendersOp::Add | SendersOp::Drop => {
                // Receivers can tell the last drop.
                is_last.then(|| self.0.exclusive(cx));
                Answer::Done
            }
        }
    }

    #[inline]
    pub(in crate::world) fn add(&mut self, cx: &mut Cx<'_>) {
        cx.report(&self.0, HANDLES, Verb::Gain);
        self.0.open().0 += 1;
    }

    /// Returns whether it was the last.
    #[inline]
    pub(in crate::world) fn remove(&mut self, cx: &mut Cx<'_>) -> bool {
        cx.report(&self.0, SENDERS, Verb::Lose);
        // The object may belong to an execution that is being dropped after its state was reset.
        let count = self.0.peek().0.saturating_sub(1);
        self.0.open().0 = count;
        if count == 0 {
            cx.report(&self.0, SENDERS, Verb::Abandon);
            self.0.open().1 = true;
        }
        count == 0
    }

    /// A permit is given back. It could have sent, so it counts as a sender.
    pub(in crate::world) fn release(&mut self, cx: &mut Cx<'_>) {
        self.0.give(cx);
    }

    pub(in crate::world) fn count(&self, cx: &mut Cx<'_>) -> u64 {
        cx.report(&self.0, SENDERS, Verb::Count);
        u64::from(self.0.peek().0)
    }

    /// Whether there is one now, and whether the last has gone.
    pub(in crate::world) fn any(&self, cx: &mut Cx<'_>) -> (bool, bool) {
        cx.report(&self.0, SENDERS, Verb::Look);
        (self.0.peek().0 > 0, self.peek_gone())
    }

    pub fn are_gone(&self, cx: &mut Cx<'_>) -> bool {
        self.0.read(cx).1
    }

    /// The same, for a `try_recv` that has found nothing.
    pub(in crate::world) fn miss(&self, cx: &mut Cx<'_>) -> bool {
        cx.report(&self.0, SENDERS, Verb::Miss);
        self.peek_gone()
    }

    /// An op that waited has found that nothing will come.
    pub fn see_over(&self, cx: &mut Cx<'_>) {
        cx.report(&self.0, SENDERS, Verb::SeeOver);
    }

    /// Whether they are gone, for readiness and prints. How many there are follows from the histories of the tasks that hold them.
    #[inline(always)]
    pub fn look(&self, look: &mut Look) -> bool {
        self.0.look(look).1
    }

    #[inline(always)]
    pub(in crate::world) fn peek_gone(&self) -> bool {
        self.0.peek().1
    }
}

/// A latch: the receiver of a mailbox was closed or dropped. Only a crash opens it again.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::world) struct Closed(Var<bool, RECEIVERS>);

impl Closed {
    /// Whether a send is refused. One that needs no room cannot tell when the latch was open: closing reads the contents.
    #[inline(always)]
    pub(in crate::world) fn refuses(&self, is_tried_for_room: bool, cx: &mut Cx<'_>) -> bool {
        if self.peek() {
            cx.report(&self.0, RECEIVERS, Verb::SeeClosed);
        } else if is_tried_for_room {
            cx.report(&self.0, RECEIVERS, Verb::Miss);
        } else {
            self.0.notice(cx);
        }
        self.peek()
    }

    /// A message is sent whatever it says.
    #[inline]
    pub(in crate::world) fn ignore(&self, cx: &mut Cx<'_>) {
        if self.peek() {
            cx.report(&self.0, RECEIVERS, Verb::SendAnyway);
        }
    }

    pub(in crate::world) fn awaited(&self, cx: &mut Cx<'_>) {
        cx.report(&self.0, RECEIVERS, Verb::AwaitClosed);
    }

    pub(in crate::world) fn is_set(&self, cx: &mut Cx<'_>) -> bool {
        cx.report(&self.0, RECEIVERS, Verb::Look);
        self.peek()
    }

    /// `has_senders`: some are left to tell.
    pub(in crate::world) fn set(&mut self, reception: Reception, has_senders: bool, cx: &mut Cx<'_>) {
        if reception == Reception::Open {
            cx.report(&self.0, RECEIVERS, Verb::Close);
        } else {
            cx.report(&self.0, RECEIVERS, Verb::Retire);
            if has_senders {
                self.0.notice(cx);
            }
        }
        *self.0.open() = true;
    }

    /// The environment sets or clears it.
    pub(in crate::world) fn force(&mut self, is_set: bool, cx: &mut Cx<'_>) {
        *self.0.amend(cx) = is_set;
    }

    /// For the readiness of an op that waits for it, or for room.
    #[inline(always)]
    pub(in crate::world) fn look(&self, needs_room: bool, look: &mut Look) -> bool {
        if needs_room {
            look.at(ROOM, Kind::Miss);
        }
        look.at(RECEIVERS, Kind::SeeClosed);
        self.peek()
    }

    #[inline(always)]
    pub(in crate::world) fn peek(&self) -> bool {
        *self.0.peek()
    }
}

/// Whether an endpoint is bound, and the node that it was last bound on.
pub(in crate::world) type Host = Var<(bool, Option<Process>), HOST>;
