//! The receiving half of a broadcast.

use super::{
    Core,
    error::{RecvError, TryRecvError},
};
use crate::{
    backend::{self, Side},
    payload::View,
};
use delay_core::{
    live::{leaf::Leaf, point},
    world::op::{Answer, BroadcastOp, SendersOp, Ticket},
};
use delay_formats::{event::Verb, settings::splits::Class, site::Site};
use std::{fmt, future::poll_fn, sync::Arc};
use tokio::sync::broadcast as theirs;

/// A receiver of a controlled broadcast.
pub(super) struct Listener<T> {
    core: Arc<Core<T>>,
    ticket: Ticket,
}

impl<T> Listener<T> {
    #[track_caller]
    pub(super) fn new(core: &Arc<Core<T>>) -> Self {
        let _op = point::op(Class::Look);
        let ticket = core.now(BroadcastOp::Subscribe.on(core.object)).ticket();
        Self { core: Arc::clone(core), ticket }
    }
}

impl<T: Clone> Listener<T> {
    /// What was taken, with its value.
    #[track_caller]
    fn deliver(&self, taken: Answer, site: Site) -> Result<T, TryRecvError> {
        let result = match taken {
            Answer::Received(message) => Ok(self.core.copy(message)),
            Answer::Value(lost) => Err(TryRecvError::Lagged(lost)),
            Answer::Empty => Err(TryRecvError::Empty),
            _ => Err(TryRecvError::Closed),
        };
        self.core.trim();
        self.core.record(site, || match &result {
            Ok(value) => Verb::Receives.with(self.core.payload.text(value)),
            Err(TryRecvError::Lagged(lost)) => Verb::Lags.with(lost.to_string()),
            Err(TryRecvError::Empty) => Verb::FindsNothing.into(),
            Err(TryRecvError::Closed) => Verb::SeesEnd.into(),
        });
        result
    }

    async fn recv(&self, site: Site) -> Result<T, RecvError> {
        let (object, ticket) = (self.core.object, self.ticket);
        let mut leaf = Leaf::new(self.core.execution, site);
        let op = || BroadcastOp::Next.on((object, ticket));
        let taken =
            poll_fn(|cx| leaf.poll_with(cx, op, |context, _| context.apply(BroadcastOp::Take.on((object, ticket)))))
                .await;
        self.deliver(taken, site).map_err(|error| match error {
            TryRecvError::Lagged(lost) => RecvError::Lagged(lost),
            TryRecvError::Closed => RecvError::Closed,
            TryRecvError::Empty => crate::bug!("a receive was granted, and nothing is there"),
        })
    }
}

impl<T> Drop for Listener<T> {
    fn drop(&mut self) {
        let _op = point::op(Class::Close);
        let Self { core, ticket } = self;
        backend::within_if(core.execution, |context| {
            context.apply(BroadcastOp::DropReceiver.on((core.object, *ticket)))
        });
        core.trim();
    }
}

/// Receives what is sent from its creation on.
pub struct Receiver<T> {
    pub(super) inner: Side<Listener<T>, theirs::Receiver<T>>,
}

impl<T> Receiver<T> {
    /// How many values it has not got, lost ones included. An observation.
    #[track_caller]
    pub fn len(&self) -> usize {
        match &self.inner {
            Side::Controlled(listener) => {
                listener.core.look(BroadcastOp::Behind, (listener.core.object, listener.ticket))
            }
            Side::Tokio(receiver) => receiver.len(),
        }
    }

    /// Whether it has got every value. An observation.
    #[track_caller]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether every sender is gone. An observation.
    #[track_caller]
    pub fn is_closed(&self) -> bool {
        match &self.inner {
            Side::Controlled(listener) => {
                listener.core.look(BroadcastOp::Senders(SendersOp::AreGone), listener.core.object) != 0
            }
            Side::Tokio(receiver) => receiver.is_closed(),
        }
    }

    /// How many senders there are. An observation.
    #[track_caller]
    pub fn sender_strong_count(&self) -> usize {
        match &self.inner {
            Side::Controlled(listener) => listener.core.sender_count(),
            Side::Tokio(receiver) => receiver.sender_strong_count(),
        }
    }

    /// How many weak senders there are. An observation.
    #[track_caller]
    pub fn sender_weak_count(&self) -> usize {
        match &self.inner {
            Side::Controlled(listener) => listener.core.weak_sender_count(),
            Side::Tokio(receiver) => receiver.sender_weak_count(),
        }
    }

    /// Whether both receive from the same senders.
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.is_same(&other.inner, |one, two| Arc::ptr_eq(&one.core, &two.core), theirs::Receiver::same_channel)
    }
}

impl<T: Clone> Receiver<T> {
    /// Another receiver, which gets what is sent from now on.
    #[track_caller]
    #[must_use]
    pub fn resubscribe(&self) -> Self {
        let inner = match &self.inner {
            Side::Controlled(listener) => Side::Controlled(Listener::new(&listener.core)),
            Side::Tokio(receiver) => Side::Tokio(receiver.resubscribe()),
        };
        Self { inner }
    }

    /// Waits for the next value. A scheduling point.
    ///
    /// # Errors
    /// `Lagged` if the next values were lost, of which it says how many; the next call goes on with the oldest that is
    /// kept. `Closed` if every sender is gone and every value was got.
    #[track_caller]
    pub fn recv(&mut self) -> impl Future<Output = Result<T, RecvError>> + use<'_, T> {
        self.recv_at(Site::caller())
    }

    /// As [`Receiver::recv`], asked for at `site`.
    pub(crate) async fn recv_at(&mut self, site: Site) -> Result<T, RecvError> {
        match &mut self.inner {
            Side::Controlled(listener) => listener.recv(site).await,
            Side::Tokio(receiver) => receiver.recv().await,
        }
    }

    /// Receives in code that is not async, blocking the thread.
    ///
    /// # Errors
    /// As [`Receiver::recv`].
    ///
    /// # Panics
    /// In an async task, outside `block_in_place`.
    #[track_caller]
    pub fn blocking_recv(&mut self) -> Result<T, RecvError> {
        match &mut self.inner {
            Side::Controlled(_) => backend::block_on(self.recv()),
            Side::Tokio(receiver) => receiver.blocking_recv(),
        }
    }

    /// The next value, without waiting. An observation.
    ///
    /// # Errors
    /// As [`Receiver::recv`], and `Empty` if there is none yet.
    #[track_caller]
    pub fn try_recv(&mut self) -> Result<T, TryRecvError> {
        match &mut self.inner {
            Side::Controlled(listener) => {
                let _op = point::op(Class::Look);
                let taken = listener.core.now(BroadcastOp::TryTake.on((listener.core.object, listener.ticket)));
                listener.deliver(taken, Site::caller())
            }
            Side::Tokio(receiver) => receiver.try_recv(),
        }
    }
}

impl<T> fmt::Debug for Receiver<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Receiver").finish_non_exhaustive()
    }
}
