//! A call on a stack of its own, which can pause anywhere and go on later.
//!
//! A stack belongs to a *fiber*, which makes one call after the other: to set up a coroutine takes longer than most polls.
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
    /// The call would block the thread.
    Stalled,
    /// The call is cut off, and is never resumed.
    Cut(Cut),
}

/// Why a call is cut off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cut {
    /// The call does not return, or blocks where it cannot be set aside.
    Stuck,
    /// The call panics within a panic.
    Aborts,
}

/// How it goes on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Resume {
    /// No other call is paused: what it blocks on is another thread's.
    Alone,
    /// Another call is paused, and may hold a lock.
    Beside,
    /// The call must unwind.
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
    yielder: Cell<*const Yielder<Resume, Option<Pause>>>,
    /// What an idle fiber runs when it is resumed: an instance of [`enter`].
    entry: Cell<fn()>,
    /// The two `Option`s of the [`Stacked::resume`] that is under way.
    call: Cell<*mut ()>,
    result: Cell<*mut ()>,
    top: Cell<usize>,
    is_beside: Cell<bool>,
    /// True if the call is in a hook, which only the hook can unwind.
    is_foreign: Cell<bool>,
    alarm: Cell<Option<&'static Alarm>>,
}

/// What calls are made of.
struct Pool {
    #[expect(clippy::vec_box, reason = "one is moved out and in for each poll")]
    fibers: Vec<Box<Fiber>>,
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
            fibers: Vec::new(),
            seats: Vec::new(),
            main: None,
            is_main_taken: false,
            alarm: Alarm::take(),
            abandoned: 0,
        }
    }

    #[inline]
    #[expect(clippy::unnecessary_box_returns, reason = "it stays in its box")]
    fn lend(&mut self, locals: Locals) -> Box<Fiber> {
        let mut fiber = self.fibers.pop().unwrap_or_else(|| Box::new(Fiber::new(self.alarm)));
        if locals != Locals::Shared {
            self.seat(&mut fiber, locals);
        }
        fiber
    }

    #[inline(never)]
    fn seat(&mut self, fiber: &mut Fiber, locals: Locals) {
        fiber.is_main = locals == Locals::Main && !mem::replace(&mut self.is_main_taken, true);
        fiber.seat = if fiber.is_main { self.main.take() } else { self.seats.pop() }.or_else(Seat::new);
    }

    #[inline]
    fn take_back(&mut self, fiber: Box<Fiber>) {
        if fiber.is_busy || fiber.is_main || fiber.seat.is_some() {
            self.unseat(fiber);
        } else {
            self.fibers.push(fiber);
        }
    }

    #[inline(never)]
    fn unseat(&mut self, mut fiber: Box<Fiber>) {
        let (seat, is_main) = (fiber.seat.take(), mem::take(&mut fiber.is_main));
        self.is_main_taken &= !is_main;
        if fiber.is_busy {
            mem::forget(fiber);
            seat.into_iter().for_each(Seat::abandon);
            self.abandoned += 1;
            ABANDONED.fetch_add(1, Ordering::Relaxed);
            return;
        }
        self.fibers.push(fiber);
        if is_main {
            self.main = seat;
        } else {
            self.seats.extend(seat);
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
            entry: Cell::new(|| ()),
 call: Cell::new(ptr::null_mut()),
 result: Cell::new(ptr::null_mut()),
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

/// The same for `RUNNING.with`.
#[inline]
fn with_running<R>(f: impl FnOnce(&Running) -> R) -> R {
    RUNNING.try_with(f).unwrap_or_else(|_| bug!("it has no destructor"))
}

/// See the module. It yields none when a call has returned.
struct Fiber {
    coroutine: Coroutine<Resume, Option<Pause>, ()>,
    top: usize,
    alarm: &'static Alarm,
    /// What follows is of its present call.
    seat: Option<Seat>,
    is_main: bool,
    is_busy: bool,
    is_foreign: bool,
}

impl Fiber {
    #[cold]
    fn new(alarm: &'static Alarm) -> Self {
        /// Not inlined into the loop, which would keep the address of one call's thread-locals for the next.
        #[inline(never)]
        fn entry(yielder: &Yielder<Resume, Option<Pause>>) -> fn() {
            with_running(|running| {
                running.yielder.set(yielder);
                running.entry.get()
            })
        }
        let stack =
            DefaultStack::new(limits::STACK_BYTES).expect("no memory for the stack of one more interrupted task");
        let top = stack.base().get();
        let coroutine = Coroutine::with_stack(stack, |yielder, _| {
            loop {
                entry(yielder)();
                yielder.suspend(None);
            }
        });
        Self { coroutine, top, alarm, seat: None, is_main: false, is_busy: false, is_foreign: false }
    }
}

impl Drop for Fiber {
    fn drop(&mut self) {
        // SAFETY: an idle fiber holds no values, and a busy one is only dropped by `Stacked::discard`.
        unsafe { self.coroutine.force_reset() };
    }
}

/// Moves a call to the stack of its fiber, and its result back.
fn enter<F: FnOnce() -> R, R>() {
    // SAFETY: the `resume` that has named this function points to an `Option<F>`, which it does not touch meanwhile.
    let call = unsafe { (*with_running(|running| running.call.get()).cast::<Option<F>>()).take() };
    let result = call.map(|call| call());
    // SAFETY: a call only runs within a `resume` of its `Stacked<R>`, and the present one points to an empty `Option<R>`.
    unsafe { with_running(|running| running.result.get()).cast::<Option<R>>().write(result) };
}

/// A call on its own stack. One that is dropped before it has returned is left where it stands, since others may point into its stack.
pub(in crate::live) struct Stacked<'b, R> {
    /// None only when it is dropped.
    fiber: Option<Box<Fiber>>,
    borrows: PhantomData<Cell<(&'b (), R)>>,
}

impl<'b, R> Stacked<'b, R> {
    /// Room for a call.
    #[inline]
    pub(in crate::live) fn new(locals: Locals) -> Self {
        Self { fiber: Some(with_pool(|pool| pool.lend(locals))), borrows: PhantomData }
    }

    #[inline]
    fn fiber(&mut self) -> &mut Fiber {
        self.fiber.as_mut().unwrap_or_else(|| bug!("it is not being dropped"))
    }

    /// Whether it has paused in a hook.
    pub(in crate::live) fn is_foreign(&self) -> bool {
        self.fiber.as_ref().is_some_and(|fiber| fiber.is_foreign)
    }

    #[inline]
    pub(in crate::live) fn has_seat(&self) -> bool {
        self.fiber.as_ref().is_some_and(|fiber| fiber.seat.is_some())
    }

    /// Whether it has the thread-locals of the thread that makes it.
    #[inline]
    pub(in crate::live) fn is_shared(&self) -> bool {
        self.fiber.as_ref().is_some_and(|fiber| fiber.seat.is_none() && !fiber.is_main)
    }

    /// Runs `f` with the thread-locals of this call. A call with a seat is only resumed in there.
    pub(in crate::live) fn seated<T>(&mut self, f: impl FnOnce(&mut Self) -> T) -> T {
        let Some(seat) = self.fiber().seat.take() else { return f(self) };
        let (mut f, mut result) = (Some(f), None);
        seat.enter(&mut || result = f.take().map(|f| f(self)));
        self.fiber().seat = Some(seat);
        result.unwrap_or_else(|| bug!("a seat runs what it is given"))
    }

    /// Cuts off the call's next run after `seconds`. A patient alarm allows more time, until [`end_patience`].
    #[inline]
    pub(in crate::live) fn set_alarm(&mut self, seconds: u32, is_patient: bool) {
        self.fiber().alarm.set(seconds, is_patient);
    }

    /// Runs until the call pauses, or has put its result in place. The first time it takes `call`, which must not panic.
    ///
    /// Both stay where they are, since a copy of what was just written stalls the processor.
    #[inline]
    pub(in crate::live) fn resume<F: FnOnce() -> R + 'b>(
        &mut self,
        call: &mut Option<F>,
        result: &mut Option<R>,
        how: Resume,
    ) -> Option<Pause> {
        let fiber = self.fiber();
        with_running(|running| {
            running.entry.set(enter::<F, R>);
            running.call.set(ptr::from_mut(call).cast());
            running.result.set(ptr::from_mut(result).cast());
            running.top.set(fiber.top);
            running.is_beside.set(how == Resume::Beside);
            running.is_foreign.set(fiber.is_foreign);
            running.alarm.set(Some(fiber.alarm));
        });
        fiber.is_busy = true;
        let CoroutineResult::Yield(pause) = fiber.coroutine.resume(how) else { bug!("a fiber does not end") };
        fiber.alarm.clear();
        fiber.is_busy = pause.is_some();
        fiber.is_foreign = with_running(|running| {
            running.yielder.set(ptr::null());
            running.is_beside.set(false);
            running.is_foreign.replace(false)
        });
        if let Some(Pause::Cut(_)) = pause {
            platform::forget_panics();
        }
        pause
    }

    /// Frees the stack of a call without a seat that was cut off. The values on it are leaked.
    ///
    /// # Safety
    /// Nothing points into the stack any more: its frames have no scoped threads, and no pinned values that are linked elsewhere.
    pub(in crate::live) unsafe fn discard(mut self) {
        self.fiber = None;
    }
}

impl<R> Drop for Stacked<'_, R> {
    #[inline]
    fn drop(&mut self) {
        if let Some(fiber) = self.fiber.take() {
            with_pool(|pool| pool.take_back(fiber));
        }
    }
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
    let running = with_running(|running| running.yielder.get());
    // SAFETY: by the invariant it is the yielder of the call that this code is part of, which lives until that returns.
    let Some(yielder) = (unsafe { running.as_ref() }) else { bug!("a task without a stack is interrupted") };
    let how = yielder.suspend(Some(why));
    with_running(|now| now.yielder.set(running));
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
    with_running(|running| !running.yielder.get().is_null())
}

/// Whether another call is paused beside the running one.
pub(in crate::live) fn is_beside() -> bool {
    with_running(|running| running.is_beside.get())
}

/// The running call has no more seconds than it was given.
pub(in crate::live) fn end_patience() {
    alarm().inspect(|alarm| alarm.end_patience());
}

/// The running call has at least so many seconds in all.
pub(in crate::live) fn extend_alarm_to(seconds: u32) {
    alarm().inspect(|alarm| alarm.extend_to(seconds));
}

/// That of the running call.
pub(super) fn alarm() -> Option<&'static Alarm> {
    with_running(|running| running.alarm.get()).filter(|_| is_running())
}

/// The stack of the running call; empty if there is none.
#[cfg(can_interrupt)]
pub(super) fn bounds() -> std::ops::Range<usize> {
    let top = with_running(|running| running.top.get());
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
            with_running(|running| running.is_foreign.set(false));
        }
    }
    let handler = handler()?;
    if with_running(|running| running.is_foreign.replace(true)) {
        return None;
    }
    let _leave = Leave;
    Some(hook(handler))
}
