//! The receiving half of a watched value: waiting for changes, and borrowing the value.

use super::{Core, error::RecvError};
use crate::backend::{self, Side};
use delay_core::{
    live::{leaf::Leaf, point},
    world::op::{Answer, Op, SendersOp, Ticket, Turn, WatchOp},
};
use delay_formats::{event::Verb, settings::splits::Class, site::Site};
use std::{
    fmt,
    future::poll_fn,
    ops::Deref,
    sync::{Arc, RwLockReadGuard},
};
use tokio::sync::watch as theirs;

/// A receiver of a controlled channel.
pub(super) struct Watcher<T> {
    core: Arc<Core<T>>,
    ticket: Ticket,
    /// As with its channel.
    is_part: bool,
}

impl<T> Watcher<T> {
    #[track_caller]
    fn now(&self, op: WatchOp) -> Answer {
        self.core.now(op.on((self.core.object, self.ticket)))
    }

    #[track_caller]
    pub(super) fn new(core: &Arc<Core<T>>) -> Self {
        let _op = point::op(Class::Look);
        let ticket = core.now(WatchOp::Subscribe.on(core.object)).ticket();
        Self { core: Arc::clone(core), ticket, is_part: false }
    }

    #[track_caller]
    fn borrow(&self, mark: bool) -> (RwLockReadGuard<'_, T>, bool) {
        let (_op, value) = self.core.borrow();
        let has_changed = self.now(WatchOp::IsMarked).is_true();
        self.core.now(WatchOp::Borrow.on(self.core.object));
        if mark {
            self.now(WatchOp::Mark(false));
        }
        (value, has_changed)
    }

    async fn changed(&self, site: Site) -> Result<(), RecvError> {
        let (object, ticket) = (self.core.object, self.ticket);
        let seen = self.core.wait(WatchOp::Changed.on((object, ticket)), site, |context, seen| {
            let closed = seen == Answer::Closed;
            if !closed {
                context.apply(WatchOp::Mark(false).on((object, ticket)));
            }
            context.record_on(site, object, if closed { Verb::SeesEnd } else { Verb::SeesChange });
        });
        if seen.await == Answer::Closed { Err(RecvError(())) } else { Ok(()) }
    }
}

impl<T> Drop for Watcher<T> {
    fn drop(&mut self) {
        if !self.is_part {
            let _op = point::op(Class::Close);
            let (object, ticket) = (self.core.object, self.ticket);
            backend::within_if(self.core.execution, |context| {
                context.apply(WatchOp::DropReceiver.on((object, ticket)))
            });
        }
    }
}

/// Receives the last value.
pub struct Receiver<T> {
    pub(super) inner: Side<Watcher<T>, theirs::Receiver<T>>,
}

impl<T> Receiver<T> {
    /// The value. An observation.
    #[track_caller]
    pub fn borrow(&self) -> Ref<'_, T> {
        let inner = match &self.inner {
            Side::Controlled(watcher) => Side::Controlled(watcher.borrow(false)),
            Side::Tokio(receiver) => Side::Tokio(receiver.borrow()),
        };
        Ref { inner }
    }

    /// The value, which counts as seen from now on. An observation.
    #[track_caller]
    pub fn borrow_and_update(&mut self) -> Ref<'_, T> {
        let inner = match &mut self.inner {
            Side::Controlled(watcher) => Side::Controlled(watcher.borrow(true)),
            Side::Tokio(receiver) => Side::Tokio(receiver.borrow_and_update()),
        };
        Ref { inner }
    }

    /// Whether there is a value that was not seen. An observation.
    ///
    /// # Errors
    /// If every sender is gone.
    #[track_caller]
    pub fn has_changed(&self) -> Result<bool, RecvError> {
        match &self.inner {
            Side::Controlled(watcher) => {
                match watcher.core.look(WatchOp::HasChanged, (watcher.core.object, watcher.ticket)) {
                    2 => Err(RecvError(())),
                    seen => Ok(seen != 0),
                }
            }
            Side::Tokio(receiver) => receiver.has_changed().map_err(|_| RecvError(())),
        }
    }

    /// Whether every sender is gone. An observation.
    #[track_caller]
    pub fn is_closed(&self) -> bool {
        match &self.inner {
            Side::Controlled(watcher) => {
                watcher.core.look(WatchOp::Senders(SendersOp::AreGone), watcher.core.object) != 0
            }
            Side::Tokio(receiver) => receiver.is_closed(),
        }
    }

    /// The present value counts as not seen.
    #[track_caller]
    pub fn mark_changed(&mut self) {
        match &mut self.inner {
            Side::Controlled(watcher) => {
                let _op = point::op(Class::Look);
                watcher.now(WatchOp::Mark(true));
            }
            Side::Tokio(receiver) => receiver.mark_changed(),
        }
    }

    /// The present value counts as seen.
    #[track_caller]
    pub fn mark_unchanged(&mut self) {
        match &mut self.inner {
            Side::Controlled(watcher) => {
                let _op = point::op(Class::Look);
                watcher.now(WatchOp::Mark(false));
            }
            Side::Tokio(receiver) => receiver.mark_unchanged(),
        }
    }

    /// Waits for a value that was not seen. A scheduling point.
    ///
    /// # Errors
    /// If every sender is gone, and the last value was seen.
    #[track_caller]
    pub fn changed(&mut self) -> impl Future<Output = Result<(), RecvError>> + use<'_, T> {
        self.changed_at(Site::caller())
    }

    /// Waits for a value that fits, the present one first. A scheduling point.
    ///
    /// # Errors
    /// If every sender is gone, and the last value does not fit.
    #[track_caller]
    pub fn wait_for<F: FnMut(&T) -> bool>(
        &mut self,
        mut fits: F,
    ) -> impl Future<Output = Result<Ref<'_, T>, RecvError>> + use<'_, T, F> {
        let site = Site::caller();
        async move {
            let inner = match &mut self.inner {
                Side::Controlled(watcher) => {
                    let mut turn = Leaf::new(watcher.core.execution, site);
                    poll_fn(|cx| turn.poll_with(cx, || Op::Turn(Turn::Ready), |_, _| ())).await;
                    let mut closed = false;
                    loop {
                        {
                            let (value, has_changed) = watcher.borrow(true);
                            if (!closed || has_changed) && fits(&value) {
                                break Side::Controlled((value, has_changed));
                            }
                        }
                        if closed {
                            return Err(RecvError(()));
                        }
                        closed = watcher.changed(site).await.is_err();
                    }
                }
                Side::Tokio(receiver) => Side::Tokio(receiver.wait_for(fits).await.map_err(|_| RecvError(()))?),
            };
            Ok(Ref { inner })
        }
    }

    /// As [`Receiver::changed`], asked for at `site`.
    pub(crate) async fn changed_at(&mut self, site: Site) -> Result<(), RecvError> {
        match &mut self.inner {
            Side::Controlled(watcher) => watcher.changed(site).await,
            Side::Tokio(receiver) => receiver.changed().await.map_err(|_| RecvError(())),
        }
    }

    /// As [`Receiver::changed_at`], of a receiver that is for this alone.
    pub(crate) async fn into_change(mut self, site: Site) -> Result<(), RecvError> {
        self.changed_at(site).await
    }

    /// From here on part of something that tasks share.
    pub(crate) fn part_of(mut self) -> Self {
        if let Side::Controlled(watcher) = &mut self.inner {
            watcher.is_part = true;
        }
        self
    }

    /// Whether both receive from the same channel.
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.is_same(&other.inner, |one, two| Arc::ptr_eq(&one.core, &two.core), theirs::Receiver::same_channel)
    }
}

impl<T> Clone for Receiver<T> {
    #[track_caller]
    fn clone(&self) -> Self {
        let inner = match &self.inner {
            Side::Controlled(watcher) => {
                let _op = point::op(Class::Clone);
                let ticket = watcher.now(WatchOp::CloneReceiver).ticket();
                Side::Controlled(Watcher { core: Arc::clone(&watcher.core), ticket, is_part: false })
            }
            Side::Tokio(receiver) => Side::Tokio(receiver.clone()),
        };
        Self { inner }
    }
}

impl<T> fmt::Debug for Receiver<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Receiver").finish_non_exhaustive()
    }
}

/// A borrowed value. Must not be kept across an await.
pub struct Ref<'a, T> {
    pub(super) inner: Side<(RwLockReadGuard<'a, T>, bool), theirs::Ref<'a, T>>,
}

impl<T> Ref<'_, T> {
    /// Whether the receiver had not seen it before.
    pub fn has_changed(&self) -> bool {
        match &self.inner {
            Side::Controlled((_, has_changed)) => *has_changed,
            Side::Tokio(value) => value.has_changed(),
        }
    }
}

impl<T> Deref for Ref<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        match &self.inner {
            Side::Controlled((value, _)) => value,
            Side::Tokio(value) => value,
        }
    }
}

impl<T: fmt::Debug> fmt::Debug for Ref<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Ref").field(&**self).finish()
    }
}
