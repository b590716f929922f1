//! The [cell](super) that holds the messages of a mailbox and its free capacity.

use super::{Cx, Effects, Look, Var, Waiter, verb::Verb};
use crate::{
    ids::{Message, Object, Process},
    world::{
        assume::aspect::{CONTENTS, OUTBOX, ROOM},
        op::{Place, Reception},
        record::{
            access::{Access, Kind},
            messages::Messages,
            read_set::{Queued, ReadSet},
            undo::clone_in_place,
        },
    },
};
use delay_formats::settings::Delivery;

/// The delivery decides which messages a receive may take; each is an alternative of the receive, in order of arrival.
#[derive(Debug, Hash)]
pub(in crate::world) struct Buffer {
    pub(in crate::world) delivery: Delivery,
    /// `u32::MAX` if unbounded.
    pub(in crate::world) capacity: u32,
    pub(in crate::world) messages: Messages,
    /// Room held by permits that were granted and not used yet.
    pub(in crate::world) reserved: u32,
    /// The eager sends that wait for room, oldest first, by task and mark: room that comes free is theirs, in that order. A lazy send
    /// counts as not polled yet.
    pub(in crate::world) backlog: Vec<(Process, u64)>,
}

/// The messages are its contents, and its room is an aspect of its own.
#[derive(Debug, Hash)]
pub(in crate::world) struct Queue(Var<Buffer, ROOM>);

clone_in_place!(Buffer: delivery, capacity, messages, reserved, backlog);
clone_in_place!(Queue: 0);

impl Queue {
    pub(in crate::world) fn new(object: Object, read_set: ReadSet) -> Self {
        let messages = Messages::new(object, read_set);
        Self(Var::new(Buffer {
            delivery: Delivery::Fifo,
            capacity: u32::MAX,
            messages,
            reserved: 0,
            backlog: Vec::new(),
        }))
    }

    #[inline(always)]
    pub(in crate::world) fn peek(&self) -> &Buffer {
        self.0.peek()
    }

    /// For what is no op or has reported already: a new mailbox, undo, a cached print, the fast path.
    #[inline(always)]
    pub(in crate::world) fn unreported(&mut self) -> &mut Buffer {
        self.0.open()
    }

    /// For the readiness of a receive.
    #[inline(always)]
    pub(in crate::world) fn look(&self, look: &mut Look) -> &Buffer {
        look.at(CONTENTS, Kind::Await);
        self.peek()
    }

    pub(in crate::world) fn count(&self, cx: &mut Cx<'_>) -> u32 {
        cx.report(&self.0, CONTENTS, Verb::Look);
        self.peek().len()
    }

    pub(in crate::world) fn room(&self, cx: &mut Cx<'_>) -> u32 {
        cx.report(&self.0, ROOM, Verb::Look);
        self.peek().room()
    }

    /// The actor sees a number that is kept elsewhere.
    pub(in crate::world) fn consult(&self, cx: &mut Cx<'_>) {
        self.0.consult(cx);
    }

    /// Whether there is room, for an op that would not wait for it.
    #[inline]
    pub(in crate::world) fn claim(&self, cx: &mut Cx<'_>) -> bool {
        if self.peek().is_bounded() {
            cx.report(&self.0, ROOM, Verb::Claim);
        }
        self.peek().has_room()
    }

    /// The actor begins to wait for room.
    #[inline]
    pub(in crate::world) fn want_room(cx: &mut Cx<'_>) {
        let mut look = Look::default();
        look.at(ROOM, Kind::Miss);
        cx.probe(look, super::Probe::Wanted);
    }

    /// A send that waited takes its room, or queues up for it.
    #[inline]
    pub(in crate::world) fn occupy(&mut self, cx: &mut Cx<'_>) -> &mut Vec<(Process, u64)> {
        cx.report(&self.0, ROOM, Verb::Occupy);
        &mut self.0.open().backlog
    }

    /// One that queued up is performed, or given up.
    pub(in crate::world) fn leave_backlog(&mut self, place: usize, cx: &mut Cx<'_>) {
        self.0.give(cx).backlog.remove(place);
    }

    /// The op at this place in the backlog has moved to another task.
    pub(in crate::world) fn rename(&mut self, place: usize, waiter: Waiter, cx: &mut Cx<'_>) {
        self.0.own(cx).backlog[place] = (waiter.task, waiter.mark);
    }

    /// Takes a permit that was waited for.
    pub(in crate::world) fn reserve(&mut self, cx: &mut Cx<'_>) {
        self.0.take(cx).reserved += 1;
    }

    /// Turns a permit into room for a message.
    pub(in crate::world) fn spend(&mut self, cx: &mut Cx<'_>) {
        self.0.exclusive(cx).reserved -= 1;
    }

    /// Gives one back unused.
    pub(in crate::world) fn release(&mut self, cx: &mut Cx<'_>) {
        let buffer = self.0.give(cx);
        if !buffer.has_room() {
            cx.effects.add(Effects::ROOM);
        }
        // A permit may be dropped with its execution, while the World stands elsewhere.
        buffer.reserved = buffer.reserved.saturating_sub(1);
    }

    /// For an op that was reported and is completed or taken back, and for what the network does.
    pub(in crate::world) fn amend(&mut self, cx: &mut Cx<'_>) -> &mut Buffer {
        self.0.amend(cx)
    }

    /// A message of this sender is sent. `is_ordered`: its place among all others is decided now. Only movers gain if it is not.
    #[inline(always)]
    pub(in crate::world) fn offer(&self, sender: Process, is_ordered: bool, cx: &mut Cx<'_>) {
        let has_movers = cx.ledger.assumptions.has_movers();
        if is_ordered || !has_movers {
            cx.report(&self.0, CONTENTS, Verb::Offer);
        } else {
            cx.report(&self.0, CONTENTS, Verb::Post);
        }
        if has_movers && self.peek().delivery == Delivery::PerSender {
            // Several tasks may send from one endpoint.
            let outbox = sender.endpoint().map_or(Place::process(sender), Place::object);
            cx.ledger.at(outbox).report(&self.0, OUTBOX, Verb::Follow);
        }
    }

    /// Queues the message ahead of `ahead_of` others. `is_placed` is true if its position was a choice.
    #[inline]
    pub(in crate::world) fn arrive(&mut self, message: Queued, ahead_of: u32, is_placed: bool, cx: &mut Cx<'_>) {
        if cx.effects.has(Effects::ARRIVAL) {
            cx.effects.add(Effects::TWICE);
        }
        if cx.report(&self.0, CONTENTS, Verb::Arrive) && cx.ledger.recorder.accesses.is_wanted {
            self.note_arrival(&message, is_placed, cx);
        }
        self.0.open().insert(message, ahead_of);
    }

    #[cold]
    fn note_arrival(&self, &Queued { message, sender, .. }: &Queued, is_placed: bool, cx: &mut Cx<'_>) {
        let Buffer { delivery, capacity, .. } = *self.peek();
        let kind = match delivery {
            _ if is_placed => Kind::Write,
            Delivery::Fifo => Kind::Send,
            Delivery::PerSender | Delivery::Unordered => Kind::Post,
        };
        let capacity = if capacity == u32::MAX { 0 } else { capacity };
        let (accesses, ordered_by) =
            (&mut cx.ledger.recorder.accesses, (delivery == Delivery::PerSender).then_some(sender));
        accesses.list.push(Access { place: cx.place, kind, message: Some(message), capacity, ordered_by });
        if let Some(endpoint) = ordered_by.and_then(Process::endpoint) {
            accesses.push(Place::outbox(endpoint), Kind::Write);
        }
    }

    /// Takes the message behind an alternative of a receive that waited.
    #[inline(always)]
    pub(in crate::world) fn receive(&mut self, alternative: u32, cx: &mut Cx<'_>) -> Option<Queued> {
        let taken = self.take(alternative, cx)?;
        let kind = if self.peek().delivery == Delivery::Fifo { Kind::Receive } else { Kind::Pick };
        if cx.report(&self.0, CONTENTS, Verb::Receive) {
            Self::note_taking(taken.message, kind, cx);
        }
        Some(taken)
    }

    /// Takes the oldest without waiting.
    pub(in crate::world) fn try_receive(&mut self, may_be_overtaken: bool, cx: &mut Cx<'_>) -> Option<Queued> {
        let Some(taken) = self.take(0, cx) else {
            cx.report(&self.0, CONTENTS, Verb::Miss);
            return None;
        };
        if cx.report(&self.0, CONTENTS, if may_be_overtaken { Verb::TakeAny } else { Verb::TakeFirst }) {
            Self::note_taking(taken.message, Kind::TakeNow, cx);
        }
        Some(taken)
    }

    #[inline(always)]
    fn take(&mut self, alternative: u32, cx: &mut Cx<'_>) -> Option<Queued> {
        let buffer = self.0.open();
        let had_room = buffer.has_room();
        let taken = match buffer.delivery {
            Delivery::Fifo => buffer.messages.pop_front(),
            Delivery::Unordered => buffer.messages.remove(alternative as usize),
            Delivery::PerSender => buffer.messages.take_head(alternative),
        }?;
        if buffer.is_bounded() {
            self.vacate(cx);
            cx.effects.add(if had_room { Effects::NONE } else { Effects::ROOM });
        }
        Some(taken)
    }

    /// A message leaves a bounded queue.
    #[inline(always)]
    pub(in crate::world) fn vacate(&self, cx: &mut Cx<'_>) {
        cx.report(&self.0, ROOM, Verb::Vacate);
    }

    #[inline]
    fn note_taking(message: Message, kind: Kind, cx: &mut Cx<'_>) {
        let accesses = &mut cx.ledger.recorder.accesses;
        if accesses.is_wanted {
            accesses.list.push(Access { message: Some(message), ..Access::new(cx.place, kind) });
        }
    }

    /// The receiver is closed, and may still take these.
    pub(in crate::world) fn seal(&self, cx: &mut Cx<'_>) {
        cx.report(&self.0, CONTENTS, Verb::Seal);
    }

    /// The receiver is dropped, and the queued messages with it.
    pub(in crate::world) fn discard(&mut self, reception: Reception, cx: &mut Cx<'_>) {
        let races = reception == Reception::Open && !self.peek().messages.is_empty();
        cx.report(&self.0, CONTENTS, if races { Verb::Discard } else { Verb::Clear });
        if races && self.peek().is_bounded() {
            cx.report(&self.0, ROOM, Verb::Vacate);
        }
        self.0.open().messages.clear();
    }
}

impl Buffer {
    #[inline]
    pub(in crate::world) fn len(&self) -> u32 {
        self.messages.len() as u32
    }

    #[inline(always)]
    pub(in crate::world) fn is_bounded(&self) -> bool {
        self.capacity != u32::MAX
    }

    /// One without bounds is not asked how much it holds.
    #[inline]
    pub(in crate::world) fn has_room(&self) -> bool {
        !self.is_bounded() || self.room() > 0
    }

    #[inline(always)]
    pub(in crate::world) fn room(&self) -> u32 {
        self.unused().saturating_sub(self.backlog.len() as u32)
    }

    /// The room, with what belongs to the backlog.
    #[inline]
    pub(in crate::world) fn unused(&self) -> u32 {
        self.capacity.saturating_sub(self.len()).saturating_sub(self.reserved)
    }

    /// How many messages a receive can choose from, if there are any.
    #[inline(always)]
    pub(in crate::world) fn takeable(&self) -> u32 {
        match self.delivery {
            Delivery::Fifo => 1,
            Delivery::Unordered => self.len(),
            Delivery::PerSender => self.messages.senders(),
        }
    }

    /// The positions of the messages that a receive can take, in the order of the receive's alternatives.
    pub(in crate::world) fn heads(&self) -> impl Iterator<Item = usize> {
        let count =
            if self.delivery == Delivery::Fifo { usize::from(!self.messages.is_empty()) } else { self.messages.len() };
        (0..count).filter(|place| self.is_takeable(*place))
    }

    pub(in crate::world) fn is_takeable(&self, place: usize) -> bool {
        match self.delivery {
            Delivery::Fifo => place == 0,
            Delivery::Unordered => true,
            Delivery::PerSender => self.messages.is_head(place),
        }
    }

    /// Whether a message of a sender comes after one that was sent before it.
    fn stays_behind(&self, sender: Process, earlier: &Queued) -> bool {
        self.delivery == Delivery::Fifo || self.delivery == Delivery::PerSender && earlier.sender == sender
    }

    /// How many messages, from the end, one more of this sender may be received before.
    pub(in crate::world) fn passable(&self, sender: Process) -> u32 {
        self.messages.iter().rev().take_while(|queued| !self.stays_behind(sender, queued)).count() as u32
    }

    /// Whether a message that was held back may still be received before another.
    pub(in crate::world) fn may_pass(&self, late: &Queued, other: &Queued) -> bool {
        other.message.0 > late.message.0 || !self.stays_behind(late.sender, other)
    }

    /// Arrivals go on rising along the queue.
    #[inline]
    fn insert(&mut self, message: Queued, ahead_of: u32) {
        if ahead_of > 0 {
            let (at, mut arrival) = (self.messages.len().saturating_sub(ahead_of as usize), message.arrival);
            for queued in self.messages.range_mut(at..).rev() {
                std::mem::swap(&mut arrival, &mut queued.arrival);
            }
            return self.messages.insert(at, Queued { arrival, ..message });
        }
        if self.delivery == Delivery::PerSender {
            self.messages.comes_from(message.sender);
        }
        self.messages.push_back(message);
    }

    /// Puts a message back where it was, by its arrival. Its own number would not do for one that was held back or duplicated.
    pub(in crate::world) fn put_back(&mut self, message: Queued) {
        let at = self.messages.iter().position(|other| other.arrival > message.arrival).unwrap_or(self.messages.len());
        self.messages.insert(at, message);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::{hash::Fingerprint, settings::fault::BudgetId};

    #[test]
    fn a_message_goes_back_where_it_arrived() {
        let mut queue = Queue::new(Object::new(0), ReadSet::default());
        let buffer = queue.unreported();
        // Message 0 was held back, message 1 duplicated.
        for (message, arrival) in [(1, 1), (2, 2), (0, 3), (1, 4)] {
            let (sender, budget, id) = (Process::BODY, BudgetId::TEST, Fingerprint::default());
            buffer.insert(Queued { message: Message(message), arrival, sender, budget, id }, 0);
        }
        for place in 0..4 {
            let taken = buffer.messages.remove(place).expect("four are queued");
            buffer.put_back(taken);
            assert_eq!(buffer.messages.iter().map(|queued| queued.arrival).collect::<Vec<u32>>(), [1, 2, 3, 4]);
        }
        let takeable = |delivery| Buffer { delivery, ..buffer.clone() }.takeable();
        assert_eq!([Delivery::Fifo, Delivery::PerSender, Delivery::Unordered].map(takeable), [1, 1, 4]);
    }
}
