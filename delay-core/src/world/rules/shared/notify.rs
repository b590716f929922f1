//! Notifications without a value: one permit, and a queue of futures that listen.
//!
//! As in tokio, `notify_waiters` reaches every future that exists, polled or not; `notify_one` the head of the queue, or else the next
//! that asks.

use super::{Rule, Wait};
use crate::{
    name::Names,
    world::{
        cell::{Cx, Look, Roster, Var},
        op::{Answer, End, NotifyOp, Ticket},
    },
};
use delay_formats::hash::{Domain, Fingerprint};
use std::{collections::VecDeque, fmt, mem};

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::world) struct Notify {
    line: Var<Line>,
    listeners: Roster<Stand>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Line {
    /// `notify_one` was called with no waiters.
    permit: bool,
    queue: VecDeque<Ticket>,
}

/// Where a future stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
enum Stand {
    /// The future has not yet asked for a notification.
    Idle,
    Queued,
    /// The future was chosen from this end of the queue, and passes the notification on if it is dropped.
    Chosen(End),
    /// The future was notified together with all others.
    Reached,
}

impl Rule for Notify {
    type Op = NotifyOp;

    fn waits(op: NotifyOp) -> Option<Wait> {
        (op == NotifyOp::Notified).then_some(Wait::Claim)
    }

    /// True if the future can make its attempt, or see that it was notified.
    fn is_ready(&self, _: NotifyOp, look: &mut Look) -> bool {
        self.listeners.look(look) != Stand::Queued
    }

    fn apply(&mut self, op: NotifyOp, cx: &mut Cx<'_>) -> Answer {
        match op {
            NotifyOp::Notified if self.line.take(cx).ask(&mut self.listeners, cx) => {}
            NotifyOp::Notified => return Answer::Pending(cx.waiter().slot),
            NotifyOp::Listen => return self.listeners.join(Stand::Idle, cx),
            NotifyOp::Enable => return self.line.write(cx).ask(&mut self.listeners, cx).into(),
            NotifyOp::Heard => self.listeners.retire(cx),
            NotifyOp::Unlisten => match self.listeners.withdraw(cx) {
                Some((ticket, Stand::Queued)) => self.line.write(cx).queue.retain(|other| *other != ticket),
                Some((_, Stand::Chosen(end))) => self.notify(end, cx),
                Some((_, Stand::Idle | Stand::Reached)) | None => {}
            },
            NotifyOp::One(end) => self.notify(end, cx),
            NotifyOp::All => {
                self.line.write(cx).queue.clear();
                self.listeners.audience(cx);
                for (_, stand) in
                    self.listeners.tell(cx).filter(|(_, stand)| matches!(stand, Stand::Idle | Stand::Queued))
                {
                    *stand = Stand::Reached;
                }
            }
        }
        Answer::Done
    }

    fn fingerprint(&self, look: &mut Look, names: &Names) -> Fingerprint {
        let Line { permit, queue } = self.line.look(look);
        let all = self.listeners.fingerprint(names, |stand| match stand {
            Stand::Idle => 0,
            Stand::Queued => 1,
            Stand::Chosen(end) => 2 + end as u64,
            Stand::Reached => 4,
        });
        let print = Fingerprint::of(Domain::Shared).with(u64::from(*permit)).and(all);
        queue.iter().fold(print, |print, ticket| print.and(self.listeners.name(*ticket, names)))
    }

    fn describe(&self, _: NotifyOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
        write!(out, "a notification of {object}")
    }

    fn rank(&self, look: &Look) -> Option<u64> {
        self.listeners.rank(look)
    }
}

impl Notify {
    fn notify(&mut self, end: End, cx: &mut Cx<'_>) {
        let line = self.line.write(cx);
        let chosen = if end == End::First { line.queue.pop_front() } else { line.queue.pop_back() };
        line.permit |= chosen.is_none();
        if let Some((_, stand)) = self.listeners.tell(cx).find(|(ticket, _)| Some(*ticket) == chosen) {
            *stand = Stand::Chosen(end);
        }
    }
}

impl Line {
    /// A future asks for a notification. Returns whether there is one; else it is in the queue.
    fn ask(&mut self, listeners: &mut Roster<Stand>, cx: &mut Cx<'_>) -> bool {
        let (ticket, stand) = listeners.catch_up(cx);
        if *stand == Stand::Idle && mem::take(&mut self.permit) {
            *stand = Stand::Chosen(End::First);
        } else if *stand == Stand::Idle {
            *stand = Stand::Queued;
            self.queue.push_back(ticket);
        }
        *stand != Stand::Queued
    }
}
