//! The sends that wait for room in a bounded channel, oldest first: room that comes free is theirs, in that order.
//!
//! Only eager sends stand here (`split/eager.rs`). A lazy one counts as not polled yet.

use super::{
    World,
    op::{Manner, Op, Pending},
    split::race::{Aspect, Use},
};
use crate::ids::{Object, Process};

impl World {
    /// The channel in whose backlog an op stands, and its place there.
    pub(super) fn place_in_backlog(&self, process: Process, pending: &Pending) -> Option<(Object, usize)> {
        let (Op::Send { to, .. } | Op::Reserve(to)) = pending.op else { return None };
        let backlog = &self.mailboxes[to.index()].backlog;
        Some((to, backlog.iter().position(|entry| *entry == (process, pending.mark()))?))
    }

    /// Whether an op that stands in a backlog is ready.
    pub(super) fn ready_in_backlog(&self, process: Process, pending: &Pending) -> Option<bool> {
        let (to, place) = self.place_in_backlog(process, pending)?;
        let mailbox = &self.mailboxes[to.index()];
        Some(mailbox.closed || place < mailbox.unused() as usize)
    }

    /// An op was not ready: if it needs room, it queues up.
    pub(super) fn join_backlog(&mut self, process: Process, pending: &Pending) {
        if let Op::Send { to, .. } | Op::Reserve(to) = pending.op
            && self.place_in_backlog(process, pending).is_none()
        {
            self.unfollowed();
            self.uses(to, Aspect::Room, Use::Take);
            self.mailboxes[to.index()].backlog.push((process, pending.mark()));
            self.touch_mailbox_print(to);
        }
    }

    /// An op is performed, or given up.
    #[inline]
    pub(super) fn leave_backlog(&mut self, process: Process, pending: &Pending) {
        if pending.manner != Manner::Lazy
            && let Some((to, place)) = self.place_in_backlog(process, pending)
        {
            self.visible_on(to);
            self.uses(to, Aspect::Room, Use::Give);
            self.mailboxes[to.index()].backlog.remove(place);
            self.touch_mailbox_print(to);
            self.refresh_writers(to);
        }
    }
}
