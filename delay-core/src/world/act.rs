//! What a process does while it is polled: its immediate ops.
//!
//! The actor is never refreshed here: whether it can go on is settled at the end of its step.

use super::{
    World,
    access::Kind,
    journal::{Act, told},
    mailbox::{Mailbox, Queued},
    network::Fate,
    note_stale,
    op::{Immediate, Observation, Op, Pending},
    split::race::{Aspect, Use},
    step::{RECEIVE, RESERVE, SEND, kind_now},
};
use crate::{
    explorer::Event,
    ids::{Message, Object, Process},
    name::Point,
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::{Delivery, fault::Rule},
};

impl World {
    /// Creates a mailbox on behalf of the actor.
    pub fn create(&mut self, delivery: Delivery, capacity: u32, one_message: bool) -> Object {
        self.journal.note(|| Act::Create { delivery, capacity, one_message });
        if self.is_macro() && delivery == Delivery::Fifo && !one_message {
            (self.notes.fifo_in_macro, self.notes.must_stop) = (true, true);
        }
        let object = self.next_object();
        while self.mailboxes.len() <= object.index() {
            let next = Object::new(self.mailboxes.len() as u32);
            self.mailboxes.push(Mailbox::new(next, self.looked.clone()));
        }
        self.mailboxes[object.index()].reset(delivery, capacity);
        self.present_mailboxes.push(object);
        self.touch_mailbox_print(object);
        object
    }

    /// The name of the next object the actor creates.
    pub(super) fn next_object(&mut self) -> Object {
        let creator = self.actor;
        let history = &mut self.histories[creator.index()];
        let k = history.created;
        history.created += 1;
        self.touch_print(creator);
        self.names.object(creator, k)
    }

    /// An immediate op touched something other processes can see.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a few flags")]
    pub(super) fn shared_op(&mut self) {
        self.visible();
        self.notes.ops_in_step += 1;
    }

    /// Something happened that others can see, whether or not it is an op: the end of a channel, or of a process.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a few flags")]
    pub(super) fn visible(&mut self) {
        self.apart_from_inside();
    }

    /// What happens now must not happen in the step that the start, or the op, before it was taken into.
    #[inline]
    pub(super) fn apart_from_inside(&mut self) {
        if let Some(point) = self.inside {
            self.note_early(point);
        }
    }

    #[cold]
    fn note_early(&mut self, point: Point) {
        let first = *self.notes.early.get_or_insert(point);
        // The path is executed anew for the first: not once more for each task that was spawned with it.
        if first != point && self.first_poll && self.names.keeps_histories() && !self.journal.is_over {
            self.names.remember_apart(point);
        }
    }

    #[inline]
    pub(super) fn visible_on(&mut self, object: Object) {
        if !self.is_private(object) {
            self.visible();
        }
    }

    /// Its creator is still alone with it.
    #[inline]
    pub(super) fn is_private(&self, object: Object) -> bool {
        self.first_poll && self.names.of_object(object).0 == self.actor
    }

    #[inline(always)]
    #[expect(clippy::inline_always, reason = "a few flags")]
    pub(super) fn shared_op_on(&mut self, object: Object) {
        if !self.is_private(object) {
            self.shared_op();
        }
    }

    #[inline]
    pub(super) fn next_message(&mut self) -> Message {
        let message = Message(self.messages);
        self.messages += 1;
        message
    }

    /// What tells a value from others that goes to a mailbox or a store, by the short print of its name.
    #[inline]
    pub(super) fn value_print(
        &self,
        from: Process,
        to: impl FnOnce() -> u64,
        content: Option<Fingerprint>,
    ) -> Fingerprint {
        match content {
            Some(content) => content,
            None if self.names.keeps_histories() => self.origin_print(from, to()),
            None => Fingerprint::default(),
        }
    }

    #[inline(always)]
    #[expect(clippy::inline_always, reason = "asked with every message of which nothing is known")]
    pub(super) fn origin_print(&self, from: Process, to: u64) -> Fingerprint {
        #[cfg(feature = "test-hooks")]
        if self.masks(super::masked::Part::Origin) {
            return self.names.process_print(from);
        }
        // Pitfall B.13: an opaque value is named by its origin, what its sender had observed and where it sent it.
        self.histories[from.index()].origin(self.names.process_short(from), to)
    }

    /// A message is sent. It keeps its order among those of `sender`: the process itself, or an endpoint in its place.
    #[inline]
    pub(super) fn enqueue(
        &mut self,
        from: Process,
        sender: Process,
        to: Object,
        content: Option<Fingerprint>,
        rule: Rule,
        fate: Fate,
    ) -> Observation {
        let how = if self.assumes_movers() { self.use_of_send(sender, to) } else { Use::Write };
        self.uses(to, Aspect::Contents, how);
        let message = self.next_message();
        if self.is_lost(from, to) {
            return Observation::Lost(message);
        }
        let id = self.value_print(from, || self.names.object_short(to), content);
        self.follow_message(from, to, content, id);
        let queued = Queued { message, arrival: message.0, sender, rule, id };
        if fate == Fate::AheadOf(0) && !self.is_hostile() {
            self.arriving(to, from, &queued, |mailbox| mailbox.add(queued));
            return Observation::Sent(message);
        }
        self.enqueue_on_network(fate, to, queued)
    }

    fn enqueue_on_network(&mut self, fate: Fate, to: Object, queued: Queued) -> Observation {
        let message = queued.message;
        let is_lost = self.meet(fate, to, queued);
        if is_lost { Observation::Lost(message) } else { Observation::Sent(message) }
    }

    /// A message arrives at a mailbox.
    pub(super) fn arrive(&mut self, to: Object, queued: Queued, ahead_of: u32) {
        let from = self.names.holder(queued.sender);
        self.arriving(to, from, &queued, |mailbox| mailbox.insert_ahead_of(queued, ahead_of));
    }

    #[inline]
    fn arriving(&mut self, to: Object, from: Process, queued: &Queued, put: impl FnOnce(&mut Mailbox)) {
        self.touch_arrival(to, queued);
        let mailbox = &mut self.mailboxes[to.index()];
        put(mailbox);
        let reader = mailbox.reader;
        note_stale(&mut mailbox.stale, &mut self.stale_mailboxes, to);
        if mailbox.is_waited_for() {
            self.refresh_after_arrival(to);
        }
        if self.tells_sent
            && let Some(reader) = reader
        {
            self.events.push(Event::Sent { from, to: reader });
        }
    }

    #[inline]
    fn enqueue_now(&mut self, to: Object, content: Option<Fingerprint>) -> Immediate {
        if self.is_crashing() && self.is_draining() {
            return Immediate::Done(self.next_message());
        }
        match self.enqueue(self.actor, self.actor, to, content, Rule::TEST, Fate::AheadOf(0)) {
            Observation::Sent(message) => Immediate::Done(message),
            _ => crate::bug!("only messages of a network are lost"),
        }
    }

    /// Sends without waiting.
    #[cfg_attr(
        not(debug_assertions),
        inline(always),
        expect(clippy::inline_always, reason = "the fast path, and else a call")
    )]
    pub fn send_now(&mut self, to: Object, content: Option<Fingerprint>) -> Immediate {
        match self.send_in_fast_path(to, content.as_ref()) {
            Some(message) => Immediate::Done(message),
            None => self.send_outside(to, content),
        }
    }

    fn send_outside(&mut self, to: Object, content: Option<Fingerprint>) -> Immediate {
        self.journal.note(|| Act::SendNow(to, content));
        self.shared_op_on(to);
        self.touch_room(to);
        self.touch_room_now(to);
        self.asks_for_room(to);
        let mailbox = &self.mailboxes[to.index()];
        // What a destructor says while its node crashes is not said.
        let result = if mailbox.closed || self.is_crashing() && !self.is_draining() {
            Immediate::Closed
        } else if !mailbox.has_room() {
            Immediate::Full
        } else {
            self.enqueue_now(to, content)
        };
        self.observe_immediate(SEND, to, result, None);
        self.journal.note(|| Act::Answered(told(result)));
        result
    }

    /// The actor wants room in a mailbox, and would not wait for it.
    fn asks_for_room(&mut self, to: Object) {
        let mailbox = &self.mailboxes[to.index()];
        if mailbox.closed {
            self.uses(to, Aspect::Receivers, Use::Settled);
        } else if mailbox.capacity != u32::MAX {
            self.uses(to, Aspect::Room, Use::Write);
            self.uses(to, Aspect::Receivers, Use::Read);
        }
    }

    /// Takes a permit without waiting.
    ///
    /// # Errors
    /// Why there is none.
    pub fn reserve_now(&mut self, to: Object) -> Result<(), Immediate> {
        self.journal.note(|| Act::ReserveNow(to));
        self.touch_object(to, Kind::Write);
        self.touch_room_now(to);
        self.asks_for_room(to);
        self.shared_op_on(to);
        let actor = self.actor;
        let mailbox = &mut self.mailboxes[to.index()];
        let refused = match (mailbox.closed, mailbox.has_room()) {
            (true, _) => Immediate::Closed,
            (false, false) => Immediate::Full,
            (false, true) => {
                mailbox.reserved += 1;
                self.touch_mailbox_print(to);
                self.refresh_waiting(to);
                self.observe(actor, Op::Reserve(to), Observation::Done, None);
                self.journal.note(|| Act::Answered(0));
                return Ok(());
            }
        };
        self.observe_immediate(RESERVE, to, refused, None);
        self.journal.note(|| Act::Answered(told(refused)));
        Err(refused)
    }

    /// Sends through a permit granted before.
    pub fn send_reserved(&mut self, to: Object, content: Option<Fingerprint>) -> Immediate {
        self.journal.note(|| Act::SendReserved(to, content));
        self.touch_object(to, Kind::Write);
        self.mailboxes[to.index()].reserved -= 1;
        self.shared_op_on(to);
        let result = self.enqueue_now(to, content);
        self.observe_immediate(SEND, to, result, None);
        result
    }

    /// Gives a permit back unused.
    pub fn release(&mut self, object: Object) {
        self.journal.note(|| Act::Release(object));
        self.give_back(object);
    }

    /// Room that was granted is free again.
    pub(super) fn give_back(&mut self, object: Object) {
        self.touch_object(object, Kind::Write);
        self.uses(object, Aspect::Room, Use::Give);
        if !self.mailboxes[object.index()].has_room() {
            self.frees_room(object);
        }
        self.uses(object, Aspect::Senders, Use::Give);
        self.visible_on(object);
        let mailbox = &mut self.mailboxes[object.index()];
        // A permit may be dropped with its execution, while the World stands elsewhere.
        mailbox.reserved = mailbox.reserved.saturating_sub(1);
        self.touch_mailbox_print(object);
        self.refresh_waiting(object);
    }

    /// Receives the oldest message without waiting.
    pub fn receive_now(&mut self, from: Object) -> Immediate {
        self.journal.note(|| Act::ReceiveNow(from));
        self.shared_op_on(from);
        self.note_look(from);
        if self.mailboxes[from.index()].alternatives() > 1 {
            // The order of arrival decides, which the fingerprint leaves out where every message can be received.
            self.names.remember_arrival(from);
        }
        self.touch_order(from);
        let taken = self.take(from, 0, |_| ());
        if let Some(queued) = &taken {
            self.touch_taking(from, queued, false);
            // On a network a later message may overtake this one.
            let how = if self.mailboxes[from.index()].is_networked { Use::Read } else { Use::Settled };
            self.uses(from, Aspect::Contents, how);
        } else {
            self.touch_object(from, Kind::Miss);
            self.uses(from, Aspect::Contents, Use::Read);
            self.uses(from, Aspect::Senders, Use::Read);
        }
        let (result, seen) = match taken {
            Some(queued) => (Immediate::Done(queued.message), queued.id),
            None if self.mailboxes[from.index()].is_over() => (Immediate::Closed, Fingerprint::default()),
            None => (Immediate::Empty, Fingerprint::default()),
        };
        #[cfg(feature = "test-hooks")]
        if result == Immediate::Empty && self.masks(super::masked::Part::Empty) {
            return result;
        }
        // Pitfall B.10: finding nothing is an observation too.
        self.observe_immediate(RECEIVE, from, result, Some(seen));
        let seen = self.local_of(self.actor);
        self.journal.note(|| Act::Answered(seen.short()));
        result
    }

    #[inline]
    fn observe_immediate(&mut self, op: u64, object: Object, result: Immediate, seen: Option<Fingerprint>) {
        if !self.names.keeps_histories() {
            return;
        }
        let about = self.names.object_short(object);
        self.observe_of_kind(self.actor, about, op << 8 | kind_now(result), seen);
    }

    /// The future of the actor depends only on `state`: its history is forgotten.
    ///
    /// Returns false, and changes nothing, if another op of the process is pending: that op is part of its state too.
    pub fn checkpoint(&mut self, state: Fingerprint) -> bool {
        self.journal.note(|| Act::Checkpoint(state));
        let is_its_own = |pending: &Pending| pending.is_in_use() && !matches!(pending.op, Op::Cancel | Op::Woken);
        if self.processes[self.actor.index()].pending.iter().any(is_its_own) {
            return false;
        }
        self.histories[self.actor.index()].local = state;
        self.histories[self.actor.index()].has_forgotten = true;
        self.notes.forgotten |= self.choices > 0;
        self.follow_value(state);
        let actor = self.actor;
        self.touch_print(actor);
        true
    }

    /// The seed of the actor's next random draw: a function of its name and how often it drew, not a choice.
    pub fn draw(&mut self, seed: u64) -> u64 {
        self.journal.note(|| Act::Draw(seed));
        self.draws();
        let actor = self.actor;
        let history = &mut self.histories[actor.index()];
        let number = history.drawn;
        history.drawn += 1;
        self.touch_print(actor);
        let name = self.names.process_print(actor);
        Fingerprint::of(Domain::Draw).and(name).with(seed).with(u64::from(number)).short()
    }

    /// Tells the explorer what the program said.
    pub fn call(&mut self, process: Process, value: u32) {
        self.journal.note(|| Act::Call(process, value));
        self.events.push(Event::Call { process, value });
    }
}
