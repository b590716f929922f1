//! Runs a few functions that a test names at the same time, so that their outcome can be compared with those of the serial orders.

use crate::{
    scenario::{self, Catalog, Pending, block_on},
    simulator::{delay_sim_add_call, delay_sim_begin_race, delay_sim_set_open_call},
};
use std::{
    fmt::{self, Debug},
    mem,
    pin::Pin,
    sync::{Mutex, PoisonError},
};

/// Begins the result of a call that may fail under contention, and the code of such an operation.
pub(crate) const MAY_FAIL: &str = "may fail: ";

type Begin<'a> = Box<dyn FnOnce() -> Pending<'a> + Send + 'a>;

struct Call<'a> {
    /// Taken when the call begins.
    begin: Mutex<Option<Begin<'a>>>,
    is_blocking: bool,
    is_cancellable: bool,
    may_fail: bool,
}

/// The calls that one caller of a [`race`] makes, one after another.
#[must_use]
pub struct Calls<'a>(Vec<Call<'a>>);

impl Debug for Calls<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} calls", self.0.len())
    }
}

/// A closure, a future, a closure that returns a future, or [`Calls`]. The result has to implement [`Debug`].
#[diagnostic::on_unimplemented(
    message = "a race cannot call `{Self}`",
    note = "a call is a closure without arguments or a future; it has to be `Send`, and its result has to implement `Debug`"
)]
pub trait IntoCalls<'a, Kind> {
    #[doc(hidden)]
    fn into_calls(self) -> Calls<'a>;
}

/// These types only keep the implementations of [`IntoCalls`] apart.
#[expect(missing_debug_implementations, reason = "they have no values")]
mod kind {
    pub enum Closure {}
    pub enum Future {}
    pub enum AsyncClosure {}
    pub enum Calls {}
}

impl<'a, F: FnOnce() -> A + Send + 'a, A: Future<Output: Debug>> IntoCalls<'a, kind::AsyncClosure> for F {
    fn into_calls(self) -> Calls<'a> {
        let begin: Begin<'a> = Box::new(|| Box::pin(async { format!("{:?}", self().await).into_bytes() }));
        Calls(vec![Call { begin: Mutex::new(Some(begin)), is_blocking: false, is_cancellable: false, may_fail: false }])
    }
}

impl<'a, F: FnOnce() -> R + Send + 'a, R: Debug> IntoCalls<'a, kind::Closure> for F {
    fn into_calls(self) -> Calls<'a> {
        IntoCalls::<kind::AsyncClosure>::into_calls(|| async { self() })
    }
}

impl<'a, F: Future<Output: Debug> + Send + 'a> IntoCalls<'a, kind::Future> for F {
    fn into_calls(self) -> Calls<'a> {
        IntoCalls::<kind::AsyncClosure>::into_calls(|| self)
    }
}

impl<'a> IntoCalls<'a, kind::Calls> for Calls<'a> {
    fn into_calls(self) -> Self {
        self
    }
}

/// A tuple of one to four values that implement [`IntoCalls`].
#[diagnostic::on_unimplemented(message = "expected a tuple of one to four closures or futures, found `{Self}`")]
pub trait Callers<'a, Kinds> {
    #[doc(hidden)]
    fn into_list(self) -> Vec<Calls<'a>>;
}

macro_rules! tuples {
    ($(($($type:ident $kind:ident $field:tt),*))*) => {$(
        impl<'a, $($type: IntoCalls<'a, $kind>, $kind),*> Callers<'a, ($($kind,)*)> for ($($type,)*) {
            fn into_list(self) -> Vec<Calls<'a>> {
                vec![$(self.$field.into_calls()),*]
            }
        }
    )*};
}

tuples! { (A K 0) (A K 0, B L 1) (A K 0, B L 1, C M 2) (A K 0, B L 1, C M 2, D N 3) }

/// Several `calls` that one caller makes in this order. The calls of other callers may come between them.
pub fn in_turn<'a, Kinds>(calls: impl Callers<'a, Kinds>) -> Calls<'a> {
    Calls(calls.into_list().into_iter().flat_map(|calls| calls.0).collect())
}

/// A call that may wait for another caller, as `recv` does. Plain `cargo test` leaves the call out.
pub fn blocking<'a, Kind>(call: impl IntoCalls<'a, Kind>) -> Calls<'a> {
    Calls(call.into_calls().0.into_iter().map(|call| Call { is_blocking: true, ..call }).collect())
}

/// A future that may be dropped wherever it waits. The call then has to have happened wholly or not at all.
pub fn cancellable<'a, Kind>(call: impl IntoCalls<'a, Kind>) -> Calls<'a> {
    Calls(call.into_calls().0.into_iter().map(|call| Call { is_cancellable: true, ..call }).collect())
}

/// A call that may return `None`, `false` or an `Err` while another call runs, as `try_lock` does. It then has to have had no effect.
pub fn may_fail<'a, Kind>(call: impl IntoCalls<'a, Kind>) -> Calls<'a> {
    Calls(call.into_calls().0.into_iter().map(|call| Call { may_fail: true, ..call }).collect())
}

/// Runs the `callers` at the same time, and fails the test if no serial order of their calls gives the same outcome.
///
/// The outcome consists of the results of the calls and of each [`Race::then`], as [`Debug`] prints them. End the race with
/// [`Race::check`], or with `.await` in an async test.
///
/// ```
/// use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
///
/// let visits = AtomicU32::new(0);
/// let visit = || visits.fetch_add(1, SeqCst);
/// delay_testkit::race((visit, visit)).then(|| visits.load(SeqCst)).check();
/// ```
///
/// Under `cargo delay test`, each caller has a thread of its own, from which it can use the test's tokio runtime. Those threads
/// borrow from the test, so a race that is being awaited must not be leaked. Under plain `cargo test`, the calls run once, in the
/// order in which they are written. Only that order decides about the assertions that follow the race.
pub fn race<'a, Kinds>(callers: impl Callers<'a, Kinds>) -> Race<'a> {
    let calls =
        (1..).zip(callers.into_list()).flat_map(|(caller, calls)| calls.0.into_iter().map(move |it| (caller, it)));
    Race(calls.collect())
}

/// The result of [`race`]. Holds each call with its caller, which is 0 for an observation.
#[must_use = "a race runs only with `.check()` or `.await`"]
pub struct Race<'a>(Vec<(usize, Call<'a>)>);

impl Debug for Race<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a race with {} calls", self.0.len())
    }
}

impl<'a> Race<'a> {
    /// Adds an `observation`, which runs when all calls have returned and all tasks wait. A panic in it always fails the test.
    pub fn then<Kind>(mut self, observation: impl IntoCalls<'a, Kind>) -> Self {
        self.0.extend(observation.into_calls().0.into_iter().map(|call| (0, call)));
        self
    }

    /// Runs the race in a test that is not async.
    pub fn check(self) {
        match self.begin_race() {
            0 => block_on(self.run_serially()),
            callers => scenario::run(&self, callers),
        }
    }

    /// Tells the simulator the calls. Returns the number of callers, or 0 if this execution does not race them.
    fn begin_race(&self) -> usize {
        let (mut calls, mut observations) = (0, 0);
        for (caller, call) in &self.0 {
            let (noun, count) = if *caller == 0 { ("observation", &mut observations) } else { ("call", &mut calls) };
            *count += 1;
            let role = if call.is_blocking { "blocking" } else { "call" };
            delay_sim_add_call(role.into(), *caller, (&format!("{noun} {count}")).into(), "".into());
        }
        delay_sim_begin_race("functions".into())
    }

    async fn run_serially(&self) {
        for call in (0..self.0.len()).filter(|call| !self.0[*call].1.is_blocking) {
            let name = if self.0[call].0 == 0 { String::new() } else { format!("call {}", call + 1) };
            delay_sim_set_open_call((&name).into());
            self.begin(call).await;
        }
        delay_sim_set_open_call("".into());
    }
}

impl Catalog for Race<'_> {
    fn begin(&self, call: usize) -> Pending<'_> {
        let begin = mem::take(&mut *self.0[call].1.begin.lock().unwrap_or_else(PoisonError::into_inner));
        let pending = begin.expect("a scenario of a race has each call once")();
        if self.0[call].1.may_fail {
            Box::pin(async { [MAY_FAIL.as_bytes(), &pending.await].concat() })
        } else {
            pending
        }
    }

    fn is_cancellable(&self, call: usize) -> bool {
        self.0[call].1.is_cancellable
    }

    fn is_assertion(&self, call: usize) -> bool {
        self.0[call].0 == 0
    }
}

impl<'a> IntoFuture for Race<'a> {
    type Output = ();
    type IntoFuture = Pin<Box<dyn Future<Output = ()> + 'a>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            match self.begin_race() {
                0 => self.run_serially().await,
                callers => scenario::run_async(&self, callers).await,
            }
        })
    }
}
