//! Checks that concurrent calls on an object are *linearizable*: each call seems to take effect at one moment between its start and its
//! return. The model's monitor and the `History` of `delay-testkit` both use this checker. Read [`Checker`] in this file first, then
//! `part.rs`.
//!
//! The checker's state is a sorted set of configurations. Each is a state of the object, with the results of the calls that
//! have taken effect and not returned. So histories that leave the same possibilities are one state of the model.
//!
//! The checkers of todc-utils, lincheck and stateright do not fit here, because they search a complete or growing
//! history. A monitor's state must be small, hashable, and equal whenever the same continuations are allowed.
//!
//! Source: Wing and Gong, "Testing and verifying concurrent objects" (1993), with the just-in-time linearization and the
//! memoised configurations of Lowe, "Testing for linearizability" (2017), and the partition of Horn and Kroening,
//! "Faster linearizability checking via P-compositionality" (2015). All three search a finished history, while this checker follows a
//! history as it grows.

mod history;
mod order;
mod part;
mod specs;
mod timeline;

use history::{End, History};
use part::{Part, Refusal};
pub use specs::{KeyValue, KeyValueOp, Register, RegisterOp, Returned};
use std::{
    collections::BTreeMap,
    fmt,
    hash::{Hash, Hasher},
};

/// What an object does when it is called by one client at a time. The value is its state.
///
/// ```
/// # use delay_formats::linearizability::Sequential;
/// #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
/// struct Counter(u64);
///
/// impl Sequential for Counter {
///     type Op = ();
///     type Ret = u64;
///     fn apply(&mut self, (): &()) -> u64 {
///         self.0 += 1;
///         self.0
///     }
/// }
/// assert_eq!(Counter(3).apply(&()), 4);
/// ```
pub trait Sequential: Clone + Ord + Hash + Send + 'static {
    /// What a client asks for.
    type Op: Clone + Ord + Hash + fmt::Debug + Send + 'static;
    /// What it gets.
    type Ret: Clone + Ord + Hash + fmt::Debug + Send + 'static;

    /// Does what was asked for. Must be a function of the state and `op`.
    fn apply(&mut self, op: &Self::Op) -> Self::Ret;

    /// The part of the object an op is about. Ops on different parts must not affect each other: each part is checked by
    /// itself, from the same initial state, which is far cheaper and says the same.
    fn part(_op: &Self::Op) -> u64 {
        0
    }
}

/// Follows a history, and refuses the first return that no order of the calls explains. Each error is a message for the user.
#[derive(Clone)]
pub struct Checker<S: Sequential> {
    initial: S,
    /// Pending calls: the part each is about.
    calling: BTreeMap<String, u64>,
    /// Parts that differ from a fresh one.
    parts: BTreeMap<u64, Part<S>>,
    /// Why the checker has stopped checking, if it is past its limit.
    undecided: Option<String>,
    /// Only for the report.
    history: History<S>,
}

impl<S: Sequential> Hash for Checker<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        // The history decides nothing, and would keep states from merging.
        let Self { initial, calling, parts, undecided, history: _ } = self;
        (initial, calling, parts).hash(hasher);
        if let Some(why) = undecided {
            why.hash(hasher);
        }
    }
}

impl<S: Sequential> fmt::Debug for Checker<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { initial: _, calling, parts: _, undecided: _, history: _ } = self;
        f.debug_struct("Linearizable").field("calling", calling).finish_non_exhaustive()
    }
}

impl<S: Sequential> Checker<S> {
    /// For an object that begins in this state.
    pub fn new(initial: S) -> Self {
        Self { initial, calling: BTreeMap::new(), parts: BTreeMap::new(), undecided: None, history: History::new() }
    }

    /// Begins a call.
    ///
    /// # Errors
    /// If the client has a pending call.
    pub fn invoke(&mut self, client: &str, op: &S::Op) -> Result<(), String> {
        self.check_limit()?;
        if self.calling.contains_key(client) {
            return Err(format!(
                "{client} called {op:?} while its earlier call had not returned: a client that gives up a call must call `abandon`, or continue under another name"
            ));
        }
        let at = S::part(op);
        self.calling.insert(client.to_owned(), at);
        self.parts.entry(at).or_insert_with(|| Part::new(self.initial.clone())).invoke(client, op);
        self.history.invoke(client, at, op);
        Ok(())
    }

    /// The part that `client`'s call is about, which it ends.
    fn ended(&mut self, client: &str) -> Option<(u64, &mut Part<S>)> {
        let at = self.calling.remove(client)?;
        Some((at, self.parts.get_mut(&at)?))
    }

    /// Ends a call whose outcome is unknown.
    ///
    /// # Errors
    /// If the client has no pending call.
    pub fn abandon(&mut self, client: &str) -> Result<(), String> {
        self.check_limit()?;
        let Some((_, part)) = self.ended(client) else {
            return Err(format!("{client} abandoned a call without having called"));
        };
        part.abandon(client);
        self.history.end(client, End::Abandoned);
        Ok(())
    }

    /// Ends a call with its result. Calls `on_long_check` if the check may take seconds.
    ///
    /// # Errors
    /// If the client has no pending call, no order explains the result, or there are too many orders to tell.
    pub fn ret(&mut self, client: &str, ret: &S::Ret, on_long_check: fn()) -> Result<(), String> {
        self.check_limit()?;
        let Some((at, part)) = self.ended(client) else {
            return Err(format!("{client} returned {ret:?} without having called"));
        };
        let checked = part.ret(client, ret, on_long_check);
        self.history.end(client, |time| End::Returned(time, ret.clone()));
        match checked {
            Ok(()) => {}
            Err(Refusal::Illegal(why)) => {
                self.history.refuse(at);
                return Err(why);
            }
            Err(Refusal::Undecided(why)) => return Err(self.undecided.insert(why).clone()),
        }
        if self.parts.get(&at).is_some_and(|part| part.is_fresh(&self.initial)) {
            self.parts.remove(&at);
        }
        Ok(())
    }

    fn check_limit(&self) -> Result<(), String> {
        self.undecided.clone().map_or(Ok(()), Err)
    }

    /// Whether the history has grown too large to check. From then on every event is refused.
    pub fn is_undecided(&self) -> bool {
        self.undecided.is_some()
    }

    /// The timeline of the calls up to the refused return.
    pub fn explanation(&self) -> Option<String> {
        let calls = self.history.refused_calls()?;
        Some(timeline::draw(&calls, &order::longest(&self.initial, &calls)))
    }
}
