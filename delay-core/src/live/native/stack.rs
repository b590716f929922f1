//! A call on a stack of its own, which can pause anywhere and go on later.
//!
//! Invariant: `RUNNING` points to the yielder of the call that runs on this thread, and is null while none does.

use crate::live::context;
use corosensei::{Coroutine, CoroutineResult, Yielder, stack::DefaultStack};
use delay_formats::limits;
use std::{
    cell::{Cell, RefCell},
    marker::PhantomData,
    ptr,
};

/// Why a call pauses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pause {
    /// The World has interrupted its process.
    Interrupted,
    /// It would block the thread.
    Stalled,
}

/// How it goes on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Resume {
    /// No other call is paused: what it blocks on is another thread's.
    Alone,
    /// Another call is paused, and may hold a lock.
    Beside,
    /// It is to unwind.
    Unwind,
}

thread_local! {
    static RUNNING: Cell<*const Yielder<Resume, Pause>> = const { Cell::new(ptr::null()) };
    static IS_BESIDE: Cell<bool> = const { Cell::new(false) };
    static HAS_STALLED: Cell<bool> = const { Cell::new(false) };
    static HAS_YIELDED: Cell<bool> = const { Cell::new(false) };
    static POOL: RefCell<Vec<DefaultStack>> = const { RefCell::new(Vec::new()) };
}

/// See the module.
pub(in crate::live) struct Stacked<'b, R> {
    coroutine: Coroutine<Resume, Pause, R>,
    borrows: PhantomData<&'b ()>,
}

impl<'b, R> Stacked<'b, R> {
    /// A call that has not begun. It must not panic.
    pub(in crate::live) fn new(call: impl FnOnce() -> R + 'b) -> Self {
        let stack = POOL.with_borrow_mut(Vec::pop).unwrap_or_else(|| {
            super::platform::watch_waits();
            DefaultStack::new(limits::STACK_BYTES).expect("no memory for the stack of one more interrupted task")
        });
        let run = |yielder: &Yielder<Resume, Pause>, _| {
            RUNNING.set(yielder);
            call()
        };
        // SAFETY: what the call borrows outlives `'b`, and so each `resume`; `Live` runs every call to its end before it is dropped.
        Self { coroutine: unsafe { Coroutine::with_stack_unchecked(stack, run) }, borrows: PhantomData }
    }

    /// Runs it until it returns or pauses.
    pub(in crate::live) fn resume(mut self, how: Resume) -> Result<R, (Self, Pause)> {
        IS_BESIDE.set(how == Resume::Beside);
        HAS_YIELDED.set(false);
        let result = self.coroutine.resume(how);
        RUNNING.set(ptr::null());
        IS_BESIDE.set(false);
        match result {
            CoroutineResult::Yield(pause) => Err((self, pause)),
            CoroutineResult::Return(result) => {
                POOL.with_borrow_mut(|pool| pool.push(self.coroutine.into_stack()));
                Ok(result)
            }
        }
    }
}

/// Pauses the running call.
pub(in crate::live) fn pause(why: Pause) -> Resume {
    let running = RUNNING.get();
    // SAFETY: by the invariant it is the yielder of the call that this code is part of, which lives until that returns.
    let Some(yielder) = (unsafe { running.as_ref() }) else { crate::bug!("a task without a stack is interrupted") };
    let how = yielder.suspend(why);
    RUNNING.set(running);
    how
}

/// Whether the running code can pause.
pub fn is_running() -> bool {
    !RUNNING.get().is_null()
}

/// Whether the running code may wait for a lock that a paused call holds.
pub fn may_stall() -> bool {
    IS_BESIDE.get() && context::is_free()
}

/// Lets the paused calls go on first.
pub fn stall() {
    HAS_STALLED.set(true);
    context::pause(Pause::Stalled);
}

/// Whether the tasks of this thread are known to contend for locks.
#[cfg(can_interrupt)]
pub(super) fn has_stalled() -> bool {
    HAS_STALLED.get()
}

/// Whether the running call has yielded its thread before, since it was resumed.
#[cfg(can_interrupt)]
pub(super) fn yields_again() -> bool {
    HAS_YIELDED.replace(true)
}
