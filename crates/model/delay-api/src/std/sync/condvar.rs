//! `Condvar`, and the `Barrier` that is made of one.

use super::lock::{Mutex, MutexGuard, map};
use crate::std::gate::{self, Gate, Until, Usage, within};
use delay_core::world::op::GateOp;
use delay_formats::event::Verb;
use std::{
    sync::{self as theirs, LockResult, PoisonError},
    time::{Duration, Instant},
};

/// Mirrors [`std::sync::Condvar`]. Under test nobody wakes without a reason.
#[derive(Debug, Default)]
pub struct Condvar {
    gate: Gate,
    inner: theirs::Condvar,
}

/// Mirrors [`std::sync::WaitTimeoutResult`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WaitTimeoutResult(bool);

impl WaitTimeoutResult {
    /// Whether the time ran out.
    pub fn timed_out(&self) -> bool {
        self.0
    }
}

type Timed<'a, T> = LockResult<(MutexGuard<'a, T>, WaitTimeoutResult)>;

impl Condvar {
    /// One that nobody waits for.
    pub const fn new() -> Self {
        Self { gate: Gate::new(), inner: theirs::Condvar::new() }
    }

    #[track_caller]
    fn wait_at_most<'a, T>(&self, mut guard: MutexGuard<'a, T>, timeout: Option<Duration>) -> Timed<'a, T> {
        let Some(visit) = self.gate.visit("condvar", Usage::Write) else {
            let Some(inner) = guard.inner.take() else { crate::bug!("a guard without its lock") };
            let woken = match timeout {
                Some(span) => map(self.inner.wait_timeout(inner, span), |(inner, how)| (inner, how.timed_out())),
                None => map(self.inner.wait(inner), |inner| (inner, false)),
            };
            return map(woken, |(inner, is_late)| {
                guard.inner = Some(inner);
                (guard, WaitTimeoutResult(is_late))
            });
        };
        let lock = guard.lock;
        let actor = within(|context| context.world.actor());
        visit.change(GateOp::Seat(actor, true));
        drop(guard);
        let is_called = visit.wait(Until::Called(actor), timeout);
        visit.change(GateOp::Seat(actor, false));
        visit.record(if is_called { Verb::IsWoken } else { Verb::TimesOutOn });
        drop(visit);
        map(lock.lock(), |guard| (guard, WaitTimeoutResult(!is_called)))
    }

    /// Unlocks, blocks until it is notified, and locks again.
    #[track_caller]
    pub fn wait<'a, T>(&self, guard: MutexGuard<'a, T>) -> LockResult<MutexGuard<'a, T>> {
        map(self.wait_at_most(guard, None), |(guard, _)| guard)
    }

    /// Waits as long as the condition holds.
    #[track_caller]
    pub fn wait_while<'a, T, F: FnMut(&mut T) -> bool>(
        &self,
        mut guard: MutexGuard<'a, T>,
        mut condition: F,
    ) -> LockResult<MutexGuard<'a, T>> {
        while condition(&mut guard) {
            guard = self.wait(guard)?;
        }
        Ok(guard)
    }

    /// Waits, at most so long.
    #[track_caller]
    pub fn wait_timeout<'a, T>(&self, guard: MutexGuard<'a, T>, timeout: Duration) -> Timed<'a, T> {
        self.wait_at_most(guard, Some(timeout))
    }

    /// Waits as long as the condition holds, at most so long in all. It reads the clock.
    #[track_caller]
    pub fn wait_timeout_while<'a, T, F: FnMut(&mut T) -> bool>(
        &self,
        mut guard: MutexGuard<'a, T>,
        timeout: Duration,
        mut condition: F,
    ) -> Timed<'a, T> {
        #[expect(clippy::disallowed_methods, reason = "for use outside a controlled execution")]
        let (real, controlled) = (Instant::now(), gate::is_controlled().then(crate::time::Instant::now));
        let mut last = WaitTimeoutResult(false);
        while condition(&mut guard) {
            if last.timed_out() {
                return Ok((guard, last));
            }
            let spent = controlled.map_or_else(|| real.elapsed(), |start| start.elapsed());
            (guard, last) = self.wait_timeout(guard, timeout.saturating_sub(spent))?;
        }
        Ok((guard, WaitTimeoutResult(false)))
    }

    /// Wakes one of those who wait. Under test each of them is tried.
    #[track_caller]
    pub fn notify_one(&self) {
        let Some(visit) = self.gate.visit("condvar", Usage::Write) else { return self.inner.notify_one() };
        let count = visit.look(|gate| gate.seated.len());
        visit.record(if count == 0 { Verb::NotifiesNobody } else { Verb::NotifiesOne });
        if count > 0 {
            let at = visit.choose(count);
            // In an execution that is run out, another may have come first.
            if let Some(task) = visit.look(|gate| gate.seated.get(at).copied()) {
                visit.change(GateOp::Seat(task, false));
            }
        }
    }

    /// Wakes all who wait.
    #[track_caller]
    pub fn notify_all(&self) {
        let Some(visit) = self.gate.visit("condvar", Usage::Write) else { return self.inner.notify_all() };
        visit.change(GateOp::CallAll);
        visit.record(Verb::NotifiesAll);
    }
}

/// Mirrors [`std::sync::Barrier`].
#[derive(Debug)]
pub struct Barrier {
    size: u64,
    arrivals: Mutex<u64>,
    is_full: Condvar,
}

/// Mirrors [`std::sync::BarrierWaitResult`].
#[derive(Debug)]
pub struct BarrierWaitResult(bool);

impl BarrierWaitResult {
    /// Whether this thread came last.
    pub fn is_leader(&self) -> bool {
        self.0
    }
}

impl Barrier {
    /// A barrier for so many.
    pub const fn new(n: usize) -> Self {
        Self { size: if n == 0 { 1 } else { n as u64 }, arrivals: Mutex::new(0), is_full: Condvar::new() }
    }

    /// Blocks until all have come.
    #[track_caller]
    pub fn wait(&self) -> BarrierWaitResult {
        let mut arrivals = self.arrivals.lock().unwrap_or_else(PoisonError::into_inner);
        *arrivals += 1;
        let full = arrivals.next_multiple_of(self.size);
        let is_leader = *arrivals == full;
        if is_leader {
            self.is_full.notify_all();
        }
        drop(self.is_full.wait_while(arrivals, |arrivals| *arrivals < full));
        BarrierWaitResult(is_leader)
    }
}
