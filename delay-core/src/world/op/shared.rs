//! The ops on what tasks share other than mailboxes. Each kind has its rule in `rules/shared/`.

use super::{Content, Op};
use crate::ids::{Object, Process};
use delay_formats::hash::Fingerprint;

/// A new object.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Blueprint {
    /// With so many permits.
    Semaphore(u64),
    /// A semaphore that protects a value.
    Lock(u64, Change),
    Notify,
    Watch(Change),
    /// With a ring so long.
    Broadcast(u64),
    Gate,
}

macro_rules! shared_ops {
    ($($kind:ident($op:ident)),* $(,)?) => {
        /// An op, by the kind of its object.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
        pub enum SharedOp {
            $($kind($op)),*
        }

        $(impl $op {
            /// This op on an object, or on one of its handles.
            #[inline]
            pub fn on(self, handle: impl Into<Handle>) -> Op {
                Op::Shared(handle.into(), SharedOp::$kind(self))
            }
        })*
    };
}

shared_ops! {
    Semaphore(SemaphoreOp),
    Notify(NotifyOp),
    Watch(WatchOp),
    Broadcast(BroadcastOp),
    Gate(GateOp),
}

/// Only `Acquire` waits. Ops on held permits name the task that acquired them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum SemaphoreOp {
    Acquire(u32),
    /// Answers 1, `Empty` or `Closed`.
    TryAcquire(u32),
    Release(Process, u64, Change),
    /// Held permits stay away for good.
    Forget(Process, u64),
    /// Held permits pass from one task to another.
    Pass(Process, Process, u64),
    Add(u64),
    /// Takes at most so many free permits away, and answers how many.
    ForgetFree(u64),
    Close,
    /// The sole owner of a lock reaches its value without locking.
    Reach,
    Free,
    IsClosed,
}

/// A handle is a future that listens. Only `Notified` waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum NotifyOp {
    Notified,
    /// Answers a new handle.
    Listen,
    /// Joins the queue without waiting. Answers whether it is notified.
    Enable,
    /// The future is complete.
    Heard,
    /// The future is dropped before it is complete.
    Unlisten,
    One(End),
    All,
}

/// Which end of a queue.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum End {
    First,
    Last,
}

/// A handle is a receiver. The first two wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum WatchOp {
    Changed,
    /// Waits until no receiver is left.
    Deserted,
    Subscribe,
    CloneReceiver,
    DropReceiver,
    /// The value counts as one receiver more, or no longer.
    Hold(bool),
    Borrow,
    Send(Change),
    /// Changes the value, and tells no receiver.
    Modify(Change),
    /// Sets whether the receiver has a change to see.
    Mark(bool),
    IsMarked,
    /// The same, or 2 if every sender is gone.
    HasChanged,
    Receivers,
    HasReceivers,
    Senders(SendersOp),
}

/// A handle is a receiver. The first two wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum BroadcastOp {
    /// Waits until there is something to take.
    Next,
    Deserted,
    Subscribe,
    DropReceiver,
    /// Answers `Closed` if there is no receiver.
    Send(Content),
    /// Takes what `Next` was granted: a message, how many were lost, or the end.
    Take,
    TryTake,
    /// How many messages the receiver has not got, lost ones included.
    Behind,
    /// How many are kept.
    Len,
    Receivers,
    /// Sees this number, which the World does not keep.
    See(u64),
    Senders(SendersOp),
}

/// The senders of a channel with several receivers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum SendersOp {
    Add,
    /// Adds one unless none is left, and answers whether it did.
    Revive,
    Drop,
    Count,
    AreGone,
}

/// An op of `delay::stdlib` is a `Visit`, then the changes that its usage allows. Only `Until` waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum GateOp {
    Until(Until),
    Visit(Usage),
    /// Sets the word and the version.
    Set(u32, Fingerprint),
    /// The actor holds it, or no longer.
    Hold(bool),
    /// This task waits to be called, or no longer.
    Seat(Process, bool),
    CallAll,
}

/// What a task blocks for at a gate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Until {
    /// None of these bits is set.
    Clear(u32),
    /// One of these bits is set.
    Set(u32),
    /// This task is seated no more.
    Called(Process),
}

/// How an op uses a gate: the verbs of [`Var`](crate::world::cell::Var).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Usage {
    Read,
    /// A write that may turn out to change nothing.
    Try,
    Write,
    Give,
    Take,
}

/// What becomes of the version of a protected value: a print of what the value is a function of.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Change {
    /// The value was only read.
    None,
    /// The new value is a function of the old value and of what the writer had seen.
    Opaque,
    /// The value's content has this fingerprint.
    Content(Fingerprint),
}

/// An object, or one of the handles that it tells apart.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Handle {
    pub object: Object,
    pub(in crate::world) ticket: Ticket,
}

impl Handle {
    #[inline]
    pub(in crate::world) fn ticket(self) -> Option<Ticket> {
        Some(self.ticket).filter(|ticket| *ticket != Ticket::NONE)
    }
}

impl From<Object> for Handle {
    #[inline]
    fn from(object: Object) -> Self {
        Self { object, ticket: Ticket::NONE }
    }
}

impl From<(Object, Ticket)> for Handle {
    #[inline]
    fn from((object, ticket): (Object, Ticket)) -> Self {
        Self { object, ticket }
    }
}

/// Names a handle by its creator. Invariant: ascending in the order in which the creator made them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash)]
pub struct Ticket {
    pub(in crate::world) creator: Process,
    pub(in crate::world) number: u32,
}

impl Ticket {
    pub(in crate::world) const NONE: Self = Self { creator: Process::CLOCK, number: 0 };
    /// Set in the number of one that was made in a step, not while the test was set up.
    pub(in crate::world) const IN_STEP: u32 = 1 << 31;
}
