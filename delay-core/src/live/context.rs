//! The current execution: the only thread-local that an execution depends on.
//!
//! While a process is polled, its execution's `Context` stands here, and the controlled ops of `delay-api` find it. A
//! borrow never lasts while user code runs: user values are hashed, shown and dropped outside `with`.

use super::{
    blocked::Threads,
    inputs::InputState,
    interrupted::Unwound,
    labels::Labels,
    memory::Memory,
    monitors::Registered,
    native::stack::{self, Pause, Resume},
    observed::Observations,
    survey::Survey,
    waits::{self, Known},
};
use crate::{
    ids::{Process, Slot},
    live::event::Event,
    world::{
        After, World,
        op::{Answer, ClockOp, Hint, Op, Slots},
    },
};
use delay_formats::{
    coverage::Corner,
    settings::{Keeps, Panics, splits::Origin},
    site::Site,
    verdict::Violation,
};
use qcell::QCellOwner;
use std::{
    any::Any,
    cell::{Cell, RefCell},
    future::Future,
    mem::ManuallyDrop,
    pin::Pin,
    rc::Rc,
    sync::Arc,
    task::Waker,
};

/// A spawned process's future. The engine polls it on one thread, so it need not be `Send`.
pub type TaskFuture<'b> = Pin<Box<dyn Future<Output = ()> + 'b>>;

/// Starts the first process of a node.
pub type Init = Arc<dyn Fn() -> TaskFuture<'static>>;

/// The values of a store, whose type only its handles know.
pub struct OpenStore {
    pub node: Option<Process>,
    pub name: String,
    pub keeps: Keeps,
    pub values: Arc<dyn Any + Send + Sync>,
}

/// What has happened in the present poll.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub struct Polling {
    /// Granted ops of the execution when it began: tells it from other polls of its process.
    pub began: u64,
    /// The poll is under way.
    pub is_poll: bool,
    /// Ops have points before them: this is a poll, and no op is under way.
    pub has_points: bool,
    /// The lazy ops that it has asked for and waits for.
    pub asked: Slots,
    pub left: Left,
    /// It is in the first poll of a biased `select!`. A timer that runs out later can lose: the task may be slow between two branches.
    pub is_biased: bool,
    /// Ops that it has performed without waiting, and grants that it has seen.
    pub ops: u32,
    pub grants: u32,
    /// Looks and rounds of `select!` since it was last interrupted.
    pub(crate) spins: u32,
    /// Sends, signals and looks since it last gave the others a turn.
    pub(crate) streak: u16,
    /// A `timeout` has run out in it.
    pub has_timed_out: bool,
    /// Futures that were ready in it, which tokio counts against its cooperative budget.
    pub(crate) spent: u32,
    /// It has no such budget now.
    pub is_unconstrained: bool,
    /// It is in `block_in_place`.
    pub is_in_place: bool,
    /// It is in a branch of a `select!` that may begin with any.
    pub is_shuffled: bool,
    /// A `yield_now` has returned in it.
    pub has_yielded: bool,
    /// How often it has waited in std, and yielded its thread.
    pub(super) stalls: u8,
    pub(super) yields: u8,

    /// Its next atomic operation is another try of the last.
    pub(super) retries: bool,
    /// The sum of the deadlines that it has fixed and that the World does not have.
    pub deadlines: u64,
}

impl Polling {
    /// Takes one from the cooperative budget; false if it is spent.
    pub fn spend(&mut self) -> bool {
        self.spent += u32::from(!self.is_unconstrained);
        self.is_unconstrained || self.spent <= delay_formats::limits::POLL_BUDGET
    }
}

/// What a poll has left pending so far.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Left {
    #[default]
    Nothing,
    /// A future that had its chance to be ready.
    Waiting,
    /// A lazy future in its first poll, which tokio might have completed.
    Untried,
}

/// What ops see of the execution they run in.
pub struct Context {
    pub world: World,
    /// Opens what handles hold of values: `delay-api/src/owned.rs`.
    pub owner: QCellOwner,
    /// The first processes of nodes, and how to start each again.
    pub nodes: Vec<(Process, Init)>,
    /// Links that let something happen to messages: in words, and whether one matched.
    pub links: Vec<(String, bool)>,
    /// What is stored, by node and name.
    pub stores: Vec<OpenStore>,
    pub polling: Polling,
    /// Counts the ops that do not wait, also those of destructors and those within others.
    pub ops: u32,
    /// Counts the locks and writes that hooks have seen.
    pub(super) writes: u32,
    /// None while the execution is in place: allocations are noted while the context is borrowed.
    pub(super) memory: Option<Box<Memory>>,
    pub(super) known: Rc<Known>,
    pub panics: Panics,
    /// The panics of tasks that nobody has joined.
    pub unjoined: Vec<(Process, Violation)>,
    /// The waker of the leaf whose op was just granted, if that is not its task's.
    pub(super) due: Option<Waker>,
    /// In a recorded execution: the tasks whose last poll has left a waker behind that tokio would keep.
    pub(super) kept_wakers: Vec<Process>,
    pub(crate) survey: Option<Survey>,
    pub threads: Threads,
    pub inputs: InputState,
    /// Unique among all executions of this process: handles of another one are refused.
    pub execution: u64,
    pub labels: Labels,
    pub(crate) monitors: Vec<Registered>,
    pub observations: Observations,
    /// Spawned in this step and not polled yet, in order.
    pub spawned: Vec<(Process, TaskFuture<'static>)>,
    /// The waker each process is polled with.
    pub(crate) wakers: Vec<Waker>,
    /// Wakers of leaf futures that are polled by a combinator with a waker of its own.
    pub(crate) leaf_wakers: Vec<(Process, Slot, Waker)>,
    /// Such wakers that nothing needs any more. Their destructors are user code, and run with the rest of the execution's.
    pub(crate) spent_wakers: Vec<Waker>,
    /// The first violation of this execution.
    pub(crate) violation: Option<Violation>,
    /// Events in words; only a confirming replay records them.
    pub recorder: Option<Vec<Event>>,
    /// Seed of `delay::rng`.
    pub seed: u64,
    /// Events announced while no monitor listened to their type.
    pub(crate) unheard: u64,
    /// The type of the first of them.
    pub(crate) unheard_first: Option<String>,
    /// Values observed while there was no invariant.
    pub unseen: u64,
    /// Wakes by code the engine does not control, and the process that was woken first.
    pub(crate) foreign_wakes: u64,
    pub(crate) woken_first: Option<String>,
}

impl Context {
    /// The actor performs an op that does not wait, and that no report has to place.
    #[cfg_attr(not(debug_assertions), inline(always), expect(clippy::inline_always, reason = "the op is a constant"))]
    pub fn apply(&mut self, op: Op) -> Answer {
        self.world.apply(op, super::poll::SITE)
    }

    /// Tells the search something about what it assumes. Returns the answer, if the hint has one.
    #[cfg_attr(not(debug_assertions), inline(always), expect(clippy::inline_always, reason = "the hint is a constant"))]
    pub fn hint(&mut self, hint: Hint) -> bool {
        self.apply(Op::Hint(hint)).is_true()
    }

    /// Where the actor was spawned.
    #[inline]
    pub fn origin(&self) -> Origin {
        self.world.task(self.world.actor()).origin()
    }

    /// Whether each poll has thread-locals of its own.
    #[inline]
    pub(super) fn is_apart(&self) -> bool {
        self.threads.watches_memory || self.known.waker.get() == waits::Waker::Task
    }

    /// Whether the actor is a destructor on a node that crashes. What that does has no effect.
    #[inline]
    pub fn is_killed(&self) -> bool {
        self.world.state.environment.nodes.is_crashing
    }

    /// A poll begins.
    #[inline]
    pub(super) fn begin_poll(&mut self) {
        if !self.kept_wakers.is_empty() {
            self.kept_wakers.retain(|task| *task != self.world.actor());
        }
        self.polling = Polling { began: self.world.steps(), is_poll: true, has_points: true, ..Polling::default() };
    }

    /// A poll ends or pauses: the deadlines that it keeps to itself become part of its history.
    #[inline]
    fn hold_deadlines(&mut self) {
        if self.polling.deadlines != 0 {
            self.apply(Op::Clock(ClockOp::Hold(self.polling.deadlines)));
        }
    }

    /// The actor does something, perhaps because a future was pending.
    #[inline]
    pub fn acts(&mut self) {
        match self.polling.left {
            Left::Nothing => {}
            Left::Waiting => _ = self.hint(Hint::DoubtLazy),
            Left::Untried => _ = self.hint(Hint::NeedEager),
        }
    }

    /// The actor polls a future after another was pending. Had that one been ready, plain code between them might have seen it.
    pub fn polls_beside(&mut self) {
        self.hint(Hint::DoubtLazy);
        if self.polling.left == Left::Untried {
            self.meets(Corner::Together);
        }
    }

    /// Notes what an op did, if this execution is being recorded.
    #[inline]
    pub fn record(&mut self, site: Site, text: impl FnOnce(&Self) -> String) {
        if self.recorder.is_some() {
            let text = text(self);
            self.record_text(self.world.actor(), site, text);
        }
    }

    #[cold]
    pub fn record_text(&mut self, process: Process, site: Site, text: String) {
        let (site, text) = self.narrated(process, site, text);
        let process = self.labels.process(&self.world, process);
        let (step, now) = (self.world.choices(), self.world.state.clock.now());
        if let Some(events) = &mut self.recorder {
            events.push(Event { step, now, process, text, site: Some(site), subject: self.labels.take_subject() });
        }
    }

    /// The program is in a corner that the search does not look into, and its claim has to say so.
    pub fn meets(&self, corner: Corner) {
        self.known.corners.update(|corners| corners | corner.bit());
    }

    /// The program asks how much time lies between two readings of the clock.
    pub fn measures_time(&self) {
        self.known.measures_time.set(true);
    }

    /// The first violation stands; later ones are consequences.
    pub fn violate(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }
}

/// It needs no destructor, so that no op has to ask whether its thread is ending: an execution is put in place and taken out again.
struct Current {
    context: RefCell<ManuallyDrop<Option<Box<Context>>>>,
    memory: RefCell<ManuallyDrop<Option<Box<Memory>>>>,
    /// The engine itself is waking a leaf of this process.
    waking: Cell<Option<Process>>,
    /// The process being polled.
    polling: Cell<Option<Process>>,
    /// It woke itself.
    self_woken: Cell<bool>,
    /// A panic on this thread is the program's and is kept for the report instead of being printed.
    quiet: Cell<bool>,
}

thread_local! {
    static CURRENT: Current = const {
        Current {
            context: RefCell::new(ManuallyDrop::new(None)),
            memory: RefCell::new(ManuallyDrop::new(None)), waking: Cell::new(None),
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
    // Generic code is compiled with its caller. In a debug build that is hundreds of copies, and none is optimised.
    #[cfg(debug_assertions)]
    {
        let (mut f, mut result) = (Some(f), None);
        with_dyn(&mut |context| {
            if let Some(f) = f.take() {
                result = Some(f(context));
            }
        });
        result
    }
    #[cfg(not(debug_assertions))]
    here(|current| current.context.borrow_mut().as_deref_mut().map(f))
}

#[cfg(debug_assertions)]
fn with_dyn(f: &mut dyn FnMut(&mut Context)) {
    here(|current| current.context.borrow_mut().as_deref_mut().map(f));
}

/// Runs `f` on what the current execution knows of memory, unless that is under way.
#[inline]
pub(super) fn with_memory<R>(f: impl FnOnce(&mut Memory) -> R) -> Option<R> {
    here(|current| current.memory.try_borrow_mut().ok()?.as_deref_mut().map(f))
}

/// The process that allocates now, if one does, and whether it is our own code.
#[inline]
pub(super) fn allocator() -> Option<(Process, bool)> {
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
        **current.memory.borrow_mut() = context.as_mut().and_then(|context| context.memory.take());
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
        if let Some(context) = context {
            context.memory = current.memory.borrow_mut().take();
        }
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
            After::Took if context.leaf_wakers.is_empty() => {
                context.begin_poll();
                None
            }
            after => Some(after),
        }
    })
}

/// Whether an execution is in place and user code runs.
pub(super) fn is_free() -> bool {
    here(|current| {
        current.context.try_borrow_mut().is_ok_and(|context| context.is_some())
            && current.memory.try_borrow_mut().is_ok()
    })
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
pub(super) fn wake_own(waker: Waker) -> bool {
    let before = here(|current| current.self_woken.replace(false));
    waker.wake();
    here(|current| current.self_woken.replace(before))
}

/// The process being polled is polled again if it is pending.
pub(super) fn wake_self() {
    here(|current| current.self_woken.set(true));
}

/// Panics are kept and not printed, until the execution is taken out.
pub(super) fn hush() {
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
pub(super) fn put_panic(panic: Option<(String, String)>) {
    if panic.is_some() {
        PANIC.set(panic);
    }
}
