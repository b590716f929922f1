//! The user's side of a World mailbox: the values of its queued messages, by message id.
//!
//! Shared by mpsc, oneshot and network endpoints. The World says which message moves; the value follows when the op's future (its
//! leaf: `delay-core/src/live/task/leaf.rs`) is polled. Invariant: a queued message of a live receiver has its value here, from
//! the sender's poll until the receiver's.

use super::{parcel::Parcel, values::Values, weak::Weak};
use crate::{
    backend,
    owned::Owned,
    payload::{Payload, View},
};
use delay_core::{
    ids::{Message, Object},
    live::{
        context::{self, Context},
        leaf::Leaf,
        point,
    },
    world::op::{Answer, Hint, Letter, MailboxOp, Op, Reception},
};
use delay_formats::{
    coverage::Corner,
    event::{Action, Verb},
    settings::{
        Delivery,
        splits::{Class, Key, Origin},
    },
    site::Site,
};
use std::{
    fmt, mem,
    sync::Arc,
    task::{self, Poll},
};

/// A mailbox with its values. Shared by all handles of a channel.
pub(crate) struct Core<T, V = Payload<T>> {
    pub(crate) object: Object,
    pub(crate) execution: u64,
    view: V,
    copies: bool,
    /// Values of queued messages, in the order they were put in.
    values: Owned<Values<T>>,
    weak_senders: Weak,
    /// The split that has a send take its room first, as in tokio. None where that is one with leaving the message.
    halves: Option<Key>,
}

impl<T, V> fmt::Debug for Core<T, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mailbox").field("object", &self.object).finish_non_exhaustive()
    }
}

/// What a mailbox is, for its creation.
pub(crate) struct Kind {
    pub(crate) delivery: Delivery,
    pub(crate) capacity: u32,
    pub(crate) word: &'static str,
    /// True if the mailbox never holds more than one message, so that order does not matter.
    pub(crate) one_message: bool,
    /// True if the mailbox is an endpoint of a network.
    pub(crate) is_networked: bool,
}

impl<T, V: View<T>> Core<T, V> {
    /// Creates a mailbox in the current execution.
    pub(crate) fn create(context: &mut Context, kind: &Kind, view: V, name: Option<&'static str>) -> Arc<Self> {
        let object = context.apply(Op::NewMailbox(kind.delivery, kind.capacity, kind.one_message)).object();
        if kind.is_networked {
            context.apply(Op::Mailbox(object, MailboxOp::JoinNetwork(view.copies())));
        }
        let place = context.labels.creation.map_or_default(Origin::of);
        context.labels.name_object(object, kind.word, name.map(Into::into));
        Arc::new(Self {
            object,
            execution: context.execution,
            copies: kind.is_networked && view.copies(),
            view,
            values: Owned::new(context, Values::new()),
            weak_senders: Weak::default(),
            halves: (!kind.is_networked && !kind.one_message).then(|| Class::Halves.at(place)),
        })
    }

    /// Whether the send that begins now is two ops. A receiver that is dropped between them leaves the message where it is.
    #[inline]
    pub(crate) fn is_halved(&self) -> bool {
        self.halves.is_some_and(|key| {
            context::with(|context| !context.is_killed() && context.hint(Hint::Splits(key))) == Some(true)
        })
    }

    #[inline]
    fn put(&self, context: &mut Context, message: Message, value: T) {
        self.values.of(context).put(message, value);
    }

    /// What was sent, unless it has to be shown first, which is the user's code.
    #[inline]
    fn put_unless_recorded(&self, context: &mut Context, message: Message, value: &mut Option<T>) {
        if context.recorder.is_none()
            && let Some(value) = value.take()
        {
            self.put(context, message, value);
        }
    }

    #[inline]
    fn take(&self, context: &mut Context, message: Message) -> T {
        let taken = self.values.of(context).take(message);
        taken.unwrap_or_else(|| crate::bug!("message {message:?} has no value"))
    }

    /// Whether a message that was received stays in the mailbox: it was duplicated.
    #[inline]
    fn comes_again(&self, context: &Context, message: Message) -> bool {
        self.copies && context.world.state.holds(self.object, message)
    }

    /// What is received: the value that was taken, or a copy of it if the message stays in the mailbox.
    #[inline]
    fn received(&self, message: Message, value: T, again: bool) -> T {
        if !again {
            return value;
        }
        // Copied outside any borrow: `Clone` is the user's code.
        let copy = self.view.copy(&value).unwrap_or_else(|| crate::bug!("{message:?} cannot be copied"));
        backend::within(self.execution, |context| self.put(context, message, value));
        copy
    }

    /// Polls a send, which takes the value when it takes effect; `Err` gives it back.
    #[inline]
    pub(crate) fn poll_send(
        &self,
        leaf: &mut Leaf,
        parcel: &mut Parcel<T>,
        cx: &task::Context<'_>,
    ) -> Poll<Result<(), T>> {
        let Parcel { value, content, budget, by } = parcel;
        if leaf.is_new() {
            *content = value.as_ref().and_then(|value| self.view.content(value));
        }
        let (to, site) = (self.object, leaf.site());
        let (seen, recording) = task::ready!(leaf.poll_with(
            cx,
            || Op::Mailbox(to, MailboxOp::Send(Letter { content: *content, budget: *budget, by: *by })),
            |context, seen| {
                if let Answer::Sent(message) = seen {
                    self.put_unless_recorded(context, message, value);
                }
                (seen, context.recorder.is_some())
            }
        ));
        let value = match (seen, value.take()) {
            (Answer::Sent(_), None) => return sent(leaf),
            (_, Some(value)) => value,
            (_, None) => crate::bug!("a send without a value"),
        };
        if let Answer::Sent(message) = seen {
            self.record_departure(recording, site, message, &value, Verb::Sends);
            backend::within(self.execution, |context| self.put(context, message, value));
            return sent(leaf);
        }
        if let Answer::Lost(message) = seen {
            self.record_departure(recording, site, message, &value, Verb::SendsInVain);
            return Poll::Ready(Ok(()));
        }
        self.record(recording, site, || Verb::CannotSendToClosed.with(self.view.text(&value)));
        Poll::Ready(Err(value))
    }

    /// Polls a receive; none means that nothing can come any more.
    #[inline]
    pub(crate) fn poll_receive(&self, leaf: &mut Leaf, cx: &task::Context<'_>) -> Poll<Option<T>> {
        let (from, site) = (self.object, leaf.site());
        let arrived = task::ready!(leaf.poll_with(
            cx,
            || Op::Mailbox(from, MailboxOp::Receive),
            |context, seen| {
                let recording = context.recorder.is_some();
                match seen {
                    Answer::Received(message) if !recording && !self.copies => {
                        Arrived::Value(self.take(context, message))
                    }
                    Answer::Received(message) => {
                        let again = self.comes_again(context, message);
                        Arrived::Told { taken: Some((message, self.take(context, message), again)), recording }
                    }
                    _ => Arrived::Told { taken: None, recording },
                }
            }
        ));
        Poll::Ready(match arrived {
            Arrived::Value(value) => Some(value),
            Arrived::Told { taken, recording } => self.shown(taken, recording, site),
        })
    }

    /// What was received, after it was copied, or written down.
    fn shown(&self, taken: Option<(Message, T, bool)>, recording: bool, site: Site) -> Option<T> {
        let Some((message, value, again)) = taken else {
            self.record(recording, site, || Verb::SeesEnd.into());
            return None;
        };
        let value = self.received(message, value, again);
        self.record_arrival(recording, site, message, &value);
        Some(value)
    }

    /// Polls for a permit; `Err` means that the receiver is gone.
    pub(crate) fn poll_reserve(&self, leaf: &mut Leaf, cx: &task::Context<'_>) -> Poll<Result<(), ()>> {
        let (to, site) = (self.object, leaf.site());
        let (seen, recording) = task::ready!(leaf.poll_with(cx, || Op::Mailbox(to, MailboxOp::Reserve), told));
        if seen == Answer::Closed {
            self.record(recording, site, || Verb::GetsNoPermitOfClosed.into());
            return Poll::Ready(Err(()));
        }
        self.record(recording, site, || Verb::GetsPermit.into());
        Poll::Ready(Ok(()))
    }

    /// Polls until the receiver is gone.
    pub(crate) fn poll_closed(&self, leaf: &mut Leaf, cx: &task::Context<'_>) -> Poll<()> {
        let (of, site) = (self.object, leaf.site());
        let (_, recording) = task::ready!(leaf.poll_with(cx, || Op::Mailbox(of, MailboxOp::Closed), told));
        self.record(recording, site, || Verb::SeesClosed.into());
        Poll::Ready(())
    }

    /// Sends without waiting; what cannot be sent comes back.
    #[track_caller]
    pub(crate) fn send_now(&self, value: T, site: Site) -> Result<(), (T, Answer)> {
        let op = point::op(Class::Send);
        if self.is_halved() {
            if let Err(why) = self.reserve_now(site) {
                return Err((value, why));
            }
            drop(op);
            self.send_reserved(value, site);
            return Ok(());
        }
        let content = self.view.content(&value);
        let mut value = Some(value);
        let (sent, recording) = self.sent_now(&mut value, || MailboxOp::TrySend(content));
        let Some(value) = value else { return Ok(()) };
        if let Answer::Sent(message) = sent {
            self.put_recorded(site, message, value);
            return Ok(());
        }
        self.record(recording, site, || Verb::CannotSend.with(self.view.text(&value)));
        Err((value, sent))
    }

    /// Takes a permit without waiting.
    #[track_caller]
    pub(crate) fn reserve_now(&self, site: Site) -> Result<(), Answer> {
        let _op = point::op(Class::Look);
        let (reserved, recording) = self.now(|context| context.apply(Op::Mailbox(self.object, MailboxOp::TryReserve)));
        let reserved = if let Answer::Value(_) = reserved { Ok(()) } else { Err(reserved) };
        let verb = if reserved.is_ok() { Verb::GetsPermit } else { Verb::GetsNoPermit };
        self.record(recording, site, || verb.into());
        reserved
    }

    /// Sends through a permit.
    #[track_caller]
    pub(crate) fn send_reserved(&self, value: T, site: Site) {
        let _op = point::op(Class::Send);
        let content = self.view.content(&value);
        let mut value = Some(value);
        let (sent, _) = self.sent_now(&mut value, || MailboxOp::SendReserved(content));
        if let (Answer::Sent(message), Some(value)) = (sent, value) {
            self.put_recorded(site, message, value);
        }
    }

    /// Sends without waiting, and puts the value in unless it has to be shown first. Says too whether the execution is recorded.
    #[track_caller]
    fn sent_now(&self, value: &mut Option<T>, send: impl FnOnce() -> MailboxOp) -> (Answer, bool) {
        self.now(|context| {
            let sent = context.apply(Op::Mailbox(self.object, send()));
            if let Answer::Sent(message) = sent {
                self.put_unless_recorded(context, message, value);
            }
            sent
        })
    }

    /// Shows what was sent, and puts it in.
    #[cold]
    fn put_recorded(&self, site: Site, message: Message, value: T) {
        backend::within(self.execution, |context| context.labels.mention_message(message));
        self.record_action(site, Verb::Sends.with(self.view.text(&value)));
        backend::within(self.execution, |context| self.put(context, message, value));
    }

    /// Receives without waiting.
    #[track_caller]
    pub(crate) fn receive_now(&self, site: Site) -> Result<T, Answer> {
        let _op = point::op(Class::Look);
        let ((received, taken), recording) = self.now(|context| {
            let received = context.apply(Op::Mailbox(self.object, MailboxOp::TryReceive));
            if received == Answer::Closed && context.world.state.mailboxes[self.object].has_writers() {
                context.meets(Corner::Served);
            }
            let Answer::Received(message) = received else { return (received, None) };
            let again = self.comes_again(context, message);
            (received, Some((message, self.take(context, message), again)))
        });
        if let Some((message, value, again)) = taken {
            let value = self.received(message, value, again);
            self.record_arrival(recording, site, message, &value);
            return Ok(value);
        }
        self.record(recording, site, || Verb::FindsNothing.into());
        Err(received)
    }

    /// Runs an immediate op; says too whether events are recorded.
    #[track_caller]
    #[inline]
    fn now<R>(&self, op: impl FnOnce(&mut Context) -> R) -> (R, bool) {
        backend::within(self.execution, |context| (op(context), context.recorder.is_some()))
    }

    /// Writes down what an op did, outside any borrow: showing a value is the user's code.
    #[inline]
    fn record(&self, recording: bool, site: Site, action: impl FnOnce() -> Action) {
        if recording {
            self.record_action(site, action());
        }
    }

    /// What the network may still do to a message is told without its value.
    #[inline]
    fn record_departure(&self, recording: bool, site: Site, message: Message, value: &T, verb: Verb) {
        if recording {
            let text = self.view.text(value);
            backend::within_if(self.execution, |context| context.labels.name_message(message, text.clone()));
            self.record_action(site, verb.with(text));
            backend::within_if(self.execution, Context::record_environment);
        }
    }

    #[inline]
    fn record_arrival(&self, recording: bool, site: Site, message: Message, value: &T) {
        if recording {
            let text = self.view.text(value);
            backend::within_if(self.execution, |context| context.labels.mention_message(message));
            match self.view.source(value) {
                Some(source) => self.record_receipt(site, text, source),
                None => self.record_action(site, Verb::Receives.with(text)),
            }
        }
    }

    /// Names the mailbox only if it is not called like the process that receives from it.
    #[cold]
    fn record_receipt(&self, site: Site, value: String, source: &str) {
        backend::within_if(self.execution, |context| {
            context.record(site, |Context { labels, world, .. }| match labels.object(world, self.object) {
                mailbox if mailbox == labels.process(world, world.actor()) => Verb::Receives.with(value).on(source),
                mailbox => Verb::ReceivesOn.with(value).with_peer(source).on(mailbox),
            });
        });
    }

    #[cold]
    fn record_action(&self, site: Site, action: Action) {
        backend::within_if(self.execution, |context| context.record_on(site, self.object, action));
    }
}

/// What a receive comes to.
enum Arrived<T> {
    /// A value, and there is nothing more to it.
    Value(T),
    /// The end, or a value that stays in the mailbox too or is to be written down.
    Told { taken: Option<(Message, T, bool)>, recording: bool },
}

/// What a leaf was told, and whether events are recorded.
#[inline]
fn told(context: &mut Context, seen: Answer) -> (Answer, bool) {
    (seen, context.recorder.is_some())
}

/// A send is complete, and its value is in the mailbox.
#[inline]
fn sent<T>(leaf: &Leaf) -> Poll<Result<(), T>> {
    if leaf.is_eager() {
        point::after();
    }
    Poll::Ready(Ok(()))
}

impl<T, V> Core<T, V> {
    pub(crate) fn add_sender(&self) {
        let _op = point::op(Class::Clone);
        backend::within_if(self.execution, |context| context.apply(Op::Mailbox(self.object, MailboxOp::AddSender)));
    }

    pub(crate) fn drop_sender(&self) {
        let _op = point::op(Class::Drop);
        backend::within_if(self.execution, |context| context.apply(Op::Mailbox(self.object, MailboxOp::DropSender)));
    }

    /// A weak sender becomes a sender, unless none is left: an observation.
    #[track_caller]
    pub(crate) fn revive_sender(&self) -> bool {
        let _op = point::op(Class::Look);
        let revived = self.look(MailboxOp::HasSenders) != 0;
        if revived {
            self.add_sender();
        }
        revived
    }

    /// How many senders there are: an observation.
    #[track_caller]
    pub(crate) fn sender_count(&self) -> usize {
        self.look(MailboxOp::Senders) as usize
    }

    /// How many weak senders there are: an observation.
    #[track_caller]
    pub(crate) fn weak_sender_count(&self) -> usize {
        let count = self.weak_senders.count();
        backend::within(self.execution, |context| {
            context.apply(Op::Mailbox(self.object, MailboxOp::See(count))).number()
        }) as usize
    }

    pub(crate) fn add_weak_sender(&self) {
        self.weak_senders.add();
    }

    pub(crate) fn drop_weak_sender(&self) {
        self.weak_senders.remove();
    }

    /// The receiver is dropped: so is what was queued, as tokio does. Unless its node crashes, or it is an
    /// endpoint that was moved elsewhere: then what is queued is the network's. Dropped where its execution is not, what is queued stays
    /// until the last handle is gone.
    pub(crate) fn drop_receiver(&self, reception: Reception) {
        // With what is queued: which values those are is not in the history of the task.
        let _op = (reception == Reception::Open).then(|| point::op(Class::Close));
        let dropped = context::with(|context| {
            let is_there = context.execution == self.execution;
            let is_owned = self.values.is_owned_by(context);
            let mut values =
                if is_owned { mem::replace(self.values.of(context), Values::new()) } else { Values::new() };
            let is_lost = |message| !context.world.state.holds(self.object, message);
            let has_lost = is_there
                && (context.world.state.environment.is_hostile() || context.world.state.environment.nodes.is_any())
                && values.messages().any(is_lost);
            let is_meant =
                !is_there || context.apply(Op::Mailbox(self.object, MailboxOp::DropReceiver(reception))).is_true();
            // What is held back may find the name bound anew.
            let is_kept =
                |message| !is_meant || is_there && context.world.state.environment.is_held_back(self.object, message);
            let gone = if values.is_empty() { Values::new() } else { values.take_unless(is_kept) };
            if is_owned {
                *self.values.of(context) = values;
            }
            let may_race = is_there && reception == Reception::Open && !context.is_killed();
            (
                gone,
                has_lost.then(|| context.world.ledger.recorder.journal.written()),
                may_race.then_some(context.tasks.ops),
            )
        });
        let Some((gone, has_lost, ops)) = dropped else { return };

        // Outside any borrow: destructors are the user's code.
        drop(gone);
        if let Some((key, ops)) = self.halves.zip(ops) {
            // Others can tell whether a message is dropped now.
            context::with(|context| ops != context.tasks.ops && context.hint(Hint::Need(key)));
        }
        if let Some(acts) = has_lost {
            context::with(|context| context.hint(Hint::DroppedLost(acts)));
        }
    }

    /// The receiver is closed explicitly; what is queued can still be received.
    #[track_caller]
    pub(crate) fn close(&self) {
        let _op = point::op(Class::Close);
        backend::within(self.execution, |context| context.apply(Op::Mailbox(self.object, MailboxOp::Close)));
    }

    /// Looks at the mailbox: an observation of the actor.
    #[track_caller]
    pub(crate) fn look(&self, look: MailboxOp) -> u64 {
        let _op = point::op(Class::Look);
        let found = backend::within(self.execution, |context| context.apply(Op::Mailbox(self.object, look)).number());
        backend::note(self.object, || super::looks::mailbox(look, found));
        found
    }

    /// The maximum number of messages in the mailbox. The capacity never changes, so reading it is not an observation.
    #[track_caller]
    pub(crate) fn capacity(&self) -> usize {
        backend::within(self.execution, |context| context.world.state.mailboxes[self.object].capacity() as usize)
    }

    /// Gives a permit back.
    pub(crate) fn release(&self) {
        let _op = point::op(Class::Release);
        backend::within_if(self.execution, |context| context.apply(Op::Mailbox(self.object, MailboxOp::Release)));
    }
}
