//! A watched value: its version, and which receivers have not seen the last change.

use super::{Rule, Wait};
use crate::{
    name::Names,
    world::{
        assume::aspect::RECEIVERS,
        cell::{Cx, Look, Roster, Senders, Var},
        op::{Answer, WatchOp},
    },
};
use delay_formats::hash::{Domain, Fingerprint};
use std::fmt;

#[derive(Clone, Debug, Hash)]
pub(in crate::world) struct Watch {
    version: Var<Fingerprint>,
    /// Whether each has a change to see.
    receivers: Roster<bool>,
    /// True if the value itself counts as one more receiver.
    is_held: Var<bool, RECEIVERS>,
    senders: Senders,
}

impl Watch {
    pub(super) fn new(version: Fingerprint) -> Self {
        Self {
            version: Var::new(version),
            receivers: Roster::default(),
            is_held: Var::new(false),
            senders: Senders::ONE,
        }
    }
}

impl Rule for Watch {
    type Op = WatchOp;

    fn waits(op: WatchOp) -> Option<Wait> {
        match op {
            WatchOp::Changed => Some(Wait::News),
            WatchOp::Deserted => Some(Wait::Condition),
            _ => None,
        }
    }

    fn is_ready(&self, op: WatchOp, look: &mut Look) -> bool {
        if op == WatchOp::Changed {
            self.receivers.look(look) | self.senders.look(look)
        } else {
            self.receivers.is_empty(look) & !self.is_held.look(look)
        }
    }

    fn apply(&mut self, op: WatchOp, cx: &mut Cx<'_>) -> Answer {
        match op {
            WatchOp::Changed if self.receivers.stand(cx) => {}
            WatchOp::Changed => {
                self.senders.see_over(cx);
                return Answer::Closed;
            }
            WatchOp::Deserted => {
                self.receivers.awaited(cx);
                self.is_held.take(cx);
                return Answer::Closed;
            }
            WatchOp::Subscribe => return self.receivers.subscribe(false, cx),
            WatchOp::CloneReceiver => return self.receivers.duplicate(cx),
            WatchOp::DropReceiver => _ = self.receivers.leave(cx),
            WatchOp::Hold(is_held) => *self.is_held.take(cx) = is_held,
            WatchOp::Borrow => {
                let version = *self.version.read(cx);
                cx.see(version);
            }
            WatchOp::Send(change) | WatchOp::Modify(change) => {
                let version = self.version.write(cx);
                *version = cx.version(*version, change);
                if op == WatchOp::Send(change) {
                    self.receivers.tell(cx).for_each(|(_, has_change)| *has_change = true);
                }
            }
            WatchOp::Mark(has_change) => *self.receivers.catch_up(cx).1 = has_change,
            WatchOp::IsMarked => return self.receivers.stand(cx).into(),
            WatchOp::HasChanged => {
                let has_change = self.receivers.stand(cx);
                return Answer::Value(if self.senders.are_gone(cx) { 2 } else { has_change.into() });
            }
            WatchOp::Receivers => return Answer::Value(self.receivers.count(cx) + u64::from(*self.is_held.read(cx))),
            WatchOp::HasReceivers => return (self.receivers.audience(cx) > 0 || *self.is_held.read(cx)).into(),
            WatchOp::Senders(op) => return self.senders.apply(op, cx),
        }
        Answer::Done
    }

    fn fingerprint(&self, look: &mut Look, names: &Names) -> Fingerprint {
        let Self { version, receivers, is_held, senders } = self;
        let flags = u64::from(*is_held.look(look)) << 1 | u64::from(senders.look(look));
        Fingerprint::of(Domain::Shared)
            .and(*version.look(look))
            .and(receivers.fingerprint(names, u64::from))
            .with(flags)
    }

    fn describe(&self, op: WatchOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
        if op == WatchOp::Changed {
            write!(out, "a change of {object}")
        } else {
            write!(out, "the receivers of {object} to be gone")
        }
    }

    fn rank(&self, look: &Look) -> Option<u64> {
        self.receivers.rank(look)
    }
}
