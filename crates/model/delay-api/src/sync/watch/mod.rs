//! A channel that keeps only the latest value, with any number of senders and receivers. Mirrors `tokio::sync::watch`.
//!
//! A task can wait for a change, or until all receivers are gone. All other operations take effect at once. Do not keep a borrowed value
//! across an await, or a sender would block the thread.

use crate::{
    backend::{self, Side},
    payload::{Payload, View as _},
};
use delay_core::{
    ids::Object,
    live::{
        context::Context,
        leaf::Leaf,
        native::platform,
        point::{self, Atomic},
    },
    world::op::{Answer, Blueprint, Handle, Op, SendersOp, WatchOp},
};
use delay_formats::{event::Verb, settings::splits::Class, site::Site};
use std::{
    fmt,
    future::poll_fn,
    hint::black_box,
    sync::{Arc, LockResult, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard, TryLockError, TryLockResult},
};
use tokio::sync::watch as theirs;

/// What can go wrong.
pub mod error {
    use std::fmt;
    pub use tokio::sync::watch::error::SendError;

    /// Every sender is gone.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RecvError(pub(super) ());

    impl fmt::Display for RecvError {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("channel closed")
        }
    }

    impl std::error::Error for RecvError {}
}

mod receiver;

use error::SendError;
use receiver::Watcher;
pub use receiver::{Receiver, Ref};

/// A channel for the last value, opaque to the engine.
///
/// ```
/// use delay::sync::watch;
/// async fn body() {
///     let (sender, mut receiver) = watch::channel(1);
///     sender.send(2).expect("there is a receiver");
///     receiver.changed().await.expect("there is a sender");
///     assert_eq!(*receiver.borrow_and_update(), 2);
/// }
/// ```
#[track_caller]
pub fn channel<T>(init: T) -> (Sender<T>, Receiver<T>) {
    channel_with(init, Payload::opaque())
}

/// A channel for the last value, and what the engine may know of it.
#[track_caller]
pub fn channel_with<T>(init: T, payload: Payload<T>) -> (Sender<T>, Receiver<T>) {
    let sender = Sender::with_payload(init, payload);
    let receiver = sender.subscribe();
    (sender, receiver)
}

/// The value and what the engine knows of it. Shared by all handles.
struct Core<T> {
    object: Object,
    execution: u64,
    payload: Payload<T>,
    value: RwLock<T>,
    /// True if the channel is part of an object that tasks share, and is dropped with that object. No task is left to see that
    /// drop, and no task's history says who drops the last share.
    is_part: bool,
}

impl<T> Core<T> {
    #[track_caller]
    fn now(&self, op: Op) -> Answer {
        backend::within(self.execution, |context| context.apply(op))
    }

    #[track_caller]
    fn look(&self, look: WatchOp, handle: impl Into<Handle>) -> u64 {
        let _op = point::op(Class::Look);
        let found = self.now(look.on(handle)).number();
        backend::note(self.object, || super::looks::watch(look, found));
        found
    }

    fn add_sender(&self) {
        let _op = point::op(Class::Clone);
        backend::within_if(self.execution, |context| context.apply(WatchOp::Senders(SendersOp::Add).on(self.object)));
    }

    fn drop_sender(&self) {
        let _op = point::op(Class::Drop);
        backend::within_if(self.execution, |context| context.apply(WatchOp::Senders(SendersOp::Drop).on(self.object)));
    }

    /// Takes the lock of the value, which is std's as in tokio: a writer that waits keeps further readers out.
    #[track_caller]
    fn lock<G>(op: &Atomic, tried: TryLockResult<G>, wait: impl FnOnce() -> LockResult<G>) -> G {
        match tried {
            Ok(value) => value,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => {
                assert!(
                    black_box(platform::SEES_WAITS),
                    "a watched value is changed while it is borrowed, which would block the thread: drop what borrow() returned before the next await"
                );
                op.with_points(wait).unwrap_or_else(PoisonError::into_inner)
            }
        }
    }

    #[track_caller]
    fn read(&self, op: &Atomic) -> RwLockReadGuard<'_, T> {
        Self::lock(op, self.value.try_read(), || self.value.read())
    }

    /// Begins an op that reads the value for the user.
    #[track_caller]
    fn borrow(&self) -> (Atomic, RwLockReadGuard<'_, T>) {
        let op = point::op(Class::Look);
        let value = self.read(&op);
        backend::note(self.object, || Verb::ReadsValue.with(self.payload.text(&value)));
        (op, value)
    }

    #[track_caller]
    fn write(&self, op: &Atomic) -> RwLockWriteGuard<'_, T> {
        Self::lock(op, self.value.try_write(), || self.value.write())
    }

    #[track_caller]
    fn record(&self, site: Site, verb: Verb) {
        backend::within(self.execution, |context| context.record_on(site, self.object, verb));
    }

    /// Changes the value; tells the receivers if `modify` says so.
    #[track_caller]
    fn modify(&self, site: Site, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let op = point::op(Class::Signal);
        if backend::is_killed() {
            return false;
        }
        let mut value = self.write(&op);
        self.now(WatchOp::Borrow.on(self.object));
        let changed = point::coarse(|| modify(&mut value));
        let change = self.payload.change(&value);
        drop(value);
        self.now(if changed { WatchOp::Send(change) } else { WatchOp::Modify(change) }.on(self.object));
        self.record(site, if changed { Verb::Changes } else { Verb::DoesNotChange });
        changed
    }

    /// Waits on the object.
    async fn wait(&self, op: Op, site: Site, then: impl Fn(&mut Context, Answer)) -> Answer {
        let mut leaf = Leaf::new(self.execution, site);
        poll_fn(|cx| {
            leaf.poll_with(
                cx,
                || op,
                |context, seen| {
                    then(context, seen);
                    seen
                },
            )
        })
        .await
    }
}

/// Sends values.
pub struct Sender<T> {
    inner: Side<Arc<Core<T>>, theirs::Sender<T>>,
}

impl<T> Sender<T> {
    /// A sender without a receiver.
    #[track_caller]
    pub fn new(init: T) -> Self {
        Self::with_payload(init, Payload::opaque())
    }

    #[track_caller]
    fn with_payload(init: T, payload: Payload<T>) -> Self {
        Self::made(init, payload, "watch", false)
    }

    /// The one sender of a channel that is part of something tasks share; traces call it this.
    #[track_caller]
    pub(crate) fn part_of(init: T, payload: Payload<T>, word: &'static str) -> Self {
        Self::made(init, payload, word, true)
    }

    /// Whether there is no receiver, without a look at how many there are.
    #[track_caller]
    pub(crate) fn is_deserted(&self) -> bool {
        matches!(&self.inner, Side::Controlled(core) if core.look(WatchOp::HasReceivers, core.object) == 0)
    }

    /// Counts as one receiver more from here on, or no more.
    #[track_caller]
    pub(crate) fn hold(&self, is_held: bool) {
        if let Side::Controlled(core) = &self.inner {
            core.now(WatchOp::Hold(is_held).on(core.object));
        }
    }

    #[track_caller]
    fn made(init: T, payload: Payload<T>, word: &'static str, is_part: bool) -> Self {
        let change = payload.change(&init);
        let made = backend::choose(
            |context| {
                let object = context.apply(Op::NewShared(Blueprint::Watch(change))).object();
                context.labels.name_object(object, word, None);
                (object, context.execution)
            },
            || (),
        );
        let inner = match made {
            Side::Controlled((object, execution)) => {
                let value = RwLock::new(init);
                Side::Controlled(Arc::new(Core { object, execution, payload, value, is_part }))
            }
            Side::Tokio(()) => Side::Tokio(theirs::Sender::new(init)),
        };
        Self { inner }
    }

    /// Sends a value, unless there is no receiver.
    ///
    /// # Errors
    /// The value, if there is no receiver.
    #[track_caller]
    pub fn send(&self, value: T) -> Result<(), SendError<T>> {
        match &self.inner {
            Side::Controlled(core) => {
                let op = point::op(Class::Signal);
                if backend::is_killed() {
                    return Ok(());
                }
                if core.look(WatchOp::HasReceivers, core.object) == 0 {
                    return Err(SendError(value));
                }
                let mut now = core.write(&op);
                let old = std::mem::replace(&mut *now, value);
                let change = core.payload.change(&now);
                drop(now);
                core.now(WatchOp::Send(change).on(core.object));
                core.record(Site::caller(), Verb::Changes);
                drop(old);
                Ok(())
            }
            Side::Tokio(sender) => sender.send(value),
        }
    }

    /// Changes the value in place, and tells the receivers.
    #[track_caller]
    pub fn send_modify<F: FnOnce(&mut T)>(&self, modify: F) {
        self.send_if_modified(|value| {
            modify(value);
            true
        });
    }

    /// Changes the value in place, and tells the receivers if `modify` says so, which is returned.
    #[track_caller]
    pub fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        match &self.inner {
            Side::Controlled(core) => core.modify(Site::caller(), modify),
            Side::Tokio(sender) => sender.send_if_modified(modify),
        }
    }

    /// Sends a value, whether or not there is a receiver; returns the one before.
    #[track_caller]
    pub fn send_replace(&self, mut value: T) -> T {
        self.send_modify(|old| std::mem::swap(old, &mut value));
        value
    }

    /// The value. An observation.
    #[track_caller]
    pub fn borrow(&self) -> Ref<'_, T> {
        match &self.inner {
            Side::Controlled(core) => {
                let (_op, value) = core.borrow();
                core.now(WatchOp::Borrow.on(core.object));
                Ref { inner: Side::Controlled((value, false)) }
            }
            Side::Tokio(sender) => Ref { inner: Side::Tokio(sender.borrow()) },
        }
    }

    /// Whether there is no receiver. An observation.
    #[track_caller]
    pub fn is_closed(&self) -> bool {
        self.receiver_count() == 0
    }

    /// Waits until there is no receiver. A scheduling point.
    #[track_caller]
    pub fn closed(&self) -> impl Future<Output = ()> + use<'_, T> {
        self.closed_at(Site::caller())
    }

    /// As [`Sender::closed`], asked for at `site`.
    pub(crate) async fn closed_at(&self, site: Site) {
        match &self.inner {
            Side::Controlled(core) => {
                core.wait(WatchOp::Deserted.on(core.object), site, |_, _| {}).await;
            }
            Side::Tokio(sender) => sender.closed().await,
        }
    }

    /// Another receiver, which has seen the present value.
    #[track_caller]
    pub fn subscribe(&self) -> Receiver<T> {
        let inner = match &self.inner {
            Side::Controlled(core) => Side::Controlled(Watcher::new(core)),
            Side::Tokio(sender) => Side::Tokio(sender.subscribe()),
        };
        Receiver { inner }
    }

    /// How many receivers there are. An observation.
    #[track_caller]
    pub fn receiver_count(&self) -> usize {
        match &self.inner {
            Side::Controlled(core) => core.look(WatchOp::Receivers, core.object) as usize,
            Side::Tokio(sender) => sender.receiver_count(),
        }
    }

    /// How many senders there are. An observation.
    #[track_caller]
    pub fn sender_count(&self) -> usize {
        match &self.inner {
            Side::Controlled(core) => core.look(WatchOp::Senders(SendersOp::Count), core.object) as usize,
            Side::Tokio(sender) => sender.sender_count(),
        }
    }

    /// Whether both send to the same channel.
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.is_same(&other.inner, Arc::ptr_eq, theirs::Sender::same_channel)
    }
}

impl<T> Sender<T> {
    /// The World's object, of a controlled channel.
    pub(crate) fn object(&self) -> Option<Object> {
        match &self.inner {
            Side::Controlled(core) => Some(core.object),
            Side::Tokio(_) => None,
        }
    }

    /// Whether its execution, if it is of one, is there: a destructor may come later.
    pub(crate) fn is_current(&self) -> bool {
        match &self.inner {
            Side::Controlled(core) => backend::within_if(core.execution, |_| ()).is_some(),
            Side::Tokio(_) => true,
        }
    }
}

impl<T: Default> Default for Sender<T> {
    #[track_caller]
    fn default() -> Self {
        Self::new(T::default())
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        let inner = match &self.inner {
            Side::Controlled(core) => {
                core.add_sender();
                Side::Controlled(Arc::clone(core))
            }
            Side::Tokio(sender) => Side::Tokio(sender.clone()),
        };
        Self { inner }
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if let Side::Controlled(core) = &self.inner
            && !core.is_part
        {
            core.drop_sender();
        }
    }
}

impl<T> fmt::Debug for Sender<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sender").finish_non_exhaustive()
    }
}
