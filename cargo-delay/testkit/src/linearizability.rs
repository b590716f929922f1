//! Checks that each call on a service seems to take effect at one moment between its start and its return.
//!
//! The checker and the specifications are those of `delay::linearizability`. They also work under plain `cargo test`.
//!
//! ```
//! use delay_testkit::linearizability::{History, Register, RegisterOp, Returned};
//!
//! let history = History::new(Register::new(0));
//! // This write times out, so it may take effect at any later time, or never.
//! history.invoke("ada", RegisterOp::Write(1)).abandon();
//! history.invoke("bob", RegisterOp::Read).ret(Returned::Value(0));
//! history.invoke("bob", RegisterOp::Read).ret(Returned::Value(1));
//! ```

use crate::simulator::call;
use delay_formats::linearizability::Checker;
pub use delay_formats::linearizability::{KeyValue, KeyValueOp, Register, RegisterOp, Returned, Sequential};
use std::{
    fmt,
    sync::{Arc, Mutex},
};

/// The calls of all clients on one object. Clones share the history.
#[derive(Clone, Debug)]
pub struct History<S: Sequential>(Arc<Mutex<Checker<S>>>);

/// A call that has not returned. Dropping the value [abandons](Self::abandon) the call, so a cancelled client needs no extra code.
#[derive(Debug)]
#[must_use = "a call that is dropped has an unknown outcome, so its result is not checked"]
pub struct PendingCall<S: Sequential> {
    history: History<S>,
    client: String,
    has_returned: bool,
}

/// Adds a `sentence` about a client to the timeline of a report.
fn narrate(sentence: fmt::Arguments<'_>) {
    if call("wants values", "") {
        call("call", &sentence.to_string());
    }
}

impl<S: Sequential> History<S> {
    /// An empty history of an object that begins in the state `initial`.
    pub fn new(initial: S) -> Self {
        Self(Arc::new(Mutex::new(Checker::new(initial))))
    }

    /// Begins a call. Put this before the client sends its request.
    ///
    /// # Panics
    /// If `client` has a pending call. A crash runs no destructors, so a client on a node needs a new name after each restart.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "the model's `invoke` has the same parameters")]
    pub fn invoke(&self, client: impl fmt::Display, op: S::Op) -> PendingCall<S> {
        let client = client.to_string();
        narrate(format_args!("calls {op:?} as client {client}"));
        self.check(|checker| checker.invoke(&client, &op));
        PendingCall { history: self.clone(), client, has_returned: false }
    }

    #[track_caller]
    fn check(&self, event: impl FnOnce(&mut Checker<S>) -> Result<(), String>) {
        // A poisoned history has already failed, and its later results mean nothing.
        let mut checker = self.0.lock().expect("an earlier call of this history has failed its check");
        let Err(why) = event(&mut checker) else { return };
        if checker.is_undecided() {
            let why = format!("its history is too large to check: {why}");
            call("undecided", &why);
            panic!("the test is inconclusive, because {why}");
        }
        match checker.explanation() {
            Some(timeline) => panic!("{why}\n{}", timeline.trim_end()),
            None => panic!("{why}"),
        }
    }
}

impl<S: Sequential> PendingCall<S> {
    /// Ends the call with `result`, and checks the history so far.
    ///
    /// # Panics
    /// If no order of the calls explains the result. The message draws the last calls on a timeline.
    ///
    /// The concurrent and abandoned calls on one [part](Sequential::part) of the object may have at most 131,072 outcomes. Past that
    /// limit a simulated schedule has no verdict, which leaves the test `OPEN`. Outside the simulator this function panics.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "the model's `ret` has the same parameter")]
    pub fn ret(mut self, result: S::Ret) {
        self.has_returned = true;
        narrate(format_args!("gets {result:?} as client {}", self.client));
        self.history.check(|checker| checker.ret(&self.client, &result, || ()));
    }

    /// Ends a call whose outcome is unknown, as after a timeout. The call may take effect at any later time, or never.
    pub fn abandon(self) {
        drop(self);
    }
}

impl<S: Sequential> Drop for PendingCall<S> {
    fn drop(&mut self) {
        if !self.has_returned
            && let Ok(mut checker) = self.history.0.lock()
        {
            // The call is pending and the history has not failed, so the checker accepts this.
            let _ = checker.abandon(&self.client);
        }
    }
}
