//! The one entry point for ops that do not wait: other tasks may run before each such op, and never within one.

use crate::{
    live::{
        native::stack::{self, Cut, Pause},
        task::context::{self, Context, Left},
    },
    world::{
        Resumption,
        op::{Answer, ClockOp, Hint, Op, Outcomes, TaskOp, Turn},
    },
};
use delay_formats::{
    coverage::Corner,
    limits,
    settings::splits::{Class, Key},
    site::Site,
    verdict::Violation,
};
use std::{
    task::{self, Poll},
    thread,
};

/// An op that is under way. The ops that it is made of have no points of their own.
#[must_use = "the op lasts as long as this"]
pub struct Atomic(Option<Class>);

/// Begins an op. Outside a poll of a controlled task it does nothing.
#[cfg_attr(not(debug_assertions), inline)]
pub fn op(class: Class) -> Atomic {
    if matches!(class, Class::Send | Class::Signal | Class::Look) && context::with(extend_streak) == Some(true) {
        give_turn();
    }
    let op = foreign(class);
    match class {
        _ if op.0.is_none() => {}
        Class::Look | Class::Clock => {
            spin(context::with(|context| class.at(context.origin())).unwrap_or_else(|| crate::bug!("it is polled")));
        }
        // A poll that a crash cuts short is run out with its sends and announcements muted. These cannot be.
        Class::Signal | Class::Observe
            if context::with(|context| context.world.state.environment.nodes.is_crashing) == Some(true) =>
        {
            context::unwind()
        }
        _ => {}
    }
    op
}

/// Counts an op. Returns whether it is time for the others to move.
#[inline]
fn extend_streak(context: &mut Context) -> bool {
    context.polling.streak = (context.polling.streak + u16::from(context.polling.has_points)) % limits::STREAK_MAX;
    context.polling.streak == 0 && context.polling.has_points
}

/// A loop that never waits is preempted, as on a machine. So it has steps that can be counted, and what it waits for can happen.
#[cold]
fn give_turn() {
    let turn = context::with(|Context { world, labels, threads, .. }| {
        let (ledger, plan) = (&world.ledger, &world.state.environment.plan);
        let has_own_thread = !ledger.assumptions.splits.is_current_thread() || world.task(world.actor()).is_thread();
        let can = cfg!(can_interrupt) && has_own_thread && !ledger.is_alone() && threads.preempts;
        // An explorer may run a task that yields again at once. It takes a timer last, and time passes for those that sleep.
        let op = if plan.lets_time_pass() && plan.clocks.horizon.is_none() {
            Op::Clock(ClockOp::Sleep(world.actors_now() + limits::STREAK_NANOS))
        } else {
            Op::Turn(Turn::Yield)
        };
        can.then(|| (op, labels.site_of(world.actor()).unwrap_or(super::SITE)))
    });
    if let Some((op, site)) = turn.flatten().filter(|_| !thread::panicking()) {
        context::with(|context| context.hint(Hint::Threads));
        block(&[op], site);
    }
}

/// Begins an op without unwinding, as a hook needs it.
#[inline]
pub(crate) fn foreign(class: Class) -> Atomic {
    let Some(is_interrupted) = context::with(|context| enter(context, class)).flatten() else { return Atomic(None) };
    if is_interrupted {
        context::pause(Pause::Interrupted);
    }
    Atomic(Some(class))
}

impl Atomic {
    /// Runs a part of the op in which the task can be set aside, if it could be before the op.
    pub fn with_points<R>(&self, f: impl FnOnce() -> R) -> R {
        let set = |has_points| self.0.and_then(|_| context::with(|context| context.polling.has_points = has_points));
        set(true);
        let result = f();
        set(false);
        result
    }
}

/// Runs user code within an op. No other task comes in there, which the claim has to say if that code has ops of its own.
pub fn coarse<R>(f: impl FnOnce() -> R) -> R {
    let ops = || context::with(|context| (context.tasks.ops, context.tasks.writes));
    let (before, result) = (ops(), f());
    if ops() != before {
        context::with(|context| context.meets(Corner::Coarse));
    }
    result
}

/// Runs the bookkeeping of a primitive. No other task comes in there, even where it uses watched memory.
pub fn joined<R>(f: impl FnOnce() -> R) -> R {
    struct Restore(Option<bool>);
    impl Drop for Restore {
        fn drop(&mut self) {
            context::with(|context| context.polling.has_points = self.0 == Some(true));
        }
    }
    let _before = Restore(context::with(|context| std::mem::take(&mut context.polling.has_points)));
    f()
}

/// Whether the running code may wait for a lock that a paused poll holds.
pub fn may_stall() -> bool {
    stack::is_beside() && context::is_free()
}

/// The poll has begun a long computation of ours that is certain to end, and must not be mistaken for a poll that spins.
pub fn allow_long_poll() {
    stack::extend_alarm_to(limits::POLL_SECONDS_DEFAULT);
}

/// Lets the paused polls go on first.
pub fn stall() {
    context::pause(Pause::Stalled);
}

/// The actor's next op changes what stays when its node crashes, and so needs a step of its own.
pub fn outlives_crash(context: &mut Context, class: Class) {
    let state = &context.world.state;
    if state.tasks.node_of(context.world.actor()).is_some_and(|root| state.environment.may_crash(root)) {
        context.hint(Hint::Need(class.at(context.origin())));
    }
}

/// Blocks in the middle of a poll until one of the ops is granted, and returns it. None if the caller has to look for itself.
pub fn block(ops: &[Op], site: Site) -> Option<Op> {
    let before = context::with(|context| {
        context.acts();
        context.survey_end();
        context.world.block(ops, site)
    })?;
    resume(before)
}

/// The same, or until a future that the poll has left pending can go on.
pub fn park(ops: &[Op], site: Site) -> Option<Op> {
    let before = context::with(|context| {
        context.hint(Hint::Threads);
        context.survey_end();
        context.world.park(ops, site)
    })?;
    let granted = resume(before);
    let due = context::with(|context| {
        (context.polling.left, context.polling.asked) = (Left::Nothing, 0);
        context.wakers.due.take()
    })?;
    match due {
        Some(waker) => waker.wake(),
        // The future may be one that the caller does not poll.
        None if granted.is_none() => context::wake_self(),
        None => {}
    }
    granted
}

fn resume(before: Resumption) -> Option<Op> {
    let is_doomed = context::with(|context| {
        context.polling.streak = 0;
        context.threads.blocked.push(context.world.actor());
        context.threads.is_doomed
    });
    if is_doomed == Some(true) {
        stack::cut(Cut::Stuck);
    }
    context::pause(Pause::Interrupted);
    context::with(|context| {
        let actor = context.world.actor();
        context.threads.blocked.retain(|other| *other != actor);
        context.survey_start();
        context.world.unblock(before)
    })?
}

/// Waits for a future in the middle of a poll.
pub fn block_on<F: Future>(future: F, site: Site) -> F::Output {
    let waker = context::with(|context| context.wakers.own[context.world.actor().index()].clone());
    let (waker, mut future) = (waker.unwrap_or_else(|| super::handle::misplaced()), std::pin::pin!(future));
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut task::Context::from_waker(&waker)) {
            return output;
        }
        if thread::panicking() || context::with(|context| context.polling.has_points) != Some(true) {
            stack::cut(Cut::Stuck);
        }
        park(&[], site);
    }
}

/// Begins a spawn, which needs no point: nothing can tell that it came early.
pub fn spawning() -> Atomic {
    stack::end_patience();
    let has_points = context::with(|context| {
        let has_points = std::mem::take(&mut context.polling.has_points);
        if has_points {
            context.acts();
            context.polling.ops += 1;
        }
        has_points
    });
    Atomic((has_points == Some(true)).then_some(Class::Start))
}

/// The task goes round once more. If it never stops, the execution is given up for a search with this split.
#[cfg_attr(not(debug_assertions), inline)]
pub fn spin(key: Key) {
    const _: () = assert!(limits::POLL_BUDGET <= limits::LOOKS_MAX && limits::POLL_BUDGET <= limits::CLOCK_READS_MAX);
    let spins = context::with(|context| {
        context.polling.spins = context.polling.spins.saturating_add(1);
        context.polling.spins
    });
    if spins >= Some(limits::POLL_BUDGET) {
        check_long_spin(key);
    }
}

#[cold]
fn check_long_spin(key: Key) {
    match context::with(|context| (context.polling.spins, context.world.ledger.is_draining)) {
        // What it waits for may be up to a poll that is drained later.
        Some((limits::POLL_BUDGET, true)) if may_stall() => stall(),
        Some((limits::LOOKS_MAX, is_draining))
            if is_draining
                || context::with(|context| !context.world.ledger.is_alone() && context.hint(Hint::Demand(key)))
                    == Some(true) =>
        {
            context::unwind()
        }
        Some((limits::CLOCK_READS_MAX.., _)) if key.class() == Class::Clock => {
            let message = format!(
                "a task spins on `Instant::now()`: no time passes within this poll, which may read the clock {} times; use `sleep_until`",
                limits::CLOCK_READS_MAX
            );
            context::with(|context| context.violate(Violation::Refused { message }));
            context::unwind()
        }
        _ => {}
    }
}

/// Whether the task is interrupted first; none where the op has no point.
#[inline]
fn enter(context: &mut Context, class: Class) -> Option<bool> {
    context.tasks.ops = context.tasks.ops.wrapping_add(1);
    // A thread has one count of panics: another task would see this one's.
    if !context.polling.has_points || thread::panicking() {
        return None;
    }
    context.polling.has_points = false;
    if class != Class::Clone {
        context.polling.ops = context.polling.ops.saturating_add(1);
        context.acts();
    }
    if context.survey.is_some() {
        context.survey_point();
    }
    let is_interrupted = context.apply(Op::Point(class)).is_true();
    if is_interrupted {
        context.polling.spins = 0;
    }
    Some(is_interrupted)
}

impl Drop for Atomic {
    #[cfg_attr(not(debug_assertions), inline)]
    fn drop(&mut self) {
        let Some(class) = self.0 else { return };
        let is_split = context::with(|context| {
            context.polling.has_points = true;
            may_split_after(context)
        });
        // The caller of an attempt has yet to move its value.
        if is_split == Some(true) && !matches!(class, Class::Attempt | Class::Clone | Class::Observe | Class::End) {
            after();
        }
    }
}

#[inline]
fn may_split_after(context: &Context) -> bool {
    context.world.ledger.assumptions.splits.may_have(|| Class::After.at(context.origin()))
}

/// Other tasks may see what this one did before it goes on with plain code.
#[inline(never)]
pub fn after() {
    let is_interrupted = context::with(|context| {
        may_split_after(context)
            && context.polling.has_points
            && !thread::panicking()
            && context.apply(Op::Point(Class::After)).is_true()
    });
    if is_interrupted == Some(true) {
        context::pause(Pause::Interrupted);
    }
}

/// Has the search choose an outcome in the middle of a poll. None where the task cannot be interrupted.
pub fn choose(outcomes: Outcomes, site: Site) -> Option<u32> {
    let slot = context::with(|Context { world, polling, .. }| {
        (polling.has_points && !thread::panicking() && world.state.tasks.may_interrupt(&world.ledger)).then(|| {
            let slot = world.apply(Op::Turn(Turn::Choose(outcomes)), site).slot();
            world.apply(Op::Interrupt, site);
            slot
        })
    })??;
    context::pause(Pause::Interrupted);
    context::with(|context| {
        let Answer::Value(outcome) = context.apply(Op::Poll(slot)) else {
            // The poll is being run to its end, and no outcome was granted.
            context.apply(Op::Task(context.world.actor(), TaskOp::GiveUp(slot)));
            return None;
        };
        Some(outcome as u32)
    })?
}
