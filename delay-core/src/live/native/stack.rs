//! A call on a stack of its own, which can pause anywhere and go on later.
//!
//! Invariant: `running` points to the yielder of the call that runs on this thread, and is null while none does.

use super::platform::{self, Seat};
use crate::live::context;
use corosensei::{
    Coroutine, CoroutineResult, Yielder,
    stack::{DefaultStack, Stack as _},
};
use delay_formats::limits;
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

/// The call that runs on this thread. It needs no destructor, so that hooks can ask while the thread ends.
struct Running {
    yielder: Cell<*const Yielder<Resume, Pause>>,
    top: Cell<usize>,
    is_beside: Cell<bool>,
    /// It is in a hook, which only the hook can unwind.
    is_foreign: Cell<bool>,
    seconds: Cell<i32>,
    /// The alarm has come since it was resumed.
    has_ticked: Cell<bool>,
}

/// What calls are made of.
#[derive(Default)]
struct Pool {
    stacks: Vec<DefaultStack>,
    seats: Vec<Seat>,
    abandoned: u32,
}

thread_local! {
    static RUNNING: Running = const {
        Running {
            yielder: Cell::new(ptr::null()),
            top: Cell::new(0),
            is_beside: Cell::new(false),
            is_foreign: Cell::new(false),
            seconds: Cell::new(0),
            has_ticked: Cell::new(false),
        }
    };
    static POOL: RefCell<Pool> = RefCell::default();
}

/// See the module. One that is dropped before it has returned is left where it stands, since others may point into its stack.
pub(in crate::live) struct Stacked<'b, R> {
    /// None only when it is dropped.
    coroutine: Option<Coroutine<Resume, Pause, R>>,
    top: usize,
    seat: Option<Seat>,
    is_foreign: bool,
    borrows: PhantomData<&'b ()>,
}

impl<'b, R> Stacked<'b, R> {
    /// A call that has not begun. It must not panic. `is_apart`: it has thread-locals that no other call has meanwhile.
    #[inline]
    pub(in crate::live) fn new(is_apart: bool, call: impl FnOnce() -> R + 'b) -> Self {
        let (stack, seat) = POOL.with_borrow_mut(|pool| (pool.stacks.pop(), is_apart.then(|| pool.seats.pop())));
        let stack = stack.unwrap_or_else(new_stack);
        let (top, seat) = (stack.base().get(), seat.and_then(|seat| seat.or_else(Seat::new)));
        let run = |yielder: &Yielder<Resume, Pause>, _| {
            RUNNING.with(|running| running.yielder.set(yielder));
            call()
        };
        // SAFETY: what the call borrows outlives `'b`, and so each `resume`; it is not resumed or unwound when it is dropped.
        let coroutine = Some(unsafe { Coroutine::with_stack_unchecked(stack, run) });
        Self { coroutine, top, seat, is_foreign: false, borrows: PhantomData }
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
        result.unwrap_or_else(|| crate::bug!("a seat runs what it is given"))
    }

    /// Runs it until it returns or pauses, for so many seconds at most.
    #[inline]
    pub(in crate::live) fn resume(&mut self, how: Resume, seconds: u32) -> Result<R, Pause> {
        RUNNING.with(|running| {
            running.top.set(self.top);
            running.is_beside.set(how == Resume::Beside);
            running.is_foreign.set(self.is_foreign);
            running.seconds.set(seconds.cast_signed());
            running.has_ticked.set(false);
        });
        let Some(coroutine) = &mut self.coroutine else { crate::bug!("it is not being dropped") };
        let result = coroutine.resume(how);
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
        POOL.with_borrow_mut(|pool| {
            if coroutine.done() {
                pool.stacks.push(coroutine.into_stack());
                pool.seats.extend(seat);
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
    platform::watch_waits();
    platform::set_alarm();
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
    let Some(yielder) = (unsafe { running.as_ref() }) else { crate::bug!("a task without a stack is interrupted") };
    let how = yielder.suspend(why);
    RUNNING.with(|now| now.yielder.set(running));
    how
}

/// Leaves the running call for good.
pub(in crate::live) fn cut(why: Cut) -> ! {
    pause(Pause::Cut(why));
    crate::bug!("a call that was cut off goes on")
}

/// Whether the running code can pause.
#[inline]
pub fn is_running() -> bool {
    RUNNING.with(|running| !running.yielder.get().is_null())
}

/// Whether the running code may wait for a lock that a paused call holds.
pub fn may_stall() -> bool {
    RUNNING.with(|running| running.is_beside.get()) && context::is_free()
}

/// Lets the paused calls go on first.
pub fn stall() {
    context::pause(Pause::Stalled);
}

/// The stack of the running call; empty if there is none.
#[cfg(can_interrupt)]
pub(super) fn bounds() -> std::ops::Range<usize> {
    let top = RUNNING.with(|running| running.top.get());
    if is_running() { top - limits::STACK_BYTES..top } else { 0..0 }
}

/// A second has passed. Returns how many the running call has left, if this code is on its stack.
#[cfg(can_interrupt)]
pub(super) fn count_second(is_out_of_memory: fn() -> bool) -> Option<i32> {
    let here = 0u8;
    bounds().contains(&ptr::from_ref(std::hint::black_box(&here)).addr()).then(|| {
        RUNNING.with(|running| {
            let is_over = running.has_ticked.replace(true) && is_out_of_memory();
            running.seconds.update(|left| if is_over { left.min(0) - 1 } else { left - 1 });
            running.seconds.get()
        })
    })
}

/// Runs a hook, if the user's code of a task has called it. What the hook itself does reaches no hook.
#[cfg(can_interrupt)]
#[inline]
pub(super) fn from_foreign<R>(hook: impl FnOnce() -> R) -> Option<R> {
    struct Leave;
    impl Drop for Leave {
        fn drop(&mut self) {
            RUNNING.with(|running| running.is_foreign.set(false));
        }
    }
    if !is_running() || !context::is_free() || RUNNING.with(|running| running.is_foreign.replace(true)) {
        return None;
    }
    let _leave = Leave;
    Some(hook())
}
