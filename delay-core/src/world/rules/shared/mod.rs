//! The rules of the objects that tasks share, apart from mailboxes: semaphores and locks, `Notify`, `watch` and `broadcast` channels, and
//! the futex-like *gates* behind std's types. Read the trait `Rule` in this file first, then `watch.rs`.
//!
//! # Adding a primitive
//!
//! A primitive is a [rule](super) in the engine, and a type in `delay-api` that calls it. The rule keeps its state in
//! [cells](crate::world::cell), and a cell reports each use of itself. Undo, the journal, races, reduction, waking and
//! the fingerprint follow from those reports, so you write none of them.
//!
//! ## 1. Name its ops
//!
//! In `world/op/shared.rs`, add an enum of the ops, a line in `shared_ops!`, and a variant of `Blueprint` with what a
//! new object needs. Ops hold numbers and fingerprints, never a user's value.
//!
//! ## 2. Write its rule
//!
//! Put the rule into a new file of this directory, and add it to `kinds!` and to `Kind::new` below. This is the whole
//! rule of a counter that tasks can wait for:
//!
//! ```text
//! use super::{Rule, Wait};
//! use crate::world::{cell::{Cx, Look, Var}, op::{Answer, CounterOp}};
//! use std::fmt;
//!
//! #[derive(Clone, Debug, Default, Hash)]
//! pub(in crate::world) struct Counter {
//!     count: Var<u64>,
//! }
//!
//! impl Rule for Counter {
//!     type Op = CounterOp;
//!
//!     fn waits(op: CounterOp) -> Option<Wait> {
//!         matches!(op, CounterOp::Reach(_)).then_some(Wait::Condition)
//!     }
//!
//!     fn is_ready(&self, op: CounterOp, look: &mut Look) -> bool {
//!         matches!(op, CounterOp::Reach(goal) if *self.count.look(look) >= goal)
//!     }
//!
//!     fn apply(&mut self, op: CounterOp, cx: &mut Cx<'_>) -> Answer {
//!         match op {
//!             CounterOp::Set(count) => *self.count.write(cx) = count,
//!             CounterOp::Reach(_) => _ = self.count.read(cx),
//!             CounterOp::Get => return Answer::Value(*self.count.read(cx)),
//!         }
//!         Answer::Done
//!     }
//!
//!     fn describe(&self, _: CounterOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
//!         write!(out, "{object} to count further")
//!     }
//! }
//! ```
//!
//! - Everything that an op can change must be in a cell: a `Var`, a `Roster` of handles, or `Senders`. An op that has
//!   waited must still read what it waited for.
//! - Begin with `read`, `write` and `Wait::Condition`. The other verbs of `world/cell/var.rs` promise more, and save
//!   the search steps. The comments of `Wait` say when an op waits in another way.
//! - Answer `Value` with a number that the task sees. For misuse, answer `Empty`, `Full` or `Closed`, and let the type
//!   of step 4 panic.
//! - A rule that holds tasks, handles or messages writes its own `fingerprint`, as `notify.rs` does. No test notices a
//!   cell that this method leaves out.
//!
//! ## 3. Let the access test try it
//!
//! Add a row with its ops to `kinds` in `world/door/tests/program.rs`, and run
//! `cargo test -p delay-core --lib door -- --include-ignored`. The test tries pairs of ops on random states. A failure
//! names both ops and the law that they break.
//!
//! ## 4. Give it a type
//!
//! Write the type in `crates/model/delay-api/src/sync/`, and export it from `mod.rs` there. The type has two sides, because the same
//! program also runs outside a delay test: `backend::choose` makes either the controlled object or an ordinary *twin*.
//! `crates/model/delay-api/src/sync/notify.rs` shows both. On the controlled side:
//!
//! - To make the object, call `context.apply(Op::NewShared(..))` and then `context.labels.name_object`.
//! - For an op that does not wait, first write `let _op = point::op(class)`, so that a step can end before the op. Then
//!   call `context.apply` inside `backend::within`.
//! - If a destructor, yours or the user's, may perform the op, use `backend::within_if` instead, because the execution
//!   may be over by then.
//! - To wait, call `Leaf::poll_with`, as `acquire` in `crates/model/delay-api/src/sync/permits.rs` does.
//! - To show the op in a schedule, call `backend::note`, which adds the object's name to your text. Inside `poll_with`,
//!   call `context.record` instead.
//!
//! The class is `Class::Look` for a read, `Signal` for a change, and `Release` for giving something back.
//! `crates/delay-formats/src/settings/splits.rs` has the others. The class decides only which ops get steps of their own
//! together.
//!
//! Mark the public functions `#[track_caller]`, so that reports name the user's line. That does not work on an
//! `async fn`, so write a plain function that takes `Location::caller()` and returns the future.
//!
//! Without the feature `controlled`, `crates/model/delay-api/src/plain/sync.rs` takes the place of all of `sync`, so export the twin
//! from there. If the twin is tokio's type, add a line to `tests/plain/tests/plain/identity.rs`. If tokio has no such type,
//! write it in a module of its own that `crates/model/delay-api/src/lib.rs` declares for both builds. Check the result with
//! `cargo build -p delay-api --no-default-features`.
//!
//! ## 5. Test it as a user would
//!
//! Write a program with a bug that the search must find, and its fix, which must pass.
//! `tests/api/shared_state/signals.rs` has examples. Name the new type in `CHANGELOG.md`.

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
    /// True if the object is made at its first use, so that other tasks may know it before its creator does.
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
    /// The op takes something when it is granted, and its handle gives that back if need be.
    Claim,
    /// The op is granted an attempt, which succeeds or joins the object's queue. Only [`Cx::hand_over`] makes a queued op ready.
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
