//! Which tasks can run. After an op, the alternatives of the tasks that wait for its object are counted again, as far as the
//! op's verbs (`world/cell/verb.rs`) say that they can have changed. The actor's alternatives are counted when its step
//! settles.
//!
//! Saved traces depend on the order in which the explorer hears of tasks.

use super::State;
use crate::{
    explorer::Event,
    ids::{Object, Process},
    world::{
        cell::{Cx, Effects, Ledger},
        op::{MailboxOp, Op, Place, Slots},
        record::waiters::Waiters,
        rules::{
            mailbox::{Around, Mailbox},
            task::{Manner, Queueing, Task},
        },
    },
};
use delay_formats::settings::{
    Delivery,
    splits::{Class, Origin},
};
use std::mem;

pub(in crate::world) struct Wake<'w> {
    pub(in crate::world) state: &'w mut State,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl State {
    /// The mailbox whose messages are the alternatives of a task, one each.
    pub(super) fn counted_by(&self, state: &Task) -> Option<Object> {
        let only = state.pending.first().filter(|_| state.in_use == 1 && state.is_live() && !state.is_aborted())?;
        let Op::Mailbox(from, MailboxOp::Receive) = only.op else { return None };
        let mailbox = &self.mailboxes[from];
        let is_open =
            mailbox.delivery() == Delivery::Unordered && !mailbox.closed.peek() && !mailbox.senders.peek_gone();
        (is_open && only.is_waiting() && !self.environment.is_hostile() && mailbox.mishaps(&self.environment) == 0)
            .then_some(from)
    }
}

impl Wake<'_> {
    /// Counts what a task can do, and tells the explorer if it can run now, or no longer.
    pub(in crate::world) fn task(&mut self, task: Process) {
        let is_plain = !self.state.tasks.totals.has_order && !self.ledger.recorder.read_set.is_open();
        let counted = if is_plain { None } else { self.prepare_count(task) };
        let Self { state, ledger } = self;
        let waiter = &state.tasks[task];
        let (before, now) = (waiter.alternatives, counted.unwrap_or_else(|| state.count(task, waiter)));
        if now != before {
            state.tasks[task].alternatives = now;
            state.tasks.note_change(task, before, now, ledger);
        }
    }

    #[inline(never)]
    fn prepare_count(&mut self, task: Process) -> Option<u32> {
        let Self { state, ledger } = self;
        if state.tasks.totals.has_order && state.tasks[task].pending.iter().any(|pending| pending.behind != 0) {
            // What is no longer ready is ahead of nothing.
            let ready = state.ready_at_once(task, Slots::MAX) | state.tasks[task].timers;
            state.tasks.keep_ahead(task, ready, ledger);
        }
        // The read set is spared how many messages there are, where that is how many alternatives the task has.
        let from = ledger.recorder.read_set.is_open().then(|| state.counted_by(&state.tasks[task]))??;
        Some(state.mailboxes[from].queue.peek().messages.len_looking_whether_any())
    }

    /// All of these but the actor.
    #[inline]
    pub(in crate::world) fn others(&mut self, tasks: &[Process]) {
        for task in tasks {
            if *task != self.ledger.actor() {
                self.task(*task);
            }
        }
    }

    /// Lends a mailbox to its rule, then wakes the tasks that can tell.
    #[inline(always)]
    pub(in crate::world) fn on_mailbox<R>(
        &mut self,
        object: Object,
        op: impl FnOnce(&mut Mailbox, Around<'_>, &mut Cx<'_>) -> R,
    ) -> R {
        let ((mailbox, around), cx) = (self.state.mailbox(object), &mut self.ledger.at(Place::object(object)));
        let result = op(mailbox, around, cx);
        let (effects, from) = (cx.effects, cx.sender);
        self.after_mailbox(object, effects, from);
        result
    }

    /// `from`: the task that the explorer hears a message has come from.
    #[inline(always)]
    fn after_mailbox(&mut self, object: Object, effects: Effects, from: Process) {
        if effects.has(Effects::CHANGE) {
            self.state.mailboxes.mark_dirty(object);
        }
        if effects.has(Effects::ARRIVAL) {
            self.after_arrival(object);
            self.tell_sent(from, object);
            if effects.has(Effects::TWICE) {
                self.tell_sent(from, object);
            }
        }
        if effects.has(Effects::DEPARTURE) && self.is_waited_for(object) {
            self.readers(object);
        }
        if effects.has(Effects::ROOM) || effects.has(Effects::WAKE) || effects.has(Effects::SPENT) {
            self.after_more(object, effects);
        }
    }

    #[inline(never)]
    fn after_more(&mut self, object: Object, effects: Effects) {
        if effects.has(Effects::ROOM) {
            self.hand_room(object);
        }
        if effects.has(Effects::WAKE) {
            self.line(object, |mailbox| &mailbox.readers);
        }
        if effects.has(Effects::WAKE) || effects.has(Effects::ROOM) {
            self.line(object, |mailbox| &mailbox.writers);
        }
        // Other tasks lose an alternative. Which mailboxes are a network's is known once the program is set up.
        for at in (0..self.state.mailboxes.present().len()).take_while(|_| effects.has(Effects::SPENT)) {
            let object = self.state.mailboxes.present()[at];
            if self.state.mailboxes.unnoted(object).is_networked {
                self.readers(object);
            }
        }
    }

    #[inline(always)]
    fn is_waited_for(&self, object: Object) -> bool {
        let mailbox = self.state.mailboxes.unnoted(object);
        mailbox.readers.may_be_some() || mailbox.writers.may_be_some()
    }

    #[inline(always)]
    pub(in crate::world) fn after_fast_send(&mut self, to: Object, must_wake: bool) {
        if must_wake {
            self.readers(to);
        }
        self.tell_sent(self.ledger.actor(), to);
    }

    #[inline(always)]
    pub(in crate::world) fn tell_sent(&mut self, from: Process, object: Object) {
        if let Some(to) = self.state.mailboxes.unnoted(object).reader.filter(|_| self.state.tells_sent) {
            self.ledger.events.push(Event::Sent { from, to });
        }
    }

    #[inline]
    fn after_arrival(&mut self, object: Object) {
        if !self.is_waited_for(object) {
            return;
        }
        let mailbox = self.state.mailboxes.unnoted(object);
        let is_full = !mailbox.queue.peek().has_room();
        // A task that can receive the first of a queue cannot do more because of another.
        let waits_in_line = mailbox.delivery() == Delivery::Fifo && mailbox.is_beyond_network(&self.state.environment);
        if !waits_in_line || mailbox.queue.peek().messages.may_have_been_empty() {
            self.readers(object);
        }
        if is_full && self.state.tasks.are_many() {
            // Last first: the default explorer then finds each on top of its stack.
            for at in (0..self.state.mailboxes[object].writers.all().len()).rev() {
                self.others(&[self.state.mailboxes[object].writers.all()[at]]);
            }
        } else if is_full {
            self.line(object, |mailbox| &mailbox.writers);
        }
    }

    /// The tasks whose alternatives depend on what is queued in a mailbox.
    #[inline]
    pub(in crate::world) fn readers(&mut self, object: Object) {
        self.line(object, |mailbox| &mailbox.readers);
        if self.state.mailboxes.unnoted(object).decides_at_send(&self.state.environment) {
            // Where a message lands depends on those that are there.
            self.line(object, |mailbox| &mailbox.writers);
        }
    }

    #[inline]
    fn line(&mut self, object: Object, line: impl Fn(&Mailbox) -> &Waiters) {
        let mut at = 0;
        while let Some(task) = line(self.state.mailboxes.unnoted(object)).all().get(at).copied() {
            self.others(&[task]);
            at += 1;
        }
    }

    /// Room has come free for the lazy sends that wait.
    fn hand_room(&mut self, object: Object) {
        for writer in self.state.mailboxes[object].writers.all() {
            let mut ops = self.state.tasks[*writer].waiting();
            if let Some(send) =
                ops.find(|pending| pending.op.needs_room() == Some(object) && pending.manner == Manner::Lazy)
            {
                self.ledger.at(Place::object(object)).hand_room_to(Class::Poll.at(Origin::of(send.site)));
            }
        }
    }

    /// After an op on a shared object.
    #[inline(always)]
    pub(in crate::world) fn after_shared(&mut self, object: Object, effects: Effects, hands_over: bool) {
        if effects.has(Effects::CHANGE) {
            self.state.shared.mark_dirty(object);
        }
        let wakes_all = effects.has(Effects::WAKE) && !hands_over && !self.state.shared[object].waiters.is_empty();
        if wakes_all || !self.ledger.handed.is_empty() {
            self.waiters(object, wakes_all);
        }
    }

    #[inline(never)]
    fn waiters(&mut self, object: Object, wakes_all: bool) {
        let (served, last) = (self.ledger.handed.len(), self.ledger.handed.last().map(|waiter| waiter.task));
        for waiter in self.ledger.handed.drain(..) {
            if let Some(pending) = self.state.tasks[waiter.task].pending.get_mut(waiter.slot.index()) {
                pending.queueing = Queueing::Served;
            }
        }
        if served > 1 || wakes_all {
            let waiters = mem::take(&mut self.state.shared[object].waiters);
            self.others(&waiters);
            self.state.shared[object].waiters = waiters;
        } else {
            self.others(last.as_slice());
        }
    }

    /// The tasks that wait for a node to be down.
    pub(in crate::world) fn watchers(&mut self, root: Process) {
        for at in 0..self.state.environment.nodes[root].watchers.len() {
            self.others(&[self.state.environment.nodes[root].watchers[at]]);
        }
    }
}
