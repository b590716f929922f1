//! Not part of this crate: `patch.rs` adds it to the copy of tokio as the module `__delay`, through which the hooks reach the simulator.
//! The submodule `hook` is a copy of `crates/simulator/delay-sim/src/wire/hook.rs`.

use std::{
    future::Future,
    pin::Pin,
    task::{Context, Poll},
};

extern "C" {
    fn delay_sim_schedule(runtime: usize, task: u64, run: unsafe extern "C" fn(usize, bool), data: usize, has_slot: bool);
    fn delay_sim_worker_index() -> usize;
    fn delay_sim_lend_thread(runtime: usize);
    fn delay_sim_hook(hook: &hook::Hook) -> bool;
    fn delay_sim_branch(future: Slice) -> bool;
    fn delay_sim_control(request: Slice, text: Slice) -> bool;
}

/// The address and the length of a text.
#[repr(C)]
struct Slice(*const u8, usize);

/// Makes a request of `crates/simulator/delay-sim/src/wire/control.rs`. It is public for `sometimes!`.
pub fn call(request: &str, text: &str) -> bool {
    // SAFETY: both texts outlive the call.
    unsafe { delay_sim_control(Slice(request.as_ptr(), request.len()), Slice(text.as_ptr(), text.len())) }
}

/// Sends a hook, as in `tell!(Task::Yields)` or `tell!(runtime, Pool::DropsTasks)`, and returns the simulator's answer.
macro_rules! tell {
    ($subject:ident :: $($hook:tt)*) => {
        $crate::__delay::send($crate::__delay::hook::Hook::$subject($crate::__delay::hook::$subject::$($hook)*))
    };
    ($runtime:expr, Pool :: $($hook:tt)*) => {
        $crate::__delay::send($crate::__delay::hook::Hook::Pool($runtime, $crate::__delay::hook::Pool::$($hook)*))
    };
}
pub(crate) use tell;

pub(crate) fn send(hook: hook::Hook) -> bool {
    // SAFETY: the simulator is compiled with the same definition of this type, whose layout is fixed.
    unsafe { delay_sim_hook(&hook) }
}

pub(crate) fn waker(cx: &Context<'_>) -> usize {
    cx.waker().data() as usize
}

#[cfg(feature = "rt")]
pub(crate) fn number(task: crate::runtime::task::Id) -> u64 {
    // SAFETY: an id is a `u64` or a `NonZeroU64`, with no accessor that all versions have.
    unsafe { std::mem::transmute(task) }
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

/// Lives for as long as a thread is a worker of the runtime at this address.
pub(crate) struct Working(pub(crate) usize);

impl Drop for Working {
    fn drop(&mut self) {
        tell!(self.0, Pool::WorkerEnds);
    }
}

pub(crate) fn worker_index() -> Option<usize> {
    // SAFETY: it has no preconditions.
    Some(unsafe { delay_sim_worker_index() }).filter(|index| *index != usize::MAX)
}

std::thread_local!(static IS_STAND_IN: std::cell::Cell<bool> = std::cell::Cell::new(false));

/// Whether the simulator wants to poll tasks on this thread, on which a worker of `runtime` is about to run.
pub(crate) fn must_lend_thread(runtime: usize) -> bool {
    !IS_STAND_IN.with(|it| it.get()) && tell!(runtime, Pool::MayLendThread)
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
    let future = std::any::type_name::<F>();
    // SAFETY: the text outlives the call.
    unsafe { delay_sim_branch(Slice(future.as_ptr(), future.len())) }
}

/// The branch that `select!` polls first. It is the one that tokio has drawn, unless the simulator tries another for a report.
pub(crate) fn first_branch(mut first: u32, branches: u32) -> u32 {
    while tell!(Task::Selects { first, branches }) {
        first = (first + 1) % branches;
    }
    first
}

/// `select!` ends with the branch at this index.
pub fn takes_branch(index: u32) {
    tell!(Task::TakesBranch(index));
}

/// Whether the schedule has let the time pass until the `deadline` of the `Sleep` at this address.
#[cfg(feature = "time")]
pub(crate) fn expires(sleep: usize, deadline: crate::time::Instant) -> bool {
    let left = || deadline.into_std().saturating_duration_since(std::time::Instant::now());
    tell!(Timer::IsPolled(sleep)) && tell!(Timer::HasLeft(left().as_nanos().min(u64::MAX as u128) as u64))
}

/// Tells of a join once it has been polled.
pub(crate) struct Joining;

impl Drop for Joining {
    fn drop(&mut self) {
        tell!(Task::Joins);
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

#[cfg(feature = "rt")]
pub(crate) fn watch<F: Future>(future: F) -> Watched<F> {
    tell!(Runtime::BlocksOn { capture: runtime_context as fn() -> _ as usize });
    Watched(Box::pin(future), None)
}

impl<F: Future> Future for Watched<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        tell!(Runtime::Polls);
        tell!(Task::GetsWaker(waker(cx)));
        let output = match self.1.take() {
            Some(output) => *output,
            None => match self.0.as_mut().poll(cx) {
                Poll::Ready(output) => output,
                Poll::Pending => {
                    tell!(Runtime::Waits);
                    return Poll::Pending;
                }
            },
        };
        if !tell!(Runtime::MayLinger) {
            return Poll::Ready(output);
        }
        self.1 = Some(Box::new(output));
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

impl<F: Future> Drop for Watched<F> {
    fn drop(&mut self) {
        tell!(Runtime::Returns);
    }
}
