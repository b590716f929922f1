//! A broadcast: every message to every receiver, as long as the receiver keeps up.
//!
//! As in tokio, a receiver that is further behind than the ring is long has lost the oldest messages, and is told how many.
//! Invariant: the ring holds what some receiver can still get, and no more.

use super::{Rule, Wait};
use crate::{
    ids::Message,
    name::Names,
    world::{
        assume::aspect::KEPT,
        cell::{Cx, Look, Roster, Senders, Unhashed, Var},
        op::{Answer, BroadcastOp, Content},
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint},
};
use std::{collections::VecDeque, fmt};

#[derive(Clone, Debug, Hash)]
pub struct Broadcast {
    capacity: u64,
    ring: Var<VecDeque<(Unhashed<Message>, Fingerprint)>>,
    /// For each message of the ring, how many receivers have yet to take it.
    unread: Var<VecDeque<u64>, KEPT>,
    /// How many messages each has not got.
    receivers: Roster<u64>,
    senders: Senders,
}

impl Rule for Broadcast {
    type Op = BroadcastOp;

    fn waits(op: BroadcastOp) -> Option<Wait> {
        match op {
            BroadcastOp::Next => Some(Wait::News),
            BroadcastOp::Deserted => Some(Wait::Condition),
            _ => None,
        }
    }

    fn is_ready(&self, op: BroadcastOp, look: &mut Look) -> bool {
        if op == BroadcastOp::Next {
            (self.receivers.look(look) > 0) | self.senders.look(look)
        } else {
            self.receivers.is_empty(look)
        }
    }

    fn apply(&mut self, op: BroadcastOp, cx: &mut Cx<'_>) -> Answer {
        match op {
            BroadcastOp::Next => {
                let (next, print) = self.next(true, cx);
                cx.see(print);
                if next != Answer::Closed {
                    return Answer::Done;
                }
                self.senders.see_over(cx);
                next
            }
            BroadcastOp::Deserted => {
                self.receivers.awaited(cx);
                Answer::Closed
            }
            BroadcastOp::Subscribe => self.receivers.subscribe(0, cx),
            BroadcastOp::DropReceiver => {
                let behind = self.receivers.leave(cx).unwrap_or(0);
                self.pass(behind, 0, cx);
                Answer::Done
            }
            BroadcastOp::Send(content) => self.send(content, cx),
            BroadcastOp::Take | BroadcastOp::TryTake => {
                let is_granted = op == BroadcastOp::Take;
                let (next, print) = self.next(is_granted || self.senders.are_gone(cx), cx);
                if is_granted {
                    cx.tell(print);
                } else {
                    cx.see(print);
                }
                let behind = self.receivers.catch_up(cx).1;
                let before = *behind;
                *behind = before.saturating_sub(1).min(self.capacity);
                self.pass(before, before.saturating_sub(1).min(self.capacity), cx);
                next
            }
            BroadcastOp::Behind => Answer::Value(self.receivers.stand(cx)),
            BroadcastOp::Len => Answer::Value(self.unread.read(cx).len() as u64),
            BroadcastOp::Receivers => Answer::Value(self.receivers.count(cx)),
            BroadcastOp::See(number) => {
                cx.force_live(LiveOnlyReason::Looks);
                self.ring.consult(cx);
                Answer::Value(number)
            }
            BroadcastOp::Senders(op) => self.senders.apply(op, cx),
        }
    }

    fn fingerprint(&self, look: &mut Look, names: &Names) -> Fingerprint {
        // What is unread follows from how far behind the receivers are.
        let Self { capacity: _, ring, unread: _, receivers, senders } = self;
        let print = Fingerprint::of(Domain::Shared).and(receivers.fingerprint(names, |behind| behind));
        ring.look(look)
            .iter()
            .fold(print.with(u64::from(senders.look(look))), |print, (_, message)| print.and(*message))
    }

    fn describe(&self, op: BroadcastOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
        if op == BroadcastOp::Next {
            write!(out, "a message on {object}")
        } else {
            write!(out, "the receivers of {object} to be gone")
        }
    }

    fn rank(&self, look: &Look) -> Option<u64> {
        self.receivers.rank(look)
    }
}

impl Broadcast {
    pub(super) fn new(capacity: u64) -> Self {
        Self {
            capacity,
            ring: Var::default(),
            unread: Var::default(),
            receivers: Roster::default(),
            senders: Senders::ONE,
        }
    }

    /// For each message that is kept, how many receivers have yet to take it.
    pub fn unread(&self, look: &mut Look) -> &VecDeque<u64> {
        self.unread.look(look)
    }

    fn send(&mut self, content: Content, cx: &mut Cx<'_>) -> Answer {
        let receivers = self.receivers.audience(cx);
        cx.see_number(receivers);
        if receivers == 0 {
            return Answer::Closed;
        }
        let (message, print) = cx.new_message(content);
        self.receivers.tell(cx).for_each(|(_, behind)| *behind += 1);
        let (ring, unread) = (self.ring.write(cx), self.unread.take(cx));
        if ring.len() as u64 == self.capacity {
            ring.pop_front();
            unread.pop_front();
        }
        ring.push_back((Unhashed(message), print));
        unread.push_back(receivers);
        Answer::Sent(message)
    }

    /// What the receiver would get now, and its print. `is_over`: if there is nothing, nothing will come.
    fn next(&self, is_over: bool, cx: &mut Cx<'_>) -> (Answer, Fingerprint) {
        let print = Fingerprint::of(Domain::Shared);
        match self.receivers.stand(cx) {
            0 => (if is_over { Answer::Closed } else { Answer::Empty }, print.with(u64::from(is_over)).with(0)),
            behind if behind > self.capacity => {
                (Answer::Value(behind - self.capacity), print.with(behind - self.capacity))
            }
            behind => {
                let ring = self.ring.read(cx);
                let (message, print) = ring[ring.len() - behind as usize];
                (Answer::Received(message.0), print)
            }
        }
    }

    /// A receiver that was so far behind is less far now.
    fn pass(&mut self, before: u64, after: u64, cx: &mut Cx<'_>) {
        let unread = self.unread.give(cx);
        unread.iter_mut().rev().take(before as usize).skip(after as usize).for_each(|count| *count -= 1);
        while unread.pop_front_if(|count| *count == 0).is_some() {
            self.ring.own(cx).pop_front();
        }
    }
}
