//! What a process can wait for, and what it is told when it is granted.

use super::{
    mailbox::Queued,
    order::Slots,
    shared::Ask,
    store::{Access, Store},
};
use crate::ids::{Message, Object, Process};
use delay_formats::{
    hash::Fingerprint,
    settings::{fault::Rule, splits::Class},
    site::Site,
};

/// An awaited op: a scheduling point.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Op {
    /// The start of a process that is a step of its own.
    Start,
    /// `yield_now`.
    Yield,
    /// An await that never has to wait.
    Ready,
    /// Going on in the middle of a poll, with an op of this class.
    Turn(Class),
    /// Sending to a mailbox; `content` is the value's fingerprint if the user gave one.
    Send {
        /// The mailbox.
        to: Object,
        /// Fingerprint of the value, or none for an opaque one, which is named by its origin.
        content: Option<Fingerprint>,
        /// Which budget its faults are taken from.
        rule: Rule,
        /// In whose place the task sends: the endpoint's, if it is its messages that keep their order.
        by: Option<Process>,
    },
    /// Waiting for room in a bounded mailbox without sending yet.
    Reserve(Object),
    /// Receiving from a mailbox.
    Receive(Object),
    /// Waiting until a mailbox's receiver is gone.
    Closed(Object),
    /// Waiting for a process to end.
    Join(Process),
    /// Waiting for a timer; virtual nanoseconds.
    Sleep(u64),
    /// Crashing a node.
    Crash(Process),
    /// Starting a node again.
    Restart(Process),
    /// Using durable storage.
    Store(Store, Access),
    /// Waiting until a node is down.
    Down(Process),
    /// An explicit choice.
    Choose(Outcomes),
    /// Woken by code the engine does not control.
    Woken,
    /// Aborted: the cancellation is a step of the target.
    Cancel,
    /// Waiting on an object that is no mailbox.
    Shared {
        /// The object.
        object: Object,
        /// What for.
        ask: Ask,
    },
}

impl Op {
    /// Whether it carries a value, which is named by what its process has seen if nobody looks into it.
    #[inline]
    pub(super) fn has_value(&self) -> bool {
        matches!(self, Self::Send { .. } | Self::Store(..))
    }
}

/// What an explicit choice is among.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Outcomes {
    /// How many outcomes there are.
    pub count: u32,
    /// Whoever chooses again and again takes each outcome at last.
    pub is_fair: bool,
    /// The step that came to the choice was committed. Nothing comes between the two, so that of the choice is too.
    pub(super) is_committed: bool,
}

impl Outcomes {
    /// So many.
    pub const fn new(count: u32, is_fair: bool) -> Self {
        Self { count, is_fair, is_committed: false }
    }
}

/// The result of a granted op, as the process observes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Observation {
    /// Done; there is nothing to tell.
    Done,
    /// The send took effect.
    Sent(Message),
    /// The send took effect, and the message is lost. The sender cannot tell.
    Lost(Message),
    /// A message was taken.
    Received(Message),
    /// The other side is gone.
    Closed,
    /// The chosen outcome.
    Outcome(u32),
}

/// An op a process waits for.
#[derive(Clone, Copy, Debug)]
pub struct Pending {
    /// What it waits for.
    pub op: Op,
    /// Where the user asked for it.
    pub site: Site,
    pub(super) state: Grant,
    /// The message a granted receive took, until the process has looked: a leaf dropped unpolled gives it back.
    pub(super) taken: Option<Queued>,
    /// Its number among those of its process that wait in the same place of the program: the first that was free when it was asked for.
    pub(super) number: u32,
    /// The ops of its process that are ahead of it: it is not granted before them.
    pub(super) behind: Slots,
    pub(super) manner: Manner,
}

/// How a future comes by its op: see `split/eager.rs`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Manner {
    /// The op is granted, then the future is polled.
    Lazy,
    /// The future is woken when the op is ready, and its poll performs it.
    Eager,
    /// An eager one that was woken and not polled since.
    Woken,
    /// An eager one that is all its process waits for: its op is granted with the wake.
    Lone,
    /// There is no future: its process waits in the middle of a poll (`split/block.rs`).
    Blocking,
}

impl Pending {
    /// What tells it from the other ops of its process: its place, and its number among those of that place.
    pub(super) fn mark(&self) -> u64 {
        u64::from(self.site.line()) << 32 ^ u64::from(self.site.column()) << 16 ^ u64::from(self.number)
    }

    #[inline]
    pub(super) fn is_in_use(&self) -> bool {
        self.state != Grant::Free
    }

    /// How far it has come, as far as its process can tell.
    #[inline]
    pub(super) fn stage(&self) -> u64 {
        match self.state {
            Grant::Free => 0,
            Grant::Waiting => 1 | (self.manner as u64) << 3,
            // The sender drops what is lost.
            Grant::Granted(Observation::Lost(_)) => 5,
            Grant::Granted(_) => 2,
            Grant::Dormant => 3,
            Grant::Held => 4,
        }
    }
}

/// Where a pending op stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Grant {
    /// The slot is free.
    Free,
    /// Not granted yet.
    Waiting,
    /// Granted; the process has not looked yet.
    Granted(Observation),
    /// A receive that was granted while its process did not poll it: the message went back, and the op counts again once
    /// it is polled. A send too, where its fate is decided with it.
    Dormant,
    /// A send that was granted while its process did not poll it: it holds room, and takes effect once it is polled.
    Held,
}

/// The result of an op that does not wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Immediate {
    /// It took effect on this message.
    Done(Message),
    /// A receive found nothing.
    Empty,
    /// A send found no room.
    Full,
    /// The other side is gone.
    Closed,
}
