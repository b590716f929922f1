//! Not part of this crate: `patch.rs` adds it to the copy of tokio as the module `__delay`, through which the hooks reach the simulator.

use std::{
    future::Future,
    pin::Pin,
    task::{Context, Poll},
};

extern "C" {
    fn delay_sim_schedule(runtime: usize, task: u64, run: unsafe extern "C" fn(usize, bool), data: usize, has_slot: bool);
    fn delay_sim_worker_index() -> usize;
    fn delay_sim_lend_thread(runtime: usize);
    fn delay_sim_call(request: *const u8, length: usize, text: *const u8, bytes: usize, number: u64) -> bool;
}

/// Public for earlier releases of the package `delay-tokio`.
pub fn call(request: &str, text: &str) -> bool {
    // SAFETY: both are a `str`.
    unsafe { delay_sim_call(request.as_ptr(), request.len(), text.as_ptr(), text.len(), 0) }
}

pub(crate) fn tell(request: &str, number: u64) -> bool {
    // SAFETY: both are a `str`.
    unsafe { delay_sim_call(request.as_ptr(), request.len(), "".as_ptr(), 0, number) }
}

pub(crate) fn tell_waker(request: &str, cx: &Context<'_>) -> bool {
    tell(request, cx.waker().data() as u64)
}

#[cfg(feature = "rt")]
fn number(task: crate::runtime::task::Id) -> u64 {
    // SAFETY: an id is a `u64` or a `NonZeroU64`, with no accessor that all versions have.
    unsafe { std::mem::transmute(task) }
}

#[cfg(feature = "rt")]
pub(crate) fn tell_of(request: &str, task: crate::runtime::task::Id) {
    tell(request, number(task));
}

/// Hands one poll of a task to the simulator instead of a worker's queue.
#[cfg(feature = "rt")]
pub(crate) fn schedule(runtime: usize, task: crate::runtime::task::Id, has_slot: bool, poll: Box<dyn FnOnce() + Send>) {
    unsafe extern "C" fn run(data: usize, polls: bool) {
        // SAFETY: the simulator passes back the box from below, once.
        let poll = unsafe { Box::from_raw(data as *mut Box<dyn FnOnce() + Send>) };
        if polls {
            poll();
        }
    }
    // SAFETY: `run` takes this data.
    unsafe { delay_sim_schedule(runtime, number(task), run, Box::into_raw(Box::new(poll)) as usize, has_slot) }
}

pub(crate) fn worker_index() -> Option<usize> {
    // SAFETY: it has no preconditions.
    Some(unsafe { delay_sim_worker_index() }).filter(|index| *index != usize::MAX)
}

std::thread_local!(static IS_STAND_IN: std::cell::Cell<bool> = std::cell::Cell::new(false));

/// Whether the simulator wants to poll tasks on this thread, on which a worker of `runtime` is about to run.
pub(crate) fn must_lend_thread(runtime: usize) -> bool {
    !IS_STAND_IN.with(|it| it.get()) && tell("borrows threads", runtime as u64)
}

/// Leaves this thread to the simulator until `runtime` shuts down, and runs the `worker` on a new thread.
pub(crate) fn lend_thread(runtime: usize, worker: impl FnOnce() + Send + 'static) {
    let stand_in = std::thread::spawn(move || {
        IS_STAND_IN.with(|it| it.set(true));
        worker();
    });
    // SAFETY: it has no preconditions.
    unsafe { delay_sim_lend_thread(runtime) };
    let _ = stand_in.join();
}

/// `select!` is about to poll this branch. Returns whether the branch is to count as pending instead.
pub fn skips_branch<F>(_: &Pin<&mut F>) -> bool {
    call("branch", std::any::type_name::<F>())
}

/// Whether the schedule has let the time pass until the `deadline` of the `Sleep` at this address.
#[cfg(feature = "time")]
pub(crate) fn expires(sleep: u64, deadline: crate::time::Instant) -> bool {
    let left = || deadline.into_std().saturating_duration_since(std::time::Instant::now());
    tell("sleep", sleep) && tell("timer", left().as_nanos().min(u64::MAX as u128) as u64)
}

/// Tells of a join once it has been polled.
pub(crate) struct Joining;

impl Drop for Joining {
    fn drop(&mut self) {
        tell("await", 0);
    }
}

/// For the package `delay-testkit`, which does not depend on tokio: runs a function within the runtime that is current now.
#[cfg(feature = "rt")]
fn runtime_context() -> Option<Box<dyn Fn(&mut dyn FnMut()) + Send + Sync>> {
    let handle = crate::runtime::Handle::try_current().ok()?;
    Some(Box::new(move |run| {
        let _entered = handle.enter();
        run();
    }))
}

/// The future of a `block_on`, and its result while the simulator has it linger.
pub(crate) struct Watched<F: Future>(Pin<Box<F>>, Option<Box<F::Output>>);

pub(crate) fn watch<F: Future>(future: F) -> Watched<F> {
    tell("block on", 0);
    #[cfg(feature = "rt")]
    tell("runtime context", runtime_context as fn() -> _ as usize as u64);
    Watched(Box::pin(future), None)
}

impl<F: Future> Future for Watched<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        tell("poll", 0);
        tell_waker("waker", cx);
        let output = match self.1.take() {
            Some(output) => *output,
            None => std::task::ready!(self.0.as_mut().poll(cx)),
        };
        if !tell("lingers", 0) {
            return Poll::Ready(output);
        }
        self.1 = Some(Box::new(output));
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

impl<F: Future> Drop for Watched<F> {
    fn drop(&mut self) {
        tell("return", 0);
    }
}
