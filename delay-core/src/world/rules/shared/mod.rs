//! What tasks share other than mailboxes. `CONTRIBUTING.md` shows how to add a kind.

mod broadcast;
mod gate;
mod notify;
mod semaphore;
mod watch;

use crate::{
    ids::Process,
    name::Names,
    world::{
        cell::{Cx, Look, Waiter},
        op::{Answer, Blueprint, SharedOp},
    },
};
pub use broadcast::Broadcast;
use delay_formats::hash::{Domain, Fingerprint};
pub use gate::{Gate, GateState};
use notify::Notify;
use semaphore::Semaphore;
use std::{fmt, hash::Hash};
use watch::Watch;

/// One kind of object. All that its ops change is in cells; its derived `Hash` is all that a step can tell of it.
trait Rule: Clone + Hash {
    type Op: Copy;
    /// Only [`Cx::hand_over`] makes a waiter ready, so a change need not wake the others.
    const HANDS_OVER: bool = false;
    /// It is made at its first use, so other tasks may know it before its creator does.
    const IS_PUBLIC: bool = false;

    /// How an op waits; none for one that does not.
    fn waits(op: Self::Op) -> Option<Wait>;

    /// Whether an op that waits can be granted. It must look at every cell that can decide this, whatever it finds.
    fn is_ready(&self, op: Self::Op, look: &mut Look) -> bool;

    /// Performs an op. One that waits is applied when it is granted, and answers `Pending` if it has joined a queue instead.
    fn apply(&mut self, op: Self::Op, cx: &mut Cx<'_>) -> Answer;

    /// What the future depends on: by default, all cells. It must be the same for all workers, whose ids differ. So a rule that holds
    /// tasks, handles or messages writes its own, in which they stand by their names.
    fn fingerprint(&self, _: &mut Look, _: &Names) -> Fingerprint {
        Fingerprint::of_value(Domain::Shared, self)
    }

    /// What an op waits for, as a report says it: "a change of {object}".
    fn describe(&self, op: Self::Op, object: &str, out: &mut dyn fmt::Write) -> fmt::Result;

    /// What tells an op that waits, and names no handle, from its task's others on this object.
    fn mark(_: Self::Op) -> u64 {
        1 << 33
    }

    /// An op of [`Wait::Queue`] is given up: in the queue, or after it was granted.
    fn cancel(&mut self, _: Self::Op, _was_granted: bool, _: &mut Cx<'_>) {}

    /// Such an op has moved to the actor, and keeps its place.
    fn take_over(&mut self, _from: Waiter, _: &mut Cx<'_>) {}

    /// For an object with a [`Roster`](crate::world::cell::Roster): its `rank`.
    fn rank(&self, _: &Look) -> Option<u64> {
        None
    }

    /// The tasks that a report names as holding it.
    fn holders(&self) -> Vec<Process> {
        Vec::new()
    }
}

/// How an op waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Wait {
    /// For a condition that other tasks can make false again. It takes nothing, so it waits anew if its future is not polled.
    Condition,
    /// The same, where an op before it has already reported what its task wants.
    Announced,
    /// The same for one that stays true until its own task acts.
    News,
    /// It takes something when it is granted, and its handle gives that back if need be.
    Claim,
    /// It is granted an attempt, which succeeds or joins the object's queue. From there only [`Cx::hand_over`] makes it ready.
    Queue,
}

macro_rules! kinds {
    ($($kind:ident),* $(,)?) => {
        #[derive(Clone, Debug, Hash)]
        pub(in crate::world) enum Kind {
            $($kind($kind)),*
        }

        /// Calls a rule, with an op of its own if there is one.
        macro_rules! with_rule {
            ($object:expr, |$rule:ident| $body:expr) => {
                match $object {
                    $(Kind::$kind($rule) => $body),*
                }
            };
            ($object:expr, $shared:expr, |$rule:ident, $op:ident| $body:expr) => {
                match ($object, $shared) {
                    $((Kind::$kind($rule), SharedOp::$kind($op)) => $body,)*
                    (kind, op) => crate::bug!("{op:?} on {kind:?}"),
                }
            };
        }

        impl SharedOp {
            #[inline]
            pub(in crate::world) fn waits(self) -> Option<Wait> {
                match self {
                    $(Self::$kind(op) => $kind::waits(op)),*
                }
            }

            pub(in crate::world) fn mark(self) -> u64 {
                match self {
                    $(Self::$kind(op) => $kind::mark(op)),*
                }
            }

            /// [`Rule::HANDS_OVER`] and [`Rule::IS_PUBLIC`].
            #[inline]
            pub(in crate::world) fn traits(self) -> (bool, bool) {
                match self {
                    $(Self::$kind(_) => ($kind::HANDS_OVER, $kind::IS_PUBLIC)),*
                }
            }
        }
    };
}

kinds!(Semaphore, Notify, Watch, Broadcast, Gate);

impl Kind {
    pub(in crate::world) fn new(blueprint: Blueprint, cx: &Cx<'_>) -> Self {
        match blueprint {
            Blueprint::Semaphore(permits) => Self::Semaphore(Semaphore::new(permits, None)),
            Blueprint::Lock(permits, value) => {
                Self::Semaphore(Semaphore::new(permits, Some(cx.version(Fingerprint::default(), value))))
            }
            Blueprint::Notify => Self::Notify(Notify::default()),
            Blueprint::Watch(value) => Self::Watch(Watch::new(cx.version(Fingerprint::default(), value))),
            Blueprint::Broadcast(capacity) => Self::Broadcast(Broadcast::new(capacity)),
            Blueprint::Gate => Self::Gate(Gate::new(cx)),
        }
    }

    #[inline]
    pub(in crate::world) fn is_ready(&self, op: SharedOp, look: &mut Look) -> bool {
        with_rule!(self, op, |rule, op| rule.is_ready(op, look))
    }

    #[inline(always)]
    pub(in crate::world) fn apply(&mut self, op: SharedOp, cx: &mut Cx<'_>) -> Answer {
        with_rule!(self, op, |rule, op| rule.apply(op, cx))
    }

    pub(in crate::world) fn cancel(&mut self, op: SharedOp, was_granted: bool, cx: &mut Cx<'_>) {
        with_rule!(self, op, |rule, op| rule.cancel(op, was_granted, cx));
    }

    pub(in crate::world) fn take_over(&mut self, from: Waiter, cx: &mut Cx<'_>) {
        with_rule!(self, |rule| rule.take_over(from, cx));
    }

    pub(in crate::world) fn rank(&self, look: &Look) -> Option<u64> {
        with_rule!(self, |rule| rule.rank(look))
    }
}

/// An object of any kind.
#[derive(Clone, Debug)]
pub struct Shared {
    pub(in crate::world) kind: Kind,
    /// A task stands here once for each op that it waits for and was not granted.
    pub(in crate::world) waiters: Vec<Process>,
    /// Cached part of the state's fingerprint.
    pub(in crate::world) print: Fingerprint,
}

impl Shared {
    pub(in crate::world) fn blank() -> Self {
        Self { kind: Kind::Notify(Notify::default()), waiters: Vec::new(), print: Fingerprint::default() }
    }

    /// Who waits is a function of the tasks' histories; in which order, stands with the kinds.
    pub(in crate::world) fn fingerprint(&self, name: Fingerprint, names: &Names) -> Fingerprint {
        let content = with_rule!(&self.kind, |rule| rule.fingerprint(&mut Look::default(), names));
        Fingerprint::of(Domain::Shared).and(name).and(content)
    }

    pub fn describe(&self, op: SharedOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
        with_rule!(&self.kind, op, |rule, op| rule.describe(op, object, out))
    }

    pub fn holders(&self) -> Vec<Process> {
        with_rule!(&self.kind, |rule| rule.holders())
    }

    pub fn gate(&self) -> &Gate {
        let Kind::Gate(gate) = &self.kind else { crate::bug!("{:?} is no gate", self.kind) };
        gate
    }

    pub fn broadcast(&self) -> &Broadcast {
        let Kind::Broadcast(broadcast) = &self.kind else { crate::bug!("{:?} is no broadcast", self.kind) };
        broadcast
    }
}
