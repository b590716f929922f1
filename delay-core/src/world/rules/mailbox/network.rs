//! What a network may do to messages: lose them, duplicate them, let them overtake each other, hold them back. A duplicate is a
//! copy that is held back.
//!
//! Such a fault is a later alternative of the receive that waits for the message. A task that looks without waiting has no receive to
//! choose. In a program that has one, what becomes of a message is chosen when it is sent, its place among the others too. No task can
//! tell the difference, since none sees the message before that; there are more states.
//!
//! Faults come after all messages that can be delivered, so allowing faults does not change how many delays an order of
//! messages costs.

use super::Mailbox;
use crate::{
    ids::{Message, Process},
    world::{
        assume::Assumption,
        cell::{Cx, Effects, EnvironmentEvent, Look},
        op::{Answer, MailboxOp},
        record::read_set::Queued,
        rules::faults::{Environment, Wire},
    },
};
use delay_formats::settings::{
    Delivery,
    fault::{BudgetId, Kind, Mail},
};

/// The faults that can happen to a message which could be received next.
const OF_HEADS: [Kind; 3] = [Kind::Drop, Kind::Duplicate, Kind::Delay];

/// What becomes of a message, decided when it is sent. What arrives lands ahead of so many others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    AheadOf(u32),
    Lost,
    /// The message arrives twice, at once.
    Twice(u32, u32),
    /// The message arrives, and a copy is held back.
    AgainLater(u32),
    /// The message is held back.
    Late,
}

impl Environment {
    /// Whether a message from a node to another cannot arrive: that is down, or a partition lies between them.
    pub(super) fn loses(&self, from: impl FnOnce() -> Option<Process>, to: Process) -> bool {
        !self.nodes[to].is_up.peek() && self.nodes[to].mail == Mail::Lost || !self.nodes.reaches(from, to)
    }

    /// A fault has happened to a message.
    fn pay(&mut self, kind: Kind, queued: &Queued, cx: &mut Cx<'_>) {
        self.spend(queued.budget, kind);
        if !self.has_left(queued.budget, kind) {
            cx.effects.add(Effects::SPENT);
        }
    }
}

fn note(kind: Kind, message: Message, cx: &mut Cx<'_>) {
    let event = EnvironmentEvent::Message(kind, cx.object(), message);
    cx.ledger().happened.push(event);
}

impl Mailbox {
    /// The task that asks first makes an endpoint: the program knows, and the World does not.
    pub(super) fn join_network(&mut self, copies: bool, environment: &Environment, cx: &mut Cx<'_>) {
        (self.is_networked, self.copies, self.is_straight) = (true, copies, false);
        if self.delivery() == Delivery::PerSender && self.decides_at_send(environment) {
            // Where a message may land depends on the order of all that are queued.
            cx.refute(Assumption::ArrivalUnseen(cx.object()));
        }
        let ledger = cx.ledger();
        ledger.note_set_up();
        ledger.recorder.make_possible(&[Kind::Drop, Kind::Delay]);
        ledger.recorder.make_possible((self.delivery() != Delivery::Unordered).then_some(Kind::Reorder).as_slice());
        ledger.recorder.make_possible(copies.then_some(Kind::Duplicate).as_slice());
    }

    /// Whether it is an endpoint that was never bound.
    pub(in crate::world) fn is_unhosted(&self) -> bool {
        self.is_networked && *self.host.peek() == (false, None)
    }

    #[inline]
    pub(in crate::world) fn decides_at_send(&self, environment: &Environment) -> bool {
        environment.plan.decides_at_send() && self.is_networked
    }

    /// Whether nothing can happen to its messages but that they are received.
    #[inline]
    pub(in crate::world) fn is_beyond_network(&self, environment: &Environment) -> bool {
        !self.is_networked && !environment.plan.is_carried()
    }

    /// Whether a send comes to the same before and after what others do, the environment included.
    pub(in crate::world) fn commutes_with_others(&self, environment: &Environment) -> bool {
        let may_crash = match *self.host.peek() {
            // One that is down may start again.
            (_, Some(root)) => environment.may_crash(root) || !environment.nodes[root].is_up.peek(),
            // An unbound endpoint may yet be bound on any node.
            (is_bound, None) => !is_bound,
        };
        !self.decides_at_send(environment) && !may_crash
    }

    /// What may become of a message where that is decided now, in the order of the send's alternatives.
    pub(super) fn fates(
        &self,
        sender: Process,
        budget: BudgetId,
        environment: &Environment,
    ) -> impl Iterator<Item = Fate> + use<> {
        let (buffer, is_left) = (self.queue.peek(), |kind| environment.has_left(budget, kind));
        let (queued, free, is_unordered) =
            (buffer.len(), buffer.passable(sender), buffer.delivery == Delivery::Unordered);
        let copies = if self.copies && is_left(Kind::Duplicate) { 0..free + 1 } else { 0..0 };
        let copies = copies.flat_map(move |place| {
            // Not before the original, where order is kept.
            let others = if is_unordered { queued + 1 } else { place };
            (0..=others).map(move |other| Fate::Twice(place, other)).chain([Fate::AgainLater(place)])
        });
        let (lost, late) = (is_left(Kind::Drop).then_some(Fate::Lost), is_left(Kind::Delay).then_some(Fate::Late));
        let overtaking = if is_left(Kind::Reorder) { free + 1..queued + 1 } else { 0..0 };
        (0..=free).map(Fate::AheadOf).chain(lost).chain(copies).chain(late).chain(overtaking.map(Fate::AheadOf))
    }

    /// Notes which faults of the test's budget could happen to a message that is sent now.
    #[inline]
    pub(super) fn note_possible_faults(
        &self,
        &Queued { sender, budget, .. }: &Queued,
        environment: &Environment,
        cx: &mut Cx<'_>,
    ) {
        if budget == BudgetId::TEST && environment.is_hostile() && self.is_networked {
            let can_overtake = self.queue.peek().passable(sender) < self.queue.peek().len();
            let kinds = [
                (Kind::Drop, true),
                (Kind::Delay, true),
                (Kind::Duplicate, self.copies),
                (Kind::Reorder, can_overtake),
            ];
            cx.ledger().recorder.met_faults |=
                kinds.into_iter().map(|(kind, can)| u8::from(can) << kind as u8).sum::<u8>();
        }
    }

    /// A message that was sent meets its fate.
    pub(super) fn meet(
        &mut self,
        fate: Fate,
        queued: Queued,
        environment: &mut Environment,
        cx: &mut Cx<'_>,
    ) -> Answer {
        let Queued { message, sender, .. } = queued;
        self.note_possible_faults(&queued, environment, cx);
        let (kind, costs) = self.price_of(fate, sender);
        if let Fate::AheadOf(place) | Fate::AgainLater(place) | Fate::Twice(place, _) = fate {
            self.arrive(queued, place, environment, cx);
        }
        match fate {
            Fate::AheadOf(0) => return Answer::Sent(message),
            Fate::AheadOf(_) | Fate::Lost => {}
            Fate::Late | Fate::AgainLater(_) => environment.hold_back(queued, cx),
            Fate::Twice(_, other) => {
                self.arrive(Queued { arrival: cx.ledger().next_message().0, ..queued }, other, environment, cx);
            }
        }
        note(kind, message, cx);
        if costs {
            environment.pay(kind, &queued, cx);
        }
        if fate == Fate::Lost { Answer::Lost(message) } else { Answer::Sent(message) }
    }

    fn arrive(&mut self, queued: Queued, ahead_of: u32, environment: &Environment, cx: &mut Cx<'_>) {
        cx.sender = cx.names().holder(queued.sender);
        self.queue.arrive(queued, ahead_of, self.decides_at_send(environment), cx);
    }

    /// A message that was under way for some time arrives, unless the endpoint is closed.
    pub(in crate::world) fn arrive_late(
        &mut self,
        queued: Queued,
        ahead_of: u32,
        environment: &Environment,
        cx: &mut Cx<'_>,
    ) {
        let arrival = cx.ledger().next_message().0;
        if !self.closed.peek() {
            self.arrive(Queued { arrival, ..queued }, ahead_of, environment, cx);
        }
    }

    /// In how many places a message that was held back may land: those that are queued may have come before or after it. Where
    /// that was decided when it was sent, the delivery may put some of them before it.
    pub(in crate::world) fn landings(&self, late: &Queued, environment: &Environment) -> u32 {
        let buffer = self.queue.peek();
        1 + match (self.decides_at_send(environment), buffer.delivery) {
            _ if self.closed.peek() => 0,
            (false, Delivery::Unordered) => 0,
            (false, _) => buffer.len(),
            (true, _) => buffer.messages.iter().rev().take_while(|other| buffer.may_pass(late, other)).count() as u32,
        }
    }

    /// How many alternatives a receive has beside taking a message.
    #[inline(always)]
    pub(in crate::world) fn mishaps(&self, environment: &Environment) -> u32 {
        let may_fail = self.is_networked && environment.is_hostile() && !self.queue.peek().messages.is_empty();
        let is_lossy = environment.plan.is_carried() && environment.plan.wire == Some(Wire::LossyDuplicating);
        let losses = if is_lossy { self.queue.peek().len() } else { 0 };
        losses + if may_fail { self.count_faults(environment) } else { 0 }
    }

    /// The number of [`Mailbox::faults`] of a mailbox with messages. They are listed only if messages have different budgets.
    #[inline(never)]
    fn count_faults(&self, environment: &Environment) -> u32 {
        if environment.budgets.left.len() > 1 {
            return self.faults(environment).count() as u32;
        }
        let is_left = |kind| environment.has_left(BudgetId::TEST, kind) && (kind != Kind::Duplicate || self.copies);
        let (of_head, may_reorder) =
            (OF_HEADS.into_iter().map(|kind| u32::from(is_left(kind))).sum::<u32>(), is_left(Kind::Reorder));
        if self.decides_at_send(environment) || of_head == 0 && !may_reorder {
            return 0;
        }
        let buffer = self.queue.peek();
        let heads = buffer.takeable();
        of_head * heads + if may_reorder { buffer.len() - heads } else { 0 }
    }

    /// What can happen to its messages, and to which, by place.
    fn faults<'m>(&'m self, environment: &'m Environment) -> impl Iterator<Item = (Kind, usize)> {
        let buffer = self.queue.peek();
        // A backlog can be long. It is searched only while a fault is left, and only up to the last message that can be received.
        let has_faults = OF_HEADS.into_iter().any(|kind| environment.allows(kind));
        let heads = buffer.heads().take(if has_faults { buffer.takeable() as usize } else { 0 });
        let of_heads = heads.flat_map(|place| OF_HEADS.map(|kind| (kind, place)));
        // The read set is spared messages to which nothing can happen, and whose budget it is where there is only one.
        let others = if environment.allows(Kind::Reorder) { 0..buffer.messages.len() } else { 0..0 };
        let others = others.filter(|place| !buffer.is_takeable(*place)).map(|place| (Kind::Reorder, place));
        let budget = move |place: usize| {
            if environment.budgets.left.len() == 1 { BudgetId::TEST } else { buffer.messages[place].budget }
        };
        let is_open = !self.decides_at_send(environment);
        of_heads.chain(others).filter(move |(kind, place)| {
            is_open && (*kind != Kind::Duplicate || self.copies) && environment.has_left(budget(*place), *kind)
        })
    }

    /// Which fault an alternative of a receive is, if it is one.
    #[inline(always)]
    pub(in crate::world) fn fault_behind(&self, alternative: u32, environment: &Environment) -> Option<u32> {
        if self.is_networked && environment.is_hostile() {
            alternative.checked_sub(self.receivable(&mut Look::default()))
        } else {
            None
        }
    }

    /// The message that an alternative of a receive takes or lets a fault happen to, if this is an endpoint.
    pub(in crate::world) fn message_of(&self, alternative: u32, environment: &Environment) -> Option<Message> {
        let buffer = self.is_networked.then(|| self.queue.peek())?;
        let place = match self.fault_behind(alternative, environment) {
            Some(fault) => self.faults(environment).nth(fault as usize)?.1,
            None => buffer.heads().nth(alternative as usize)?,
        };
        Some(buffer.messages[place].message)
    }

    /// The kind of fault that an alternative of a task's op is, if it is one.
    pub(in crate::world) fn fault_of(
        &self,
        op: &MailboxOp,
        task: Process,
        alternative: u32,
        environment: &Environment,
    ) -> Option<Kind> {
        match op {
            MailboxOp::Receive => {
                let fault = self.fault_behind(alternative, environment)?;
                self.faults(environment).nth(fault as usize).map(|(kind, _)| kind)
            }
            MailboxOp::Send(letter) if self.decides_at_send(environment) => {
                let sender = letter.by.unwrap_or(task);
                let fate = self.fates(sender, letter.budget, environment).nth(alternative as usize)?;
                Some(self.price_of(fate, sender)).filter(|(_, costs)| *costs).map(|(kind, _)| kind)
            }
            _ => None,
        }
    }

    /// The kind of a fate, and whether it is paid for from the budget.
    fn price_of(&self, fate: Fate, sender: Process) -> (Kind, bool) {
        match fate {
            Fate::AheadOf(others) => (Kind::Reorder, others > 0 && others > self.queue.peek().passable(sender)),
            Fate::Lost => (Kind::Drop, true),
            Fate::Late => (Kind::Delay, true),
            Fate::AgainLater(_) | Fate::Twice(..) => (Kind::Duplicate, true),
        }
    }

    /// Lets it happen. Returns the message, if it overtakes others and is received.
    pub(in crate::world) fn suffer(
        &mut self,
        fault: u32,
        environment: &mut Environment,
        cx: &mut Cx<'_>,
    ) -> Option<Queued> {
        let Some((kind, place)) = self.faults(environment).nth(fault as usize) else {
            crate::bug!("a receive has no fault {fault}")
        };
        let messages = &mut self.queue.amend(cx).messages;
        let queued = if kind == Kind::Duplicate { messages[place] } else { messages.remove(place)? };
        if matches!(kind, Kind::Duplicate | Kind::Delay) {
            // The message, or a copy of it: no task can tell which.
            environment.hold_back(queued, cx);
        }
        note(kind, queued.message, cx);
        environment.pay(kind, &queued, cx);
        (kind == Kind::Reorder).then(|| {
            self.readers.forget(cx.actor());
            queued
        })
    }

    /// Binds it on a node, or outside any. Returns false if it is bound, or was until it was dropped; a crash sets it free.
    pub(in crate::world) fn bind(&mut self, node: Option<Process>, cx: &mut Cx<'_>) -> bool {
        cx.ledger().rule_out_mover();
        let is_late = node.is_some() && cx.ledger().progress.choices > 0;
        let host = if is_late { self.host.register(cx) } else { self.host.own(cx) };
        let is_free = !host.0;
        if is_free {
            *host = (true, node);
        }
        is_free
    }

    /// Unbinds the endpoint, because its node has crashed.
    pub(in crate::world) fn unbind(&mut self, mail: Mail, cx: &mut Cx<'_>) {
        self.host.amend(cx).0 = false;
        self.closed.force(false, cx);
        if mail == Mail::Lost {
            self.queue.amend(cx).messages.clear();
        }
    }
}
