//! Where the ops of a task find their execution: a thread-local that holds it while user code runs.
//!
//! Invariant: a borrow never lasts while user code runs. User values are hashed, shown and dropped outside `with`.

use super::Context;
use crate::{
    ids::Process,
    live::native::stack::{self, Pause, Resume},
    world::After,
};
use delay_formats::verdict::Violation;
use std::{
    cell::{Cell, RefCell},
    mem::ManuallyDrop,
    task::Waker,
};

/// The payload with which a poll is unwound.
pub struct Unwound;

/// The thread's present execution. The type needs no destructor, so that no op has to ask whether its thread is ending:
/// an execution is put in place and taken out again.
struct Current {
    context: RefCell<ManuallyDrop<Option<Box<Context>>>>,
    /// The engine itself is waking a leaf of this process.
    waking: Cell<Option<Process>>,
    /// The process being polled.
    polling: Cell<Option<Process>>,
    /// True if the process being polled woke itself.
    self_woken: Cell<bool>,
    /// A panic on this thread is the program's and is kept for the report instead of being printed.
    quiet: Cell<bool>,
}

thread_local! {
    static CURRENT: Current = const {
        Current {
            context: RefCell::new(ManuallyDrop::new(None)),
            waking: Cell::new(None),
            polling: Cell::new(None),
            self_woken: Cell::new(false),
            quiet: Cell::new(false),
        }
    };
    /// Message and place of the last panic that was kept.
    static PANIC: RefCell<Option<(String, String)>> = const { RefCell::new(None) };
}

/// `with`, by way of what the standard library inlines.
#[inline]
fn here<R>(f: impl FnOnce(&Current) -> R) -> R {
    CURRENT.try_with(f).unwrap_or_else(|_| crate::bug!("it has no destructor"))
}

/// Runs `f` on the current execution, if there is one on this thread.
#[inline]
pub fn with<R>(f: impl FnOnce(&mut Context) -> R) -> Option<R> {
    // Generic code is compiled with its caller. In a debug build that is hundreds of copies, and none is optimised,
    // unless the command makes the build.
    #[cfg(all(debug_assertions, not(delay_watched)))]
    {
        let (mut f, mut result) = (Some(f), None);
        with_dyn(&mut |context| {
            if let Some(f) = f.take() {
                result = Some(f(context));
            }
        });
        result
    }
    #[cfg(any(not(debug_assertions), delay_watched))]
    here(|current| current.context.borrow_mut().as_deref_mut().map(f))
}

#[cfg(all(debug_assertions, not(delay_watched)))]
fn with_dyn(f: &mut dyn FnMut(&mut Context)) {
    here(|current| current.context.borrow_mut().as_deref_mut().map(f));
}

/// The process that allocates now, if one does, and whether it is our own code.
#[inline]
pub(crate) fn allocator() -> Option<(Process, bool)> {
    here(|current| Some((current.polling.get()?, current.context.try_borrow_mut().is_err())))
}

/// The test body has returned.
pub fn returned(result: Result<(), String>) {
    if let Err(message) = result {
        with(|context| context.violate(Violation::Error { message }));
    }
}

/// Whether a controlled execution runs on this thread.
#[cfg_attr(not(debug_assertions), inline)]
pub fn is_controlled() -> bool {
    here(|current| current.context.borrow().is_some())
}

/// Puts an execution in place while user code of one process runs. While `quiet`, the program's panics are kept for
/// the report instead of being printed.
///
/// # Panics
/// If one is in place already: a checker cannot run inside a test body.
#[inline]
pub(crate) fn install(context: &mut Option<Box<Context>>, process: Process, quiet: bool) {
    here(|current| {
        let mut place = current.context.borrow_mut();
        assert!(place.is_none(), "a controlled execution cannot run inside another one");
        std::mem::swap(&mut **place, context);
        current.polling.set(Some(process));
        current.self_woken.set(false);
        current.quiet.set(quiet);
    });
}

/// Takes the execution out again; says whether the process woke itself meanwhile.
#[inline]
pub(crate) fn uninstall(context: &mut Option<Box<Context>>) -> bool {
    here(|current| {
        current.quiet.set(false);
        current.polling.set(None);
        std::mem::swap(&mut **current.context.borrow_mut(), context);
        current.self_woken.get()
    })
}

/// What may come after a poll within the same step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Further {
    /// Nothing: it was a first poll.
    Nothing,
    /// What the World's fast path has.
    Taken,
}

/// What comes after the process being polled is pending; none if that is another poll at once.
#[inline(always)]
#[expect(clippy::inline_always, reason = "once in every step of every execution")]
pub(crate) fn after_pending(further: Further) -> Option<After> {
    here(|current| {
        let mut context = current.context.borrow_mut();
        let Some(context) = context.as_deref_mut() else { return Some(After::Outside) };
        context.hold_deadlines();
        // These come first.
        if further == Further::Nothing
            || context.violation.is_some()
            || context.world.ledger.is_draining
            || current.self_woken.get()
        {
            return Some(After::Outside);
        }
        match context.world.after_poll() {
            // No leaf has to be woken for it.
            After::Took if context.wakers.of_leaves.is_empty() => {
                context.begin_poll();
                None
            }
            after => Some(after),
        }
    })
}

/// Whether an execution is in place and user code runs.
pub(crate) fn is_free() -> bool {
    here(|current| current.context.try_borrow_mut().is_ok_and(|context| context.is_some()))
}

/// Leaves the present poll where it is, until its process goes on.
#[inline(never)]
pub fn pause(why: Pause) {
    let (polling, self_woken) = (with(|context| context.polling), here(|current| current.self_woken.get()));
    with(Context::hold_deadlines);
    if stack::pause(why) == Resume::Unwind {
        unwind();
    }
    with(|context| context.polling = polling.unwrap_or_default());
    here(|current| current.self_woken.set(self_woken));
}

/// Ends the present poll here.
pub fn unwind() -> ! {
    with(|context| {
        context.polling.has_points = false;
        context.threads.unwinding.push(context.world.actor());
    });
    std::panic::resume_unwind(Box::new(Unwound))
}

/// A process's waker was called on this thread. Returns whether that was by code the engine does not control.
pub(crate) fn woken(process: Process) -> bool {
    here(|current| {
        if current.waking.get() == Some(process) {
            // By the engine: the process is about to be polled anyway.
            return false;
        }
        // In its own poll: it will be polled again.
        let is_itself = current.polling.get() == Some(process);
        if is_itself {
            current.self_woken.set(true);
        }
        !is_itself
    })
}

/// Calls the waker of a leaf of the process being polled. Returns whether that has woken the process.
pub(crate) fn wake_own(waker: Waker) -> bool {
    let before = here(|current| current.self_woken.replace(false));
    waker.wake();
    here(|current| current.self_woken.replace(before))
}

/// The process being polled is polled again if it is pending.
pub(crate) fn wake_self() {
    here(|current| current.self_woken.set(true));
}

/// Panics are kept and not printed, until the execution is taken out.
pub(crate) fn hush() {
    here(|current| current.quiet.set(true));
}

/// Wakes a leaf of a process that is over. Others may wait for the same future.
pub(crate) fn wake_leaf(process: Process, waker: Waker) {
    here(|current| current.waking.set(Some(process)));
    waker.wake();
    here(|current| current.waking.set(None));
}

/// Called by the panic hook: keeps a panic of the program under test for the report. Returns whether that is all there is
/// to do; else it should be printed.
pub(crate) fn keep_panic(place: impl FnOnce() -> (String, String)) -> bool {
    here(|current| {
        if current.polling.get().is_none() {
            return false;
        }
        PANIC.set(Some(place()));
        current.quiet.get()
    })
}

/// Message and place of the last kept panic.
pub fn take_panic() -> Option<(String, String)> {
    PANIC.take()
}

/// Keeps a panic that was kept with other thread-locals.
pub(crate) fn put_panic(panic: Option<(String, String)>) {
    if panic.is_some() {
        PANIC.set(panic);
    }
}
