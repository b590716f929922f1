//! A call on a stack of its own, which can pause anywhere and go on later.
//!
//! Invariant: `running` points to the yielder of the call that runs on this thread, and is null while none does.

#[cfg(can_interrupt)]
use super::hooks::{HANDLER, Handler};
use super::platform::{self, Alarm, Seat};
use corosensei::{
    Coroutine, CoroutineResult, Yielder,
    stack::{DefaultStack, Stack as _},
};
use delay_formats::{bug, limits};
use std::{
    cell::{Cell, RefCell},
    marker::PhantomData,
    mem, ptr,
    sync::atomic::{AtomicU32, Ordering},
};

/// Why a call pauses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pause {
    /// The World has interrupted its process.
    Interrupted,
    /// It would block the thread.
    Stalled,
    /// It is never resumed.
    Cut(Cut),
}

/// Why a call is cut off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cut {
    /// It does not return, or blocks where it cannot be set aside.
    Stuck,
    /// It panics within a panic.
    Aborts,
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

/// Whose thread-locals a call has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::live) enum Locals {
    /// Those of the thread that makes it.
    Shared,
    /// Any that no other call has meanwhile.
    Worker,
    /// The same, and those of the last such call if that has returned.
    Main,
}

/// The call that runs on this thread. It needs no destructor, so that hooks can ask while the thread ends.
struct Running {
    yielder: Cell<*const Yielder<Resume, Pause>>,
    top: Cell<usize>,
    is_beside: Cell<bool>,
    /// It is in a hook, which only the hook can unwind.
    is_foreign: Cell<bool>,
    alarm: Cell<Option<&'static Alarm>>,
}

/// What calls are made of.
struct Pool {
    stacks: Vec<DefaultStack>,
    seats: Vec<Seat>,
    main: Option<Seat>,
    is_main_taken: bool,
    alarm: &'static Alarm,
    abandoned: u32,
}

impl Pool {
    fn new() -> Self {
        platform::watch_waits();
        Self {
            stacks: Vec::new(),
            seats: Vec::new(),
            main: None,
            is_main_taken: false,
            alarm: Alarm::take(),
            abandoned: 0,
        }
    }

    /// Says too whether it is the main one.
    #[inline]
    fn seat(&mut self, locals: Locals) -> (Option<Seat>, bool) {
        match locals {
            Locals::Shared => (None, false),
            Locals::Main if !mem::replace(&mut self.is_main_taken, true) => (self.main.take().or_else(Seat::new), true),
            Locals::Main | Locals::Worker => (self.seats.pop().or_else(Seat::new), false),
        }
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        self.alarm.give_back();
    }
}

thread_local! {
    static RUNNING: Running = const {
        Running {
            yielder: Cell::new(ptr::null()),
            top: Cell::new(0),
            is_beside: Cell::new(false),
            is_foreign: Cell::new(false),
            alarm: Cell::new(None),
        }
    };
    static POOL: RefCell<Pool> = RefCell::new(Pool::new());
}

/// `POOL.with_borrow_mut`, by way of what the standard library inlines.
#[inline]
fn with_pool<R>(f: impl FnOnce(&mut Pool) -> R) -> R {
    POOL.try_with(|pool| f(&mut pool.borrow_mut())).unwrap_or_else(|_| bug!("a task is polled while its thread ends"))
}

/// A call on its own stack. One that is dropped before it has returned is left where it stands, since others may point into its stack.
pub(in crate::live) struct Stacked<'b, R> {
    /// None only when it is dropped.
    coroutine: Option<Coroutine<Resume, Pause, R>>,
    top: usize,
    seat: Option<Seat>,
    is_main: bool,
    alarm: &'static Alarm,
    is_foreign: bool,
    borrows: PhantomData<&'b ()>,
}

impl<'b, R> Stacked<'b, R> {
    /// A call that has not begun. It must not panic.
    #[inline]
    pub(in crate::live) fn new(locals: Locals, call: impl FnOnce() -> R + 'b) -> Self {
        let (stack, (seat, is_main), alarm) = with_pool(|pool| (pool.stacks.pop(), pool.seat(locals), pool.alarm));
        let stack = stack.unwrap_or_else(new_stack);
        let top = stack.base().get();
        let run = |yielder: &Yielder<Resume, Pause>, _| {
            RUNNING.with(|running| running.yielder.set(yielder));
            call()
        };
        // SAFETY: what the call borrows outlives `'b`, and so each `resume`; it is not resumed or unwound when it is dropped.
        let coroutine = Some(unsafe { Coroutine::with_stack_unchecked(stack, run) });
        Self { coroutine, top, seat, is_main, alarm, is_foreign: false, borrows: PhantomData }
    }

    /// Whether it has paused in a hook.
    pub(in crate::live) fn is_foreign(&self) -> bool {
        self.is_foreign
    }

    #[inline]
    pub(in crate::live) fn has_seat(&self) -> bool {
        self.seat.is_some()
    }

    /// Runs `f` with the thread-locals of this call. A call with a seat is only resumed in there.
    pub(in crate::live) fn seated<T>(&mut self, f: impl FnOnce(&mut Self) -> T) -> T {
        let Some(seat) = self.seat.take() else { return f(self) };
        let (mut f, mut result) = (Some(f), None);
        seat.enter(&mut || result = f.take().map(|f| f(self)));
        self.seat = Some(seat);
        result.unwrap_or_else(|| bug!("a seat runs what it is given"))
    }

    /// Its next run is cut off after so many seconds. A patient alarm gives it more, until [`end_patience`].
    #[inline]
    pub(in crate::live) fn set_alarm(&self, seconds: u32, is_patient: bool) {
        self.alarm.set(seconds, is_patient);
    }

    /// Runs it until it returns or pauses.
    #[inline]
    pub(in crate::live) fn resume(&mut self, how: Resume) -> Result<R, Pause> {
        RUNNING.with(|running| {
            running.top.set(self.top);
            running.is_beside.set(how == Resume::Beside);
            running.is_foreign.set(self.is_foreign);
            running.alarm.set(Some(self.alarm));
        });
        let Some(coroutine) = &mut self.coroutine else { bug!("it is not being dropped") };
        let result = coroutine.resume(how);
        self.alarm.clear();
        self.is_foreign = RUNNING.with(|running| {
            running.yielder.set(ptr::null());
            running.is_beside.set(false);
            running.is_foreign.replace(false)
        });
        match result {
            CoroutineResult::Return(result) => Ok(result),
            CoroutineResult::Yield(pause) => {
                if let Pause::Cut(_) = pause {
                    platform::forget_panics();
                }
                Err(pause)
            }
        }
    }

    /// It was cut off in the destructors of a value, and its stack is used again.
    pub(in crate::live) fn recycle(mut self) {
        // SAFETY: such frames hold the rest of that value, which is leaked, and nothing that is pinned.
        self.coroutine.iter_mut().for_each(|coroutine| unsafe { coroutine.force_reset() });
    }
}

impl<R> Drop for Stacked<'_, R> {
    #[inline]
    fn drop(&mut self) {
        let (Some(coroutine), seat) = (self.coroutine.take(), self.seat.take()) else { return };
        with_pool(|pool| {
            pool.is_main_taken &= !self.is_main;
            if coroutine.done() {
                pool.stacks.push(coroutine.into_stack());
                if self.is_main {
                    pool.main = seat;
                } else if let Some(seat) = seat {
                    pool.seats.push(seat);
                }
            } else {
                mem::forget(coroutine);
                seat.into_iter().for_each(Seat::abandon);
                pool.abandoned += 1;
                ABANDONED.fetch_add(1, Ordering::Relaxed);
            }
        });
    }
}

#[cold]
fn new_stack() -> DefaultStack {
    DefaultStack::new(limits::STACK_BYTES).expect("no memory for the stack of one more interrupted task")
}

/// The calls that all threads have left where they stood.
static ABANDONED: AtomicU32 = AtomicU32::new(0);

/// Whether this thread has left too many calls where they stood. The kernel limits the stacks of the whole process.
pub(in crate::live) fn has_abandoned_too_many() -> bool {
    let is_crowded = ABANDONED.load(Ordering::Relaxed) > 4 * limits::ABANDONED_MAX;
    POOL.with_borrow(|pool| pool.abandoned)
        > if is_crowded { limits::ABANDONED_MAX / 16 } else { limits::ABANDONED_MAX }
}

/// Pauses the running call.
pub(in crate::live) fn pause(why: Pause) -> Resume {
    let running = RUNNING.with(|running| running.yielder.get());
    // SAFETY: by the invariant it is the yielder of the call that this code is part of, which lives until that returns.
    let Some(yielder) = (unsafe { running.as_ref() }) else { bug!("a task without a stack is interrupted") };
    let how = yielder.suspend(why);
    RUNNING.with(|now| now.yielder.set(running));
    how
}

/// Leaves the running call for good.
pub(in crate::live) fn cut(why: Cut) -> ! {
    pause(Pause::Cut(why));
    bug!("a call that was cut off goes on")
}

/// Whether the running code can pause.
#[inline]
pub fn is_running() -> bool {
    RUNNING.with(|running| !running.yielder.get().is_null())
}

/// Whether another call is paused beside the running one.
pub(in crate::live) fn is_beside() -> bool {
    RUNNING.with(|running| running.is_beside.get())
}

/// The running call has no more seconds than it was given.
pub(in crate::live) fn end_patience() {
    alarm().inspect(|alarm| alarm.end_patience());
}

/// That of the running call.
pub(super) fn alarm() -> Option<&'static Alarm> {
    RUNNING.with(|running| running.alarm.get()).filter(|_| is_running())
}

/// The stack of the running call; empty if there is none.
#[cfg(can_interrupt)]
pub(super) fn bounds() -> std::ops::Range<usize> {
    let top = RUNNING.with(|running| running.top.get());
    if is_running() { top - limits::STACK_BYTES..top } else { 0..0 }
}

/// The handler, if a call is in the user's code.
#[cfg(can_interrupt)]
#[inline]
pub(super) fn handler() -> Option<&'static Handler> {
    HANDLER.get().filter(|handler| is_running() && (handler.is_free)())
}

/// Runs a hook, if the user's code of a task has called it. What the hook itself does reaches no hook.
#[cfg(can_interrupt)]
#[inline]
pub(super) fn from_foreign<R>(hook: impl FnOnce(&Handler) -> R) -> Option<R> {
    struct Leave;
    impl Drop for Leave {
        fn drop(&mut self) {
            RUNNING.with(|running| running.is_foreign.set(false));
        }
    }
    let handler = handler()?;
    if RUNNING.with(|running| running.is_foreign.replace(true)) {
        return None;
    }
    let _leave = Leave;
    Some(hook(handler))
}
