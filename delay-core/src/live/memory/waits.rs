//! A task that blocks in std: in a lock, a condition variable, a channel or `park`. All of them wait by `futex`.
//!
//! Who will end the wait cannot be seen. So the first wait of a search is a real one, in case it is a thread outside the test. If it is not,
//! the task blocks in the World, at a gate (`world/rules/shared/gate.rs`) that the wake of another task opens.
//!
//! The timeout of a wait becomes a timer, and when that fires, std's clock is put forward for the tasks. With watched
//! memory, std's clock moves only through waits, because `parking_lot` reads it to decide when to hand over a lock.
//!
//! A wait in `futex` cannot unwind. When the search abandons an execution, the destructors of other tasks may still
//! wake such a poll. Otherwise the poll and its stack are leaked.
//!
//! Invariant: this code runs in a hook, and never unwinds.

use crate::{
    ids::{Object, Process},
    live::{
        memory,
        native::{
            hooks::{Futex, Waited},
            platform,
            stack::{self, Cut},
        },
        task::{
            SITE,
            context::{self, Context},
            known::Waker,
            point,
        },
    },
    world::op::{ClockOp, GateOp, Op, Outcomes, OwnOp, Until, Usage},
};
use delay_formats::{coverage::Corner, event::Verb, hash::Fingerprint, limits, settings::splits::Class};
use std::{thread, time::Duration};

/// How long a wait is given to turn out to be for a thread outside: at first, and later for a static such as the lock of standard output.
const PATIENCE: Duration = Duration::from_millis(200);
const SHORT_PATIENCE: Duration = Duration::from_millis(2);

/// How often one poll lets the interrupted polls run to their ends, before it blocks in the World.
const STALLS_MAX: u8 = 2;

/// Yields after which a poll counts as spinning on memory that is not watched.
const YIELDS_MAX: u8 = 32;

/// How far std's clock goes with each reading, so that a loop which waits for it ends; and between executions, past `parking_lot`'s turns.
const TICK: Duration = Duration::from_micros(1);
const NEW_EXECUTION: Duration = Duration::from_millis(2);

fn within<R>(f: impl FnOnce(&mut Context) -> R) -> R {
    context::with(f).unwrap_or_else(|| crate::bug!("a hook runs in an execution"))
}

pub(super) fn wait(futex: &Futex<'_>) -> Waited {
    // If the body has spawned no task and has no pending future that may hold the lock, only a thread outside can end the wait.
    let is_alone = within(|Context { world, .. }| world.ledger.is_alone() && !world.task(world.actor()).has_ops());
    let waker = within(|context| context.known.waker.get());
    if within(|Context { threads, .. }| threads.is_doomed && std::mem::take(&mut threads.wakes_doomed)) {
        return Waited::Woken;
    }
    let limit = futex.timeout.unwrap_or(Duration::MAX);
    if waker == Waker::Outside || waker == Waker::Unknown && is_alone {
        if (futex.ends_within)(limit) {
            return Waited::Woken;
        }
        within(|context| context.known.shown.update(|time| time.saturating_add(limit)));
        return Waited::TimedOut;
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
    if stalls && point::may_stall() && !within(|context| context.threads.is_doomed) {
        within(|context| context.known.learn(Waker::Interrupted));
        point::stall();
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
    let unlocked = memory::unlocked(futex.is_unlocked);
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
        context.record(SITE, |_| Verb::BlocksInStd);
        // By the real clock the time that is left differs from run to run, but seldom by an eighth.
        let is_exact = context.threads.watches_memory;
        let span = |left: Duration| {
            let millis = left.as_micros().div_ceil(1000).min(1 << 40) as u64;
            millis.next_multiple_of(if is_exact { 1 } else { (millis.next_power_of_two() / 16).max(4) }) * 1_000_000
        };
        let timer = futex.timeout.map(|left| Op::Clock(ClockOp::Sleep(context.world.actors_now() + span(left))));
        (actor, [GateOp::Until(Until::Called(actor)).on(gate)].into_iter().chain(timer).collect::<Vec<_>>())
    });
    let last = memory::leave(&unlocked);
    // An executor of its own may have polled our futures.
    let parks = within(|context| context.wakers.of_leaves.iter().any(|(process, ..)| *process == actor));
    let site = within(|context| context.labels.site_of(actor)).unwrap_or(SITE);
    let began = within(|context| context.world.actors_now());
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
        (_, Some(_)) => {
            // What is left of its timeout depends on it.
            let waited = within(|context| {
                let waited = context.world.actors_now() - began;
                context.apply(Op::Own(OwnOp::See(Fingerprint::default().with(waited))));
                waited
            });
            skip(Duration::from_nanos(waited));
            Waited::Woken
        }
        _ => Waited::Woken,
    }
}

fn time_out(timeout: Duration) -> Waited {
    skip(timeout);
    Waited::TimedOut
}

fn skip(span: Duration) {
    within(|Context { known, .. }| {
        for clock in [&known.skipped, &known.shown] {
            clock.update(|time| time.saturating_add(span));
        }
    });
}

/// A task is about to sleep in std.
pub(super) fn sleeps(span: Duration) {
    within(|context| {
        context.meets(Corner::Sleeps);
        context.known.shown.update(|time| time.saturating_add(span));
    });
    memory::hasten_spin();
}

/// What std's clock shows to a task. `parking_lot` goes by it to choose who gets a lock, so watched memory needs the same spans each time.
pub(super) fn shown(real: Duration) -> Duration {
    within(|Context { known, threads, .. }| {
        let ahead = real.saturating_add(known.skipped.get());
        if !threads.watches_memory || known.waker.get() == Waker::Outside {
            return ahead;
        }
        let is_first = !std::mem::replace(&mut threads.has_read_clock, true);
        known.shown.update(|last| if is_first { ahead.max(last + NEW_EXECUTION) } else { last + TICK });
        known.shown.get()
    })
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
    let is_watched = memory::is_any_watched();
    if !point::may_stall() {
        return is_watched;
    }
    let (yields, waker, spins_on_watched) = within(|context| {
        context.polling.yields = context.polling.yields.saturating_add(1);
        (context.polling.yields, context.known.waker.get(), context.spin().rounds > 0)
    });
    if is_watched && (spins_on_watched || yields < YIELDS_MAX) {
        return true;
    }
    if waker == Waker::Unknown && yields == 1 {
        thread::sleep(PATIENCE);
    } else {
        within(|context| context.known.learn(Waker::Interrupted));
        point::stall();
    }
    true
}

/// Nothing can happen any more. Returns whether a thread outside ends the wait of a task after all.
#[expect(clippy::disallowed_methods, reason = "it takes real time")]
pub(in crate::live) fn ends_outside(Context { threads, known, .. }: &Context) -> bool {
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
