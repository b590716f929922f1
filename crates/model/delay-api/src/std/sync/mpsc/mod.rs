//! Mirrors [`std::sync::mpsc`]. If a task or thread of a `#[delay_test]` makes the channel, the search controls the order of its
//! sends and receives. A channel that is made anywhere else is std's own.

mod channel;

use crate::std::{Side, gate::is_controlled};
use channel::{Channel, Receiving, Sending};
pub use std::sync::mpsc::{RecvError, RecvTimeoutError, SendError, TryRecvError, TrySendError};
use std::{fmt, sync::mpsc as theirs, time::Duration};

/// A channel without a bound.
pub fn channel<T>() -> (Sender<T>, Receiver<T>) {
    if is_controlled() {
        let (sender, receiver) = Channel::open(usize::MAX);
        return (Sender(Side::Controlled(sender)), Receiver(Side::Controlled(receiver)));
    }
    let (sender, receiver) = theirs::channel();
    (Sender(Side::Std(sender)), Receiver(Side::Std(receiver)))
}

/// A channel with room for so many. With 0, a send blocks until its message is received.
pub fn sync_channel<T>(bound: usize) -> (SyncSender<T>, Receiver<T>) {
    if is_controlled() {
        let (sender, receiver) = Channel::open(bound);
        return (SyncSender(Side::Controlled(sender)), Receiver(Side::Controlled(receiver)));
    }
    let (sender, receiver) = theirs::sync_channel(bound);
    (SyncSender(Side::Std(sender)), Receiver(Side::Std(receiver)))
}

macro_rules! half {
    ($name:ident, $controlled:ident) => {
        #[doc = concat!("Mirrors [`std::sync::mpsc::", stringify!($name), "`].")]
        pub struct $name<T>(Side<$controlled<T>, theirs::$name<T>>);

        impl<T> fmt::Debug for $name<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.debug_struct(stringify!($name)).finish_non_exhaustive()
            }
        }
    };
}

macro_rules! sender {
    ($name:ident) => {
        half!($name, Sending);

        impl<T> $name<T> {
            /// Sends as soon as there is room, unless the receiver is gone.
            #[track_caller]
            pub fn send(&self, value: T) -> Result<(), SendError<T>> {
                match &self.0 {
                    Side::Controlled(sender) => sender.send(value),
                    Side::Std(sender) => sender.send(value),
                }
            }
        }

        impl<T> Clone for $name<T> {
            fn clone(&self) -> Self {
                Self(self.0.clone())
            }
        }
    };
}

sender!(Sender);
sender!(SyncSender);
half!(Receiver, Receiving);

impl<T> SyncSender<T> {
    /// Sends if that needs no waiting.
    #[track_caller]
    pub fn try_send(&self, value: T) -> Result<(), TrySendError<T>> {
        match &self.0 {
            Side::Controlled(sender) => sender.try_send(value),
            Side::Std(sender) => sender.try_send(value),
        }
    }
}

impl<T> Receiver<T> {
    /// Blocks until there is a message, or no sender.
    #[track_caller]
    pub fn recv(&self) -> Result<T, RecvError> {
        match &self.0 {
            Side::Controlled(receiver) => receiver.receive(None).map_err(|_| RecvError),
            Side::Std(receiver) => receiver.recv(),
        }
    }

    /// The same, at most so long.
    #[track_caller]
    pub fn recv_timeout(&self, timeout: Duration) -> Result<T, RecvTimeoutError> {
        match &self.0 {
            Side::Controlled(receiver) => receiver.receive(Some(timeout)),
            Side::Std(receiver) => receiver.recv_timeout(timeout),
        }
    }

    /// Takes a message if there is one.
    #[track_caller]
    pub fn try_recv(&self) -> Result<T, TryRecvError> {
        match &self.0 {
            Side::Controlled(receiver) => receiver.try_recv(),
            Side::Std(receiver) => receiver.try_recv(),
        }
    }

    /// All messages, until no sender is left.
    pub fn iter(&self) -> Iter<'_, T> {
        Iter(self)
    }

    /// The messages that need no waiting.
    pub fn try_iter(&self) -> TryIter<'_, T> {
        TryIter(self)
    }
}

macro_rules! iterator {
    ($name:ident $(<$life:lifetime>)?, $receiver:ty, $next:ident) => {
        #[doc = concat!("Mirrors [`std::sync::mpsc::", stringify!($name), "`].")]
        #[derive(Debug)]
        pub struct $name<$($life,)? T>($receiver);

        impl<$($life,)? T> Iterator for $name<$($life,)? T> {
            type Item = T;

            #[track_caller]
            fn next(&mut self) -> Option<T> {
                self.0.$next().ok()
            }
        }
    };
}

iterator!(Iter<'a>, &'a Receiver<T>, recv);
iterator!(TryIter<'a>, &'a Receiver<T>, try_recv);
iterator!(IntoIter, Receiver<T>, recv);

impl<'a, T> IntoIterator for &'a Receiver<T> {
    type Item = T;
    type IntoIter = Iter<'a, T>;

    fn into_iter(self) -> Iter<'a, T> {
        self.iter()
    }
}

impl<T> IntoIterator for Receiver<T> {
    type Item = T;
    type IntoIter = IntoIter<T>;

    fn into_iter(self) -> IntoIter<T> {
        IntoIter(self)
    }
}
