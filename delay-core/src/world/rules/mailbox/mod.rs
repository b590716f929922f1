//! A mailbox: the queue behind a channel, a oneshot or a network endpoint. It holds the ids of messages only.

pub(crate) mod contents;
mod fast_path;
mod network;

use super::{faults::Environment, task::Tasks};
use crate::{
    ids::{Object, Process},
    name::Names,
    world::{
        assume::Assumption,
        cell::{Closed, Cx, Host, Look, Queue, Senders},
        op::{Answer, Content, Letter, MailboxOp, Reception},
        record::{
            Mask,
            read_set::{Line, Queued, ReadSet},
            undo::clone_in_place,
            waiters::Waiters,
        },
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint},
    settings::{Delivery, fault::Kind},
};
pub use fast_path::{After, FAST_SLOT};
pub(in crate::world) use fast_path::{FastPath, Granted};
use network::Fate;

#[derive(Debug)]
pub struct Mailbox {
    pub(in crate::world) queue: Queue,
    pub(in crate::world) senders: Senders,
    pub(in crate::world) closed: Closed,
    pub(in crate::world) host: Host,
    /// True if the mailbox is an endpoint of a network, which may inject faults into its messages.
    pub(in crate::world) is_networked: bool,
    /// True if the mailbox's messages can be duplicated.
    copies: bool,
    /// True if the mailbox is a FIFO channel: messages arrive as they are sent, and are received in that order.
    pub(in crate::world) is_straight: bool,
    /// The task that last waited to receive from it.
    pub(in crate::world) reader: Option<Process>,
    pub(in crate::world) readers: Waiters,
    /// Those that wait for room in it, or for its end.
    pub(in crate::world) writers: Waiters,
    /// Cached part of the state's fingerprint.
    pub(in crate::world) print: Fingerprint,
}

clone_in_place!(Mailbox: queue, senders, closed, host, is_networked, copies, is_straight, reader, readers, writers, print);

/// What a mailbox has around it.
pub(in crate::world) struct Around<'w> {
    pub(in crate::world) environment: &'w mut Environment,
    pub(in crate::world) tasks: &'w Tasks,
}

/// What tells the answers of ops that waited apart in a history.
#[inline(always)]
pub(in crate::world) const fn kind_of(answer: Answer) -> u64 {
    match answer {
        Answer::Sent(_) | Answer::Lost(_) => 2,
        Answer::Received(_) => 3,
        Answer::Closed => 4,
        Answer::Value(_) => 5,
        _ => 1,
    }
}

/// The same of an op that does not wait, with its tag.
#[inline(always)]
const fn kind_now(op: MailboxOp, answer: Answer) -> u64 {
    op.order().1 << 8
        | match answer {
            Answer::Sent(_) | Answer::Received(_) => 6,
            Answer::Closed => 7,
            Answer::Empty => 8,
            Answer::Full => 9,
            _ => 1,
        }
}

impl Mailbox {
    pub(in crate::world) fn blank(object: Object, read_set: &ReadSet) -> Self {
        Self {
            queue: Queue::new(object, read_set.clone()),
            senders: Senders::ONE,
            closed: Closed::default(),
            host: Host::default(),
            is_networked: false,
            copies: false,
            is_straight: true,
            reader: None,
            readers: Waiters::new(Line::readers(object), read_set.clone()),
            writers: Waiters::new(Line::writers(object), read_set.clone()),
            print: Fingerprint::default(),
        }
    }

    /// Makes it new, and keeps its allocations.
    pub(in crate::world) fn reset(&mut self, delivery: Delivery, capacity: u32) {
        let Self { queue, senders, closed, host, is_networked, copies, is_straight, reader, readers, writers, print } =
            self;
        let buffer = queue.unreported();
        (buffer.delivery, buffer.capacity, buffer.reserved) = (delivery, capacity, 0);
        buffer.messages.clear();
        buffer.backlog.clear();
        (*senders, *closed, *host, *print) = (Senders::ONE, Closed::default(), Host::default(), Fingerprint::default());
        (*is_networked, *copies, *reader) = (false, false, None);
        *is_straight = delivery == Delivery::Fifo;
        readers.reset();
        writers.reset();
    }

    /// `u32::MAX` if unbounded.
    pub fn capacity(&self) -> u32 {
        self.queue.peek().capacity
    }

    /// Whether it has a bound, and a sender waits.
    pub fn has_writers(&self) -> bool {
        self.queue.peek().is_bounded() && !self.writers.all().is_empty()
    }

    /// The node that it was bound on.
    #[inline]
    pub fn node(&self) -> Option<Process> {
        self.host.peek().1
    }

    #[inline]
    pub(in crate::world) fn delivery(&self) -> Delivery {
        self.queue.peek().delivery
    }

    /// Whether nothing can come once it is empty. Not so while a permit is out: it may still send.
    #[inline(always)]
    fn is_over_once_empty(&self) -> bool {
        (self.senders.peek_gone() | self.closed.peek()) && self.queue.peek().reserved == 0
    }

    /// How many messages a receive can choose from; 1 where all it can see is the end.
    #[inline(always)]
    pub(in crate::world) fn receivable(&self, look: &mut Look) -> u32 {
        // Only the receiver closes it, and a permit that is given back reports to the senders.
        let (buffer, _) = (self.queue.look(look), self.senders.look(look));
        if buffer.messages.is_empty() { u32::from(self.is_over_once_empty()) } else { buffer.takeable() }
    }

    /// In how many ways an op of this task can be granted; 0 if it is blocked. Those of a receive are what it may take, then what may
    /// happen to that.
    #[inline(always)]
    pub(in crate::world) fn alternatives(
        &self,
        op: &MailboxOp,
        task: Process,
        environment: &Environment,
        look: &mut Look,
    ) -> u32 {
        match op {
            MailboxOp::Receive if self.is_networked || environment.plan.is_carried() => {
                self.receivable(look) + self.mishaps(environment)
            }
            MailboxOp::Receive => self.receivable(look),
            MailboxOp::Send(letter) if self.decides_at_send(environment) && !self.closed.peek() => {
                self.count_fates(task, letter, environment)
            }
            MailboxOp::Closed => u32::from(self.closed.look(false, look)),
            _ => u32::from(self.closed.look(true, look) || self.queue.peek().has_room()),
        }
    }

    #[inline(never)]
    fn count_fates(&self, task: Process, letter: &Letter, environment: &Environment) -> u32 {
        self.fates(letter.by.unwrap_or(task), letter.budget, environment).count() as u32
    }

    /// The actor begins to wait for an op.
    #[inline(always)]
    pub(in crate::world) fn begin_wait(&mut self, op: &MailboxOp, cx: &mut Cx<'_>) {
        if matches!(op, MailboxOp::Receive) {
            self.reader = Some(cx.actor());
        } else if matches!(op, MailboxOp::Reserve) || matches!(op, MailboxOp::Send(_)) && self.queue.peek().is_bounded()
        {
            Queue::want_room(cx);
        }
        self.line(op).push(cx.actor());
    }

    /// The tasks that wait for such an op.
    #[inline(always)]
    pub(in crate::world) fn line(&mut self, op: &MailboxOp) -> &mut Waiters {
        if matches!(op, MailboxOp::Receive) { &mut self.readers } else { &mut self.writers }
    }

    /// Grants a receive. Says too which message it took.
    #[inline(always)]
    pub(in crate::world) fn receive(&mut self, alternative: u32, cx: &mut Cx<'_>) -> (Answer, Option<Queued>) {
        self.readers.forget(cx.actor());
        let Some(taken) = self.queue.receive(alternative, cx) else {
            // Once it is closed, the receive has not waited for any sender to go.
            if self.closed.peek() {
                self.closed.awaited(cx);
            } else {
                self.senders.see_over(cx);
            }
            return (Answer::Closed, None);
        };
        let object = cx.object();
        cx.ledger().taken.push((object, taken.id));
        (Answer::Received(taken.message), Some(taken))
    }

    /// Grants another op that waits.
    #[inline]
    pub(in crate::world) fn grant(
        &mut self,
        op: &MailboxOp,
        alternative: u32,
        around: Around<'_>,
        cx: &mut Cx<'_>,
    ) -> Answer {
        let task = cx.actor();
        self.writers.forget(task);
        if matches!(op, MailboxOp::Closed) {
            self.closed.awaited(cx);
            return Answer::Closed;
        }
        if self.closed.refuses(false, cx) {
            if matches!(op, MailboxOp::Send(_))
                && around.environment.plan.is_macro()
                && self.is_networked
                && self.node().is_none()
            {
                // The other order of the race in `drop_receiver`.
                cx.refute(Assumption::FaultsAtReceive);
            }
            return Answer::Closed;
        }
        let MailboxOp::Send(letter) = *op else {
            self.queue.reserve(cx);
            return Answer::Done;
        };
        if self.queue.peek().is_bounded() {
            self.queue.occupy(cx);
        }
        let fate = if self.decides_at_send(around.environment) {
            let fate =
                self.fates(letter.by.unwrap_or(task), letter.budget, around.environment).nth(alternative as usize);
            fate.unwrap_or_else(|| crate::bug!("a send has no alternative {alternative}"))
        } else {
            Fate::AheadOf(0)
        };
        self.send(task, letter, fate, around, cx)
    }

    /// An op that does not wait, and concerns no other mailbox.
    #[inline(always)]
    pub(in crate::world) fn apply(&mut self, op: MailboxOp, around: Around<'_>, cx: &mut Cx<'_>) -> Answer {
        match op {
            MailboxOp::TrySend(content) => return self.try_send(content, around, cx),
            MailboxOp::TryReserve => return self.try_reserve(cx),
            MailboxOp::SendReserved(content) => {
                self.queue.spend(cx);
                let answer = self.send_now(content, around, cx);
                return Self::observed(op, answer, None, cx);
            }
            MailboxOp::Release => self.release(cx),
            MailboxOp::TryReceive => return self.try_receive(around.environment, cx),
            MailboxOp::Close => {
                self.queue.seal(cx);
                self.closed.set(Reception::Open, true, cx);
            }
            MailboxOp::DropReceiver(reception) => return self.drop_receiver(reception, &around, cx).into(),
            MailboxOp::AddSender => self.senders.add(cx),
            MailboxOp::DropSender => _ = self.senders.remove(cx),
            MailboxOp::JoinNetwork(copies) => self.join_network(copies, around.environment, cx),
            _ => return self.look(op, cx),
        }
        Answer::Done
    }

    #[inline(never)]
    fn look(&self, op: MailboxOp, cx: &mut Cx<'_>) -> Answer {
        let seen = match op {
            MailboxOp::Room => self.queue.room(cx).into(),
            MailboxOp::Len => self.queue.count(cx).into(),
            MailboxOp::IsEmpty => (self.queue.count(cx) == 0).into(),
            MailboxOp::Senders => self.senders.count(cx),
            MailboxOp::HasSenders => self.senders.any(cx).0.into(),
            MailboxOp::IsClosed => self.closed.is_set(cx).into(),
            MailboxOp::IsOver => (self.senders.any(cx).1 | self.closed.is_set(cx)).into(),
            MailboxOp::See(number) => {
                cx.force_live(LiveOnlyReason::Looks);
                self.queue.consult(cx);
                number
            }
            op => crate::bug!("the door performs {op:?}"),
        };
        let name = cx.names().object_print(cx.object());
        cx.ledger().observe_number(name, seen);
        Answer::Value(seen)
    }

    /// The actor observes the answer of an op that does not wait.
    #[inline(always)]
    fn observed(op: MailboxOp, answer: Answer, seen: Option<Fingerprint>, cx: &mut Cx<'_>) -> Answer {
        let (actor, about) = (cx.actor(), cx.names().object_short(cx.object()));
        cx.ledger().observe(actor, about, kind_now(op, answer), seen);
        answer
    }

    /// Why an op that would not wait for room gets none.
    #[inline]
    fn refusal(&self, cx: &mut Cx<'_>) -> Option<Answer> {
        let is_bounded = self.queue.peek().is_bounded();
        if is_bounded && cx.ledger().recorder.accesses.is_wanted {
            cx.ledger().recorder.accesses.refuse("try_send or try_reserve on a bounded channel");
        }
        if self.closed.refuses(is_bounded, cx) {
            Some(Answer::Closed)
        } else {
            (!self.queue.claim(cx)).then_some(Answer::Full)
        }
    }

    #[inline]
    fn try_send(&mut self, content: Content, around: Around<'_>, cx: &mut Cx<'_>) -> Answer {
        let answer = match self.refusal(cx) {
            // What a destructor says while its node crashes is not said.
            _ if around.environment.nodes.is_crashing && !cx.ledger().is_draining => Answer::Closed,
            Some(refusal) => refusal,
            None => self.send_now(content, around, cx),
        };
        Self::observed(MailboxOp::TrySend(None), answer, None, cx)
    }

    fn try_reserve(&mut self, cx: &mut Cx<'_>) -> Answer {
        let answer = self.refusal(cx).unwrap_or_else(|| {
            self.queue.amend(cx).reserved += 1;
            cx.ledger().commit();
            Answer::Value(1)
        });
        Self::observed(MailboxOp::TryReserve, answer, None, cx)
    }

    pub(in crate::world) fn release(&mut self, cx: &mut Cx<'_>) {
        self.queue.release(cx);
        self.senders.release(cx);
    }

    #[inline]
    fn send_now(&mut self, content: Content, around: Around<'_>, cx: &mut Cx<'_>) -> Answer {
        if around.environment.nodes.is_crashing && cx.ledger().is_draining {
            return Answer::Sent(cx.ledger().next_message());
        }
        self.deliver(cx.actor(), Letter::of(content), around, cx)
    }

    /// Sends a message whose room is certain, and to which nothing is chosen to happen now.
    #[inline]
    pub(in crate::world) fn deliver(
        &mut self,
        from: Process,
        letter: Letter,
        around: Around<'_>,
        cx: &mut Cx<'_>,
    ) -> Answer {
        self.send(from, letter, Fate::AheadOf(0), around, cx)
    }

    fn send(&mut self, from: Process, letter: Letter, fate: Fate, around: Around<'_>, cx: &mut Cx<'_>) -> Answer {
        let (Letter { content, budget, by }, Around { environment, tasks }) = (letter, around);
        let (sender, is_placed, to) = (by.unwrap_or(from), self.decides_at_send(environment), cx.object());
        if cx.ledger().assumptions.has_movers() {
            if self.is_networked && !self.host.peek().0 {
                self.host.census(cx);
            }
            self.closed.ignore(cx);
        }
        self.queue.offer(sender, is_placed || self.delivery() == Delivery::Fifo, cx);
        let ledger = cx.ledger();
        let message = ledger.next_message();
        if self.node().is_some_and(|root| environment.loses(|| tasks.node_of(from), root)) {
            return Answer::Lost(message);
        }
        let id = ledger.value_print(from, ledger.names.object_short(to), content);
        ledger.follow(move |views, names, histories| views.message(names, from, &histories[from], to, content));
        let queued = Queued { message, arrival: message.0, sender, budget, id };
        if let Some(node) = self.node().and_then(|root| environment.nodes.held_from(|| tasks.node_of(from), root))
            && fate != Fate::Lost
        {
            self.note_possible_faults(&queued, environment, cx);
            environment.transit.hold(node, queued, cx);
            return Answer::Sent(message);
        }
        if fate != Fate::AheadOf(0) || environment.is_hostile() {
            return self.meet(fate, queued, environment, cx);
        }
        cx.sender = from;
        self.queue.arrive(queued, 0, is_placed, cx);
        Answer::Sent(message)
    }

    fn try_receive(&mut self, environment: &Environment, cx: &mut Cx<'_>) -> Answer {
        let (object, is_fifo) = (cx.object(), self.delivery() == Delivery::Fifo);
        let may_harm = || Kind::ALL.into_iter().any(|kind| kind.is_of_messages() && environment.allows(kind));
        if self.is_networked && (may_harm() || !is_fifo || environment.plan.is_macro()) {
            // What the network does cannot wait for a receive.
            cx.refute(Assumption::FaultsAtReceive);
        }
        if self.receivable(&mut Look::default()) > 1 {
            // The fingerprint leaves the order of arrival out where every message can be received.
            cx.refute(Assumption::ArrivalUnseen(object));
        }
        if !is_fifo && !self.decides_at_send(environment) {
            cx.ledger().recorder.accesses.refuse("try_recv on an endpoint whose messages may overtake each other");
        }
        let (answer, seen) = if let Some(taken) = self.queue.try_receive(self.is_networked, cx) {
            cx.ledger().taken.push((object, taken.id));
            (Answer::Received(taken.message), taken.id)
        } else {
            let is_over = (self.senders.miss(cx) | self.closed.peek()) && self.queue.peek().reserved == 0;
            (if is_over { Answer::Closed } else { Answer::Empty }, Fingerprint::default())
        };
        if answer == Answer::Empty && cx.ledger().recorder.masks(Mask::Empty) {
            return answer;
        }
        // Pitfall B.10: finding nothing is an observation too.
        cx.tell(seen);
        Self::observed(MailboxOp::TryReceive, answer, Some(seen), cx)
    }

    fn drop_receiver(
        &mut self,
        reception: Reception,
        Around { environment, tasks }: &Around<'_>,
        cx: &mut Cx<'_>,
    ) -> bool {
        // The actor runs the destructors of what is queued.
        let messages = &self.queue.peek().messages;
        if cx.ledger().keeps_histories() {
            cx.tell(messages.iter().fold(Fingerprint::of(Domain::Mailbox), |print, queued| print.and(queued.id)));
        }
        if self.is_networked {
            if environment.nodes.is_crashing || self.node() != tasks.node_of(cx.actor()) {
                return false;
            }
            // A message that is still in it could have been refused instead, so its send commutes with others no more. And what is held
            // back, or comes again, may find the name bound anew on its node.
            let may_race = !messages.is_empty() || self.node().is_some() || environment.is_hostile();
            if environment.plan.is_macro() && may_race || self.node().is_some() && environment.may_hold_back() {
                cx.refute(Assumption::FaultsAtReceive);
            }
        }
        self.queue.discard(reception, cx);
        self.closed.set(reception, !self.senders.peek_gone(), cx);
        true
    }

    /// What the future depends on, but for the messages.
    pub(in crate::world) fn fingerprint(&self, name: Fingerprint, names: &Names) -> Fingerprint {
        // The rest is constant, or follows from histories.
        let Self {
            queue,
            senders,
            closed,
            host,
            is_networked: _,
            copies: _,
            is_straight: _,
            reader: _,
            readers: _,
            writers: _,
            print: _,
        } = self;
        let (buffer, (is_bound, node)) = (queue.peek(), *host.peek());
        // Pitfall B.19: closing enables a receiver and fails a sender.
        let flags = u64::from(closed.peek())
            | u64::from(senders.peek_gone()) << 1
            | u64::from(is_bound) << 2
            | u64::from(buffer.reserved) << 3;
        let print = Fingerprint::of(Domain::Mailbox).and(name).with(flags);
        let print =
            buffer.backlog.iter().fold(print, |print, (task, mark)| print.and(names.process_print(*task)).with(*mark));
        node.map_or(print, |node| print.and(names.process_print(node)))
    }

    /// What steps can tell beyond that, but for the messages and the waiters.
    pub(in crate::world) fn identity(&self, object: Object) -> Fingerprint {
        let constant = (object, self.delivery() as u8, self.capacity(), self.is_networked, self.copies);
        Fingerprint::of_value(Domain::Part, &(constant, &self.senders, self.reader))
    }
}
