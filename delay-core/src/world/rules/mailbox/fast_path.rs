//! The rule of a channel with one reader and free capacity, while nothing is recorded. This fast path does what the general
//! rule and the door (`world/door/mod.rs`) do, but skips the checks that can have only one answer. The tests `ground_truth`
//! compare the two.
//!
//! The duplicated logic skips dozens of checks in each step. Learned steps never take the fast path, so every test that
//! compares live with learned execution also checks it.
//!
//! Invariant: a task that has a mailbox as its fast path waits for nothing but to receive from it or to send to it, by its first slot.

use super::{Mailbox, kind_now, kind_of};
use crate::{
    ids::{Message, Object, Process, Slot},
    world::{
        assume::Point,
        cell::{Ledger, Phase},
        op::{Answer, Choice, Content, Letter, MailboxOp, Op, Place},
        record::{history::History, read_set::Queued, undo::Table},
        rules::task::Tasks,
    },
};
use delay_formats::{
    hash::Fingerprint,
    settings::{fault::BudgetId, splits::Class},
    site::Site,
};

/// By which slot a task waits in the fast path.
pub const FAST_SLOT: Slot = Slot(0);

/// How a step goes on after a poll.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum After {
    /// The task took another message, and is to be polled again.
    Took,
    /// The task waits to receive or to send a message: the step is over, and settled.
    Settled,
    /// The task does not take the fast path.
    Outside,
}

/// What the fast path has granted.
pub(in crate::world) enum Granted {
    Receive,
    /// `must_wake`: its readers have yet to be woken.
    Send {
        to: Object,
        must_wake: bool,
    },
}

/// The tables, while none keeps or notes anything.
pub(in crate::world) struct FastPath<'w> {
    pub(in crate::world) tasks: &'w mut Tasks,
    pub(in crate::world) mailboxes: &'w mut Table<Object, Mailbox>,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Mailbox {
    /// A history after this message was received from the mailbox with this name.
    #[inline(always)]
    pub(in crate::world) const fn after_receive(before: Fingerprint, name: u64, message: Fingerprint) -> Fingerprint {
        let kind = MailboxOp::Receive.order().1 << 8 | kind_of(Answer::Received(Message(0)));
        History::after(before, name, kind, Some(message))
    }
}

impl FastPath<'_> {
    /// The actor starts to wait for a message, if it waits for nothing else.
    #[inline(always)]
    pub(in crate::world) fn wait(self, from: Object, site: Site) -> Option<Slot> {
        let task = self.ledger.actor();
        let (state, mailbox) = (self.tasks.plain_mut(task), self.mailboxes.plain_mut(from));
        if state.in_use > 0 {
            return None;
        }
        state.insert(Op::Mailbox(from, MailboxOp::Receive), site);
        state.fast_path = mailbox.is_straight.then_some(from);
        mailbox.readers.push_unnoted(task);
        mailbox.reader = Some(task);
        Some(FAST_SLOT)
    }

    /// The actor has begun to wait for a send.
    #[inline(always)]
    pub(in crate::world) fn waits_to_send(self, to: Object) {
        let state = self.tasks.plain_mut(self.ledger.actor());
        state.fast_path = (state.in_use == 1 && self.mailboxes.unnoted(to).is_straight).then_some(to);
    }

    /// The first message of a mailbox, if only one task waits for it.
    #[inline(always)]
    fn first(&self, from: Object) -> Option<Queued> {
        let mailbox = self.mailboxes.unnoted(from);
        mailbox.queue.peek().messages.first_unnoted().copied().filter(|_| mailbox.readers.unnoted().len() == 1)
    }

    /// Grants a choice, if it is such an op and nobody gains or loses room by it.
    #[inline(always)]
    pub(in crate::world) fn grant(mut self, Choice { process, alternative }: Choice) -> Option<Granted> {
        // One that is of another execution has a fast path still.
        let state =
            self.tasks.unnoted_get(process).filter(|state| alternative < state.alternatives && state.is_live())?;
        let object = state.fast_path?;
        let (mailbox, assumptions) = (self.mailboxes.unnoted(object), &self.ledger.assumptions);
        // Movers and fairness ask who has competed for a channel.
        let is_followed = assumptions.has_movers() || assumptions.sees_heat();
        let buffer = mailbox.queue.peek();
        let is_bounded = buffer.is_bounded();
        if let Op::Mailbox(_, MailboxOp::Send(letter)) = state.pending[FAST_SLOT.index()].op {
            let is_plain = !is_followed && !mailbox.closed.peek() && (!is_bounded || buffer.room() > 1);
            return is_plain.then(|| self.grant_send(process, object, letter));
        }
        let first = self.first(object).filter(|_| !is_bounded || buffer.has_room() && !is_followed)?;
        self.begin_step(process);
        if is_bounded {
            self.mailboxes.unnoted(object).queue.vacate(&mut self.ledger.at(Place::object(object)));
        }
        self.receive(process, object, first, false);
        Some(Granted::Receive)
    }

    #[inline(always)]
    fn begin_step(&mut self, task: Process) {
        self.ledger.begin_grant();
        self.tasks.begin_step(task, self.ledger);
    }

    #[inline(always)]
    fn grant_send(&mut self, task: Process, to: Object, letter: Letter) -> Granted {
        self.begin_step(task);
        self.ledger.progress.steps += 1;
        let (mailbox, cx) = (self.mailboxes.plain_mut(to), &mut self.ledger.at(Place::object(to)));
        mailbox.writers.forget(task);
        mailbox.closed.refuses(false, cx);
        if mailbox.queue.peek().is_bounded() {
            mailbox.queue.occupy(cx);
        }
        let kind = Op::Mailbox(to, MailboxOp::Send(letter)).tag() << 8 | kind_of(Answer::Sent(Message(0)));
        let (message, must_wake) = self.push(to, letter.content, kind);
        self.tasks.plain_mut(task).grant(FAST_SLOT, Answer::Sent(message));
        Granted::Send { to, must_wake }
    }

    /// Takes the first message. Inside a step that is only done if it need not be a step of its own: says whether it was.
    #[inline(always)]
    fn receive(&mut self, task: Process, from: Object, first: Queued, is_inside: bool) -> bool {
        let (ledger, mut local) = (&mut *self.ledger, Fingerprint::default());
        if ledger.keeps_histories() {
            let history = ledger.histories.plain_mut(task);
            local = Mailbox::after_receive(history.local, ledger.names.object_short(from), first.id);
            if is_inside && ledger.assumptions.is_boundary(Point::Op(ledger.progress.name_of_point(local))) {
                return false;
            }
            history.local = local;
            ledger.histories.mark_dirty(task);
        }
        if is_inside {
            (ledger.inside, ledger.phase) = (Some(Point::Op(ledger.progress.name_of_point(local))), Phase::default());
        }
        ledger.progress.steps += 1;
        // A receive that waits reports nothing but to the recorders.
        let mailbox = self.mailboxes.plain_mut(from);
        mailbox.readers.reset();
        mailbox.queue.unreported().messages.drop_first_unnoted();
        self.mailboxes.mark_dirty(from);
        let state = self.tasks.plain_mut(task);
        debug_assert!(state.waits_in_fast_path(from), "changing a slot leaves the fast path");
        state.grant(FAST_SLOT, Answer::Received(first.message));
        state.pending[FAST_SLOT.index()].taken = Some(first);
        if !ledger.assumptions.boundaries.is_sampled {
            ledger.taken.push((from, first.id));
        }
        true
    }

    /// What comes after the actor was polled.
    #[inline(always)]
    pub(in crate::world) fn after_poll(mut self) -> After {
        let task = self.ledger.actor();
        let state = self.tasks.unnoted(task);
        let (Some(from), before) = (state.fast_path, state.alternatives) else { return After::Outside };
        debug_assert!(state.waits_in_fast_path(from), "nothing was granted that it has not looked at");
        let mailbox = self.mailboxes.unnoted(from);
        let buffer = mailbox.queue.peek();
        let sends = matches!(state.pending[FAST_SLOT.index()].op, Op::Mailbox(_, MailboxOp::Send(_)));
        let has_message = !sends && buffer.messages.first_unnoted().is_some();
        let now = u32::from(if sends {
            mailbox.closed.peek() || buffer.has_room()
        } else {
            has_message || mailbox.is_over_once_empty()
        });
        if has_message && !buffer.is_bounded() && state.handles == 0 && !self.tasks.are_many() {
            let may_split = self.ledger.assumptions.splits.may_split(Class::Ready);
            let Some(first) = self.first(from).filter(|_| !may_split) else { return After::Outside };
            if self.receive(task, from, first, true) {
                return After::Took;
            }
        }
        if now != before {
            self.tasks.plain_mut(task).alternatives = now;
            self.tasks.note_change(task, before, now, self.ledger);
        }
        After::Settled
    }

    /// Sends at once, if the mailbox is such a channel, unbounded and open. Says too whether its readers have yet to be woken.
    #[inline(always)]
    pub(in crate::world) fn send(mut self, to: Object, content: Content) -> Option<(Message, bool)> {
        let mailbox = self.mailboxes.unnoted(to);
        if !mailbox.is_straight || mailbox.closed.peek() || mailbox.queue.peek().is_bounded() {
            return None;
        }
        mailbox.closed.refuses(false, &mut self.ledger.at(Place::object(to)));
        Some(self.push(to, content, kind_now(MailboxOp::TrySend(None), Answer::Sent(Message(0)))))
    }

    /// The rest of a send, which the actor's history has as this `kind`.
    #[inline(always)]
    fn push(&mut self, to: Object, content: Content, kind: u64) -> (Message, bool) {
        let from = self.ledger.actor();
        self.mailboxes.unnoted(to).queue.offer(from, true, &mut self.ledger.at(Place::object(to)));
        let message = self.ledger.next_message();
        // Where no histories are kept, nothing asks what it is.
        let id = if self.ledger.keeps_histories() {
            observe_send(to, content.as_ref(), kind, self.ledger)
        } else {
            Fingerprint::default()
        };
        self.mailboxes.mark_dirty(to);
        let mailbox = self.mailboxes.plain_mut(to);
        let messages = &mut mailbox.queue.unreported().messages;
        messages.push_unnoted(Queued { message, arrival: message.0, sender: from, budget: BudgetId::TEST, id });
        let must_wake = match *mailbox.readers.unnoted() {
            // A task that can receive the first of a queue cannot do more because of another.
            _ if messages.len_unnoted() > 1 => false,
            [] => false,
            [reader] => !self.wake(reader),
            _ => true,
        };
        (message, must_wake)
    }

    /// The first message has come for a task that waits. Returns false if it does so outside the fast path.
    #[inline(always)]
    fn wake(&mut self, reader: Process) -> bool {
        let state = self.tasks.plain_mut(reader);
        if state.fast_path.is_none() || state.alternatives > 0 || reader == self.ledger.actor() {
            return false;
        }
        state.alternatives = 1;
        self.tasks.note_change(reader, 0, 1, self.ledger);
        true
    }
}

/// What a message is called that the actor has sent, and sees sent.
#[inline(never)]
fn observe_send(to: Object, content: Option<&Fingerprint>, kind: u64, ledger: &mut Ledger) -> Fingerprint {
    let (from, about) = (ledger.actor(), ledger.names.object_short(to));
    let history = ledger.histories.plain_mut(from);
    let id = content.copied().unwrap_or_else(|| history.origin(ledger.names.process_short(from), about));
    history.observe(about, kind, None);
    ledger.histories.mark_dirty(from);
    id
}
