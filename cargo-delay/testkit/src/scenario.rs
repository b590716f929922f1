//! Runs the calls that the simulator asks for, each caller on a thread of its own.
//!
//! The simulator knows the scenario, and decides when each call begins. Caller 0 makes the calls before and after the race.

use crate::simulator::{
    RuntimeContext, delay_sim_call_returns, delay_sim_cancels, delay_sim_next_call, delay_sim_runtime_context,
    delay_sim_will_spawn,
};
use std::{
    any::Any,
    future::{self, Future},
    panic::{self, AssertUnwindSafe},
    pin::{Pin, pin},
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, Wake, Waker},
    thread::{self, JoinHandle, Thread},
};

/// A call that has begun. The output is the text of its result, or the message of a response.
pub(crate) type Pending<'a> = Pin<Box<dyn Future<Output = Vec<u8>> + 'a>>;

/// The calls of a race, by their indices.
pub(crate) trait Catalog: Sync {
    fn begin(&self, call: usize) -> Pending<'_>;

    fn is_cancellable(&self, _call: usize) -> bool {
        false
    }

    /// Whether a panic of the call fails the test, even if a serial order has that panic too.
    fn is_assertion(&self, _call: usize) -> bool {
        false
    }
}

struct Unparker(Thread);

impl Wake for Unparker {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Polls `future` on this thread. Drops the future instead if `cancels` says so, before or after a wait.
fn poll_until<T>(future: impl Future<Output = T>, cancels: impl Fn() -> bool) -> Option<T> {
    let (mut future, waker) = (pin!(future), Waker::from(Arc::new(Unparker(thread::current()))));
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return Some(output);
        }
        if cancels() {
            return None;
        }
        thread::park();
        if cancels() {
            return None;
        }
    }
}

/// Runs a future that needs no runtime, for the set-up of a test that is not async.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    poll_until(future, || false).expect("nothing cancels the future")
}

fn panic_text(payload: &(dyn Any + Send), is_assertion: bool) -> Vec<u8> {
    let message = payload.downcast_ref::<String>().map(String::as_str).or(payload.downcast_ref::<&str>().copied());
    format!("{}: {}", if is_assertion { "fails" } else { "panics" }, message.unwrap_or_default()).into_bytes()
}

fn make_calls(catalog: &dyn Catalog, caller: usize) {
    let mut call = 0;
    while delay_sim_next_call(caller, &mut call) {
        let cancels = || catalog.is_cancellable(call) && delay_sim_cancels(caller);
        let result = panic::catch_unwind(AssertUnwindSafe(|| poll_until(catalog.begin(call), cancels)));
        let text =
            result.map_or_else(|payload| panic_text(&*payload, catalog.is_assertion(call)), Option::unwrap_or_default);
        delay_sim_call_returns(caller, (&text).into());
    }
}

fn runtime_context() -> Option<RuntimeContext> {
    delay_sim_runtime_context().and_then(|capture| capture())
}

/// Makes the calls of caller 0 on this thread, and those of so many racing `callers` on new threads.
fn run_within(catalog: &dyn Catalog, callers: usize, context: Option<&RuntimeContext>) {
    let run = |caller| match context {
        Some(enter) => enter(&mut || make_calls(catalog, caller)),
        None => make_calls(catalog, caller),
    };
    thread::scope(|scope| {
        for caller in 1..=callers {
            delay_sim_will_spawn(caller);
            scope.spawn(move || run(caller));
        }
        run(0);
    });
}

pub(crate) fn run(catalog: &dyn Catalog, callers: usize) {
    run_within(catalog, callers, runtime_context().as_ref());
}

struct JoinOnDrop(Option<JoinHandle<()>>);

impl Drop for JoinOnDrop {
    fn drop(&mut self) {
        self.0.take().map(JoinHandle::join);
    }
}

/// As [`run`], but leaves this thread to its runtime, which has to drive the sockets and timers of the calls.
#[expect(unsafe_code, reason = "a scope would block the runtime")]
pub(crate) async fn run_async(catalog: &dyn Catalog, callers: usize) {
    // Whether the calls have ended, and the waker of this future.
    let state = Mutex::new((false, None::<Waker>));
    let (lock, context) = (|| state.lock().unwrap_or_else(PoisonError::into_inner), runtime_context());
    let work = || {
        run_within(catalog, callers, context.as_ref());
        let waker = std::mem::replace(&mut *lock(), (true, None)).1;
        if let Some(waker) = waker {
            waker.wake();
        }
    };
    delay_sim_will_spawn(0);
    // SAFETY: the thread is joined before its borrows end, unless this future is leaked while it is pending. Only a test in the
    // simulator gets here, and the documentation of `race` forbids that leak.
    let thread = unsafe { thread::Builder::new().spawn_unchecked(work) };
    let _joined = JoinOnDrop(Some(thread.expect("a thread starts")));
    future::poll_fn(|task| {
        let mut state = lock();
        state.1 = Some(task.waker().clone());
        if state.0 { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
