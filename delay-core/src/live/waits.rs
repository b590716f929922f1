//! A task that blocks in std: in a lock, a condition variable, a channel or `park`. All of them wait by `futex`.
//!
//! Who will end the wait cannot be seen. So the first wait of a search is a real one, in case it is a thread outside the test. If it is not,
//! the task blocks in the World, at a gate that the wake of another task opens.
//!
//! Invariant: this code runs in a hook, and never unwinds.
#![cfg_attr(not(can_interrupt), expect(dead_code, reason = "no hook calls it"))]

use super::{
    context::{self, Context},
    memory,
    native::{
        platform,
        stack::{self, Cut},
    },
    point,
    poll::SITE,
};
use crate::{
    ids::{Object, Process},
    world::op::{ClockOp, GateOp, Op, Outcomes, Until, Usage},
};
use delay_formats::{limits, settings::splits::Class};
use std::{cell::Cell, rc::Rc, thread, time::Duration};

/// How long a wait is given to turn out to be for a thread outside: at first, and later for a static such as the lock of standard output.
const PATIENCE: Duration = Duration::from_millis(200);
const SHORT_PATIENCE: Duration = Duration::from_millis(2);

/// How often one poll lets the interrupted polls run to their ends, before it blocks in the World.
const STALLS_MAX: u8 = 2;

/// What the waits of a search have turned out to be for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Waker {
    #[default]
    Unknown,
    /// Tasks that were interrupted while they held a lock.
    Interrupted,
    /// Any task. From then on each poll has thread-locals of its own.
    Task,
    /// Threads outside the test.
    Outside,
}

/// What a thread has found out in all its executions.
#[derive(Debug, Default)]
pub(super) struct Known {
    pub(super) waker: Cell<Waker>,
    /// A deadlock was given time to be none.
    was_in_vain: Cell<bool>,
    /// The timeouts that were not waited for.
    skipped: Cell<Duration>,
}

impl Known {
    pub(super) fn of_thread() -> Rc<Self> {
        thread_local!(static KNOWN: Rc<Known> = Rc::default());
        KNOWN.with(Rc::clone)
    }

    pub(super) fn learn(&self, waker: Waker) {
        self.waker.update(|known| known.max(waker));
    }
}

/// One wait.
pub(super) struct Futex<'a> {
    pub(super) address: usize,
    pub(super) timeout: Option<Duration>,
    pub(super) is_static: bool,
    /// Really waits, for so long at most.
    pub(super) ends_within: &'a dyn Fn(Duration) -> bool,
    /// Reads a lock that the task holds.
    pub(super) read: fn(usize) -> u64,
}

pub(super) enum Waited {
    Woken,
    TimedOut,
}

fn within<R>(f: impl FnOnce(&mut Context) -> R) -> R {
    context::with(f).unwrap_or_else(|| crate::bug!("a hook runs in an execution"))
}

pub(super) fn wait(futex: &Futex<'_>) -> Waited {
    let (waker, is_alone) = within(|context| (context.known.waker.get(), context.world.ledger.is_alone()));
    let limit = futex.timeout.unwrap_or(Duration::MAX);
    if waker == Waker::Outside || waker == Waker::Unknown && is_alone {
        return if (futex.ends_within)(limit) { Waited::Woken } else { Waited::TimedOut };
    }
    let is_watched = memory::is_any_watched();
    let patience =
        if waker == Waker::Unknown && !is_watched { Some(PATIENCE) } else { futex.is_static.then_some(SHORT_PATIENCE) };
    if patience.is_some_and(|patience| (futex.ends_within)(patience.min(limit))) {
        return Waited::Woken;
    }
    let (may_block, stalls, is_doomed) = within(|context| {
        let may_block = context.polling.has_points && !context.threads.is_doomed && !thread::panicking();
        context.polling.stalls = context.polling.stalls.saturating_add(1);
        let may_stall =
            !may_block || context.polling.stalls <= STALLS_MAX && !is_watched && !context.threads.has_waited;
        (may_block, may_stall, context.threads.is_doomed || context.world.ledger.assumptions.is_suspended)
    });
    if stalls && stack::may_stall() && !within(|context| context.threads.is_doomed) {
        within(|context| context.known.learn(Waker::Interrupted));
        stack::stall();
        return Waited::Woken;
    }
    if may_block {
        return block(futex);
    }
    let last = if is_doomed { SHORT_PATIENCE } else { Duration::from_millis(limits::FOREIGN_WAIT_MS) };
    match (futex.ends_within)(last.min(limit)) {
        true => Waited::Woken,
        false if futex.timeout.is_some() => time_out(limit),
        false => stack::cut(Cut::Stuck),
    }
}

fn block(futex: &Futex<'_>) -> Waited {
    // A condition variable has unlocked its mutex, in code without hooks. Until then other tasks could have come in.
    let unlocked = memory::unlocked(futex.read);
    let _op = (!unlocked.is_empty()).then(|| point::foreign(Class::Send));
    let Some(gate) = memory::futex(futex.address, true) else { crate::bug!("it was to be made") };
    let (actor, ops) = within(|context| {
        let actor = context.world.actor();
        context.threads.must_repeat |= !context.is_apart();
        context.known.learn(Waker::Task);
        context.threads.has_waited = true;
        context.threads.waiters.push((actor, futex.address));
        context.apply(GateOp::Visit(Usage::Write).on(gate));
        context.apply(GateOp::Seat(actor, true).on(gate));
        context.record(SITE, |_| "blocks in std".to_owned());
        // The time that is left differs from run to run, and its order of magnitude seldom does.
        let span = |left: Duration| (left.as_millis().min(1 << 40) as u64 + 1).next_power_of_two() * 1_000_000;
        let timer = futex.timeout.map(|left| Op::Clock(ClockOp::Sleep(context.world.actors_now() + span(left))));
        (actor, [GateOp::Until(Until::Called(actor)).on(gate)].into_iter().chain(timer).collect::<Vec<_>>())
    });
    let last = memory::leave(&unlocked);
    // An executor of its own may have polled our futures.
    let parks = within(|context| context.leaf_wakers.iter().any(|(process, ..)| *process == actor));
    let site = within(|context| context.labels.site_of(actor)).unwrap_or(SITE);
    let granted = if parks { point::park(&ops, site) } else { point::block(&ops, site) };
    let is_left = within(|context| {
        context.threads.waiters.retain(|(process, _)| *process != actor);
        context.apply(GateOp::Seat(actor, false).on(gate));
        context.threads.waiters.iter().all(|(_, address)| *address != futex.address)
    });
    if is_left {
        memory::forget_futex(futex.address);
    }
    memory::come_back(&unlocked, last);
    match (granted, futex.timeout) {
        (Some(Op::Clock(_)), Some(timeout)) => time_out(timeout),
        _ => Waited::Woken,
    }
}

fn time_out(timeout: Duration) -> Waited {
    within(|context| context.known.skipped.update(|skipped| skipped.saturating_add(timeout)));
    Waited::TimedOut
}

/// How far std's clock is ahead for a task.
pub(super) fn skipped() -> Duration {
    if context::is_free() { within(|context| context.known.skipped.get()) } else { Duration::ZERO }
}

/// Wakes at most so many tasks that wait for a word, and returns how many.
pub(super) fn wake(address: usize, most: u32) -> u32 {
    if memory::futex(address, memory::is_any_watched()).is_none() {
        return 0;
    }
    let op = point::foreign(Class::Send);
    let Some(gate) = memory::futex(address, false) else { return 0 };
    let seated = seated(gate);
    if seated.len() <= most as usize {
        within(|context| context.apply(GateOp::CallAll.on(gate)));
        return seated.len() as u32;
    }
    // No order is promised.
    let chosen = op.with_points(|| point::choose(Outcomes::new(seated.len() as u32, true), SITE)).unwrap_or(0);
    for task in seated.iter().cycle().skip(chosen as usize).take(most as usize) {
        within(|context| context.apply(GateOp::Seat(*task, false).on(gate)));
    }
    most
}

fn seated(gate: Object) -> Vec<Process> {
    within(|context| {
        context.apply(GateOp::Visit(Usage::Write).on(gate));
        context.world.state.shared[gate].gate().state(&mut crate::world::cell::Look::default()).seated.clone()
    })
}

/// A task yields its thread, as a lock does before it blocks. Returns whether that is done.
#[expect(clippy::disallowed_methods, reason = "a thread outside may hold the lock")]
pub(super) fn yields() -> bool {
    if memory::is_any_watched() || !stack::may_stall() {
        return memory::is_any_watched();
    }
    let is_first = within(|context| {
        context.known.waker.get() == Waker::Unknown && !std::mem::replace(&mut context.polling.has_yielded, true)
    });
    if is_first {
        thread::sleep(PATIENCE);
    } else {
        within(|context| context.known.learn(Waker::Interrupted));
        stack::stall();
    }
    true
}

/// Nothing can happen any more. Returns whether a thread outside ends the wait of a task after all.
#[expect(clippy::disallowed_methods, reason = "it takes real time")]
pub(super) fn ends_outside(Context { threads, known, .. }: &Context) -> bool {
    if threads.waiters.is_empty() {
        return false;
    }
    // After a wait in vain the test has failed, and is only executed again to be reported.
    let rounds = if known.was_in_vain.get() { 1 } else { limits::FOREIGN_WAIT_MS };
    let is_woken = (0..rounds).any(|_| {
        thread::sleep(Duration::from_millis(1));
        threads.waiters.iter().any(|(_, address)| platform::is_woken_outside(*address))
    });
    if is_woken {
        known.learn(Waker::Outside);
    }
    known.was_in_vain.set(!is_woken);
    is_woken
}
