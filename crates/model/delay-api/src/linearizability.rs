//! Checks linearizability: concurrent calls on one object must return what they would if each call had taken effect at a single
//! moment between its invocation and its return.
//!
//! Protocol code announces [`invoke`] and [`ret`]; the test body registers [`Linearizable`] with a [`Sequential`]
//! specification.

use super::monitor::{Monitor, announce, somebody_listens};
use crate::backend;
use delay_formats::linearizability::Checker;
pub use delay_formats::linearizability::{KeyValue, KeyValueOp, Register, RegisterOp, Returned, Sequential};
use serde::{Deserialize, Serialize};
use std::fmt;

/// An invocation or a return, as announced. See [`invoke`] and [`ret`].
///
/// The event can be recorded in production if the operation and its result can. [`Linearizable`] then checks a history of real
/// clients as it checks one in a test.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    rename_all = "kebab-case",
    bound(
        serialize = "S::Op: Serialize, S::Ret: Serialize",
        deserialize = "S::Op: Deserialize<'de>, S::Ret: Deserialize<'de>"
    )
)]
pub enum Event<S: Sequential> {
    /// A client called.
    Invoke {
        /// Who.
        client: String,
        /// What for.
        op: S::Op,
    },
    /// A client's call returned.
    Return {
        /// Who.
        client: String,
        /// What it got.
        ret: S::Ret,
    },
    /// A client gave its call up.
    Abandon {
        /// Who.
        client: String,
    },
}

impl<S: Sequential> fmt::Debug for Event<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invoke { client, op } => write!(f, "{client} calls {op:?}"),
            Self::Return { client, ret } => write!(f, "{client} returned {ret:?}"),
            Self::Abandon { client } => write!(f, "{client} gave its call up"),
        }
    }
}

/// Announces that `client` calls an object of specification `S`. Immediate; put it before the first thing the call does.
///
/// A client has one call at a time. One that gives a call up, after a timeout say, says so by [`abandon`].
///
/// ```
/// use delay::linearizability::{Register, RegisterOp, Returned, invoke, ret};
/// invoke::<Register<u32>>("ada", RegisterOp::Read);
/// ret::<Register<u32>>("ada", Returned::Value(0));
/// ```
#[track_caller]
pub fn invoke<S: Sequential>(client: impl fmt::Display, op: S::Op) {
    if somebody_listens() {
        announce(Event::<S>::Invoke { client: client.to_string(), op });
    }
}

/// Announces what `client`'s call returned. Immediate; put it right after the last thing the call does.
#[track_caller]
pub fn ret<S: Sequential>(client: impl fmt::Display, ret: S::Ret) {
    if somebody_listens() {
        announce(Event::<S>::Return { client: client.to_string(), ret });
    }
}

/// Announces that `client` gave its call up: it may still take effect, at any time or never, but nobody will learn what it returned. The client
/// can go on with another call.
///
/// A client that is gone need not say so: a call that never returns means the same. But a monitor that knows need not remember what the call
/// might have returned, which makes long histories with many such calls checkable.
#[track_caller]
pub fn abandon<S: Sequential>(client: impl fmt::Display) {
    if somebody_listens() {
        announce(Event::<S>::Abandon { client: client.to_string() });
    }
}

/// The monitor: refuses the first return that no order of the calls explains.
///
/// A call that never returns may or may not have taken effect, at any time after it was invoked.
///
/// # The report
///
/// The report of a violation draws the last 12 calls on the same [part](Sequential::part) of the object. The numbers are a
/// longest legal order: a sequence that keeps the order in time, and in which as many calls as possible return what they
/// did return. An `x` marks each other call that returned. A history of more than 1,024 calls has no timeline.
///
/// ```text
/// the calls on a timeline, numbered in the longest legal order (1 of the 2 that returned):
///   1  ada  [-]          Write(1) -> Done
///      eve      [----->  Write(2), pending
///   x  bob        [-]    Read -> Value(0)
/// after 1, Read of bob would return Value(1), not Value(0)
/// ```
///
/// # The limit
///
/// At each return, the monitor considers at most 131,072 outcomes of the concurrent calls on one part. An outcome is a state
/// of the object with the results of those calls. Nine calls exceed the limit if each order gives other results, as with a
/// counter, and fewer calls may if earlier ones have left several states possible. Reads and writes of a register have far
/// fewer outcomes. Past the limit the monitor is [inconclusive](Monitor::is_inconclusive), and the test is `OPEN`.
///
/// # Example
///
/// ```
/// use delay::{
///     linearizability::{Linearizable, Register},
///     monitor,
/// };
/// async fn test_body() {
///     monitor::register(Linearizable::new(Register::new(0)));
/// }
/// ```
#[derive(Clone, Hash)]
pub struct Linearizable<S: Sequential> {
    checker: Checker<S>,
}

impl<S: Sequential> fmt::Debug for Linearizable<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.checker.fmt(f)
    }
}

impl<S: Sequential> Linearizable<S> {
    /// For an object that begins in this state.
    pub fn new(initial: S) -> Self {
        Self { checker: Checker::new(initial) }
    }
}

impl<S: Sequential> Monitor for Linearizable<S> {
    type Event = Event<S>;

    fn on(&mut self, event: &Event<S>) -> Result<(), String> {
        match event {
            Event::Invoke { client, op } => self.checker.invoke(client, op),
            Event::Return { client, ret } => self.checker.ret(client, ret, backend::allow_long_poll),
            Event::Abandon { client } => self.checker.abandon(client),
        }
    }

    fn is_inconclusive(&self) -> bool {
        self.checker.is_undecided()
    }

    fn explanation(&self) -> Option<String> {
        self.checker.explanation()
    }
}
