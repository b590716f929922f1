//! Doing something again and again.

use super::{
    Duration, Instant, nanos,
    sleep::{Due, Timer},
};
use crate::backend::{self, Side};
use delay_core::{
    live::{context::Context, leaf::Leaf},
    world::op::{ClockOp, Hint, Op, Turn},
};
use delay_formats::{
    event::Verb,
    settings::splits::{Class, Origin},
    site::Site,
};
use std::{
    fmt,
    future::Future,
    pin::Pin,
    task::{self, Poll},
};
pub use tokio::time::MissedTickBehavior;

/// Ticks at once, then every `period`.
///
/// # Panics
/// If `period` is zero.
///
/// ```
/// use delay::time::{self, Duration};
/// async fn heartbeat() {
///     let mut interval = time::interval(Duration::from_secs(1));
///     loop {
///         interval.tick().await;
///         // ..
///     }
/// }
/// ```
#[track_caller]
pub fn interval(period: Duration) -> Interval {
    let site = Site::caller();
    assert!(period > Duration::ZERO, "`period` must be non-zero.");
    let inner = backend::choose(
        |context| {
            let next = Next::turn(context, site, period);
            Ticking { execution: context.execution, next, period, behavior: MissedTickBehavior::default(), site }
        },
        || tokio::time::interval(period),
    );
    Interval { inner }
}

/// Ticks at `start`, then every `period`.
///
/// # Panics
/// If `period` is zero.
#[track_caller]
pub fn interval_at(start: Instant, period: Duration) -> Interval {
    assert!(period > Duration::ZERO, "`period` must be non-zero.");
    if !delay_core::live::context::is_controlled() {
        return Interval { inner: Side::Tokio(tokio::time::interval_at(start.tokio(), period)) };
    }
    let mut interval = interval(period);
    interval.reset_at(start);
    interval
}

/// What a virtual interval waits for.
#[derive(Debug)]
enum Next {
    /// The interval ticks at once, as soon as its process has a turn.
    Turn {
        leaf: Leaf,
        /// When the tick was due, and the poll that it was due in.
        due: u64,
        poll: u64,
    },
    Timer(Timer),
}

impl Next {
    fn turn(context: &mut Context, site: Site, period: Duration) -> Self {
        let due = context.world.actors_now();
        context.polling.deadlines = context.polling.deadlines.wrapping_add(due);
        context.apply(Op::Clock(ClockOp::Fix(due.saturating_add(nanos(period)))));
        Self::Turn { leaf: Leaf::new(context.execution, site), due, poll: context.polling.began }
    }
}

/// A virtual interval. Each tick is due one period after the wait for it has begun: a timer may be late by any time, so
/// when the tick before was due makes no difference unless the program reads the clock. Where timers fire in order, a wait that goes on after something else was done goes on for
/// what is left of the period.
#[derive(Debug)]
struct Ticking {
    execution: u64,
    next: Next,
    period: Duration,
    behavior: MissedTickBehavior,
    site: Site,
}

impl Ticking {
    #[track_caller]
    fn set(&mut self, due: Due) {
        if let Next::Timer(timer) = &self.next {
            timer.leave_waker();
        }
        let site = self.site;
        let timer = backend::within(self.execution, |context| Timer::new(context, due, site));
        self.next = Next::Timer(timer);
    }

    /// Stops waiting.
    fn give_up(&mut self) {
        match &mut self.next {
            Next::Timer(timer) => timer.set_aside(),
            Next::Turn { leaf, .. } => *leaf = Leaf::new(self.execution, self.site),
        }
    }

    fn poll(&mut self, cx: &task::Context<'_>) -> Poll<Instant> {
        let time = match &mut self.next {
            Next::Timer(timer) => {
                timer.repeats_after(nanos(self.period));
                let Poll::Ready(time) = timer.poll(cx) else {
                    timer.keep();
                    return Poll::Pending;
                };
                time
            }
            Next::Turn { leaf, due, poll } => {
                let site = leaf.site();
                let turn = backend::within(self.execution, |context| {
                    if leaf.is_new() && *poll != context.polling.began && context.hint(Hint::OrdersTimers) {
                        // Time may have passed, and no timer of the World says how much.
                        context.apply(Op::Clock(ClockOp::See(*due)));
                    }
                    // tokio rounds a deadline up to its next millisecond, so a later branch can win.
                    let key = Class::Tick.at(Origin::of(site));
                    let may_lose = leaf.is_new() && context.polling.is_biased;
                    if may_lose && context.world.state.environment.plan.time.is_real() {
                        context.hint(Hint::Need(key));
                    }
                    if may_lose && context.hint(Hint::Splits(key)) { Turn::Yield } else { Turn::Ready }
                });

                task::ready!(leaf.poll_with(
                    cx,
                    || Op::Turn(turn),
                    |context, _| {
                        context.record(site, |_| Verb::SeesIntervalStart);
                        let now = context.world.actors_now();
                        context.apply(Op::Clock(ClockOp::Hold(now)));
                        if context.world.state.environment.plan.premises.reads_clock { *due } else { now }
                    }
                ))
            }
        };
        self.set(self.after(time));
        Poll::Ready(Instant::unseen(time))
    }

    /// When the tick after the one at this time is due. A tick can be late only where the time of day is known.
    fn after(&self, tick: u64) -> Due {
        /// By so much a tick may be late and not count as missed, as in tokio.
        const GRACE: u64 = 5_000_000;
        let period = nanos(self.period);
        let now = backend::within(self.execution, |context| {
            context.world.state.environment.plan.premises.reads_clock.then(|| context.world.actors_now())
        });
        match (now.map_or(0, |now| now.saturating_sub(tick)), self.behavior) {
            (1..=GRACE, _) | (1.., MissedTickBehavior::Burst) => Due::At(tick.saturating_add(period)),
            (0, _) | (_, MissedTickBehavior::Delay) => Due::After(period),
            (late, MissedTickBehavior::Skip) => Due::After(period - late % period),
        }
    }
}

/// Ticks again and again.
///
/// Inside a controlled execution a tick may come at any moment after the wait for it has begun, unless time is ordered.
pub struct Interval {
    inner: Side<Ticking, tokio::time::Interval>,
}

impl fmt::Debug for Interval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Interval").field("period", &self.period()).finish_non_exhaustive()
    }
}

impl Interval {
    /// Waits for the next tick; tells when it was due. A scheduling point.
    #[track_caller]
    pub fn tick(&mut self) -> Tick<'_> {
        if let Side::Controlled(ticking) = &mut self.inner {
            ticking.site = Site::caller();
            if let Next::Timer(timer) = &mut ticking.next {
                timer.asked_at(ticking.site);
            }
        }
        Tick { interval: self }
    }

    /// Polls for the next tick, for hand-written futures and streams.
    pub fn poll_tick(&mut self, cx: &mut task::Context<'_>) -> Poll<Instant> {
        match &mut self.inner {
            Side::Controlled(ticking) => ticking.poll(cx),
            Side::Tokio(interval) => interval.poll_tick(cx).map(Instant::of_tokio),
        }
    }

    /// The next tick is due one period from now.
    #[track_caller]
    pub fn reset(&mut self) {
        match &mut self.inner {
            Side::Controlled(ticking) => ticking.set(Due::After(nanos(ticking.period))),
            Side::Tokio(interval) => interval.reset(),
        }
    }

    /// The next tick is due at once.
    pub fn reset_immediately(&mut self) {
        match &mut self.inner {
            Side::Controlled(ticking) => {
                ticking.next =
                    backend::within(ticking.execution, |context| Next::turn(context, ticking.site, ticking.period));
            }
            Side::Tokio(interval) => interval.reset_immediately(),
        }
    }

    /// The next tick is due so long from now.
    #[track_caller]
    pub fn reset_after(&mut self, after: Duration) {
        match &mut self.inner {
            Side::Controlled(ticking) => ticking.set(Due::After(nanos(after))),
            Side::Tokio(interval) => interval.reset_after(after),
        }
    }

    /// The next tick is due at this time.
    #[track_caller]
    pub fn reset_at(&mut self, deadline: Instant) {
        match &mut self.inner {
            Side::Controlled(ticking) => ticking.set(Due::At(deadline.since_start())),
            Side::Tokio(interval) => interval.reset_at(deadline.tokio()),
        }
    }

    /// What it does about ticks that nobody waited for in time.
    pub fn missed_tick_behavior(&self) -> MissedTickBehavior {
        match &self.inner {
            Side::Controlled(ticking) => ticking.behavior,
            Side::Tokio(interval) => interval.missed_tick_behavior(),
        }
    }

    /// Says what to do about ticks that nobody waited for in time.
    pub fn set_missed_tick_behavior(&mut self, behavior: MissedTickBehavior) {
        match &mut self.inner {
            Side::Controlled(ticking) => ticking.behavior = behavior,
            Side::Tokio(interval) => interval.set_missed_tick_behavior(behavior),
        }
    }

    /// When the next tick is due. Inside a controlled execution, this reads the clock.
    #[track_caller]
    pub fn deadline(&self) -> Instant {
        match &self.inner {
            Side::Controlled(ticking) => {
                let time = backend::within(ticking.execution, |context| {
                    let time = match &ticking.next {
                        Next::Turn { due, .. } => *due,
                        Next::Timer(timer) => timer.fixed_time(context),
                    };
                    context.apply(Op::Clock(ClockOp::See(time)));
                    time
                });
                Instant::deadline(time)
            }
            Side::Tokio(interval) => Instant::of_tokio(interval.deadline()),
        }
    }

    /// The time between ticks.
    pub fn period(&self) -> Duration {
        match &self.inner {
            Side::Controlled(ticking) => ticking.period,
            Side::Tokio(interval) => interval.period(),
        }
    }
}

/// Future of [`Interval::tick`]. Dropped, it loses no tick.
#[must_use = "futures do nothing unless awaited"]
#[derive(Debug)]
pub struct Tick<'a> {
    interval: &'a mut Interval,
}

impl Future for Tick<'_> {
    type Output = Instant;

    fn poll(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Instant> {
        self.get_mut().interval.poll_tick(cx)
    }
}

impl Drop for Tick<'_> {
    fn drop(&mut self) {
        // Otherwise the timer would stay pending while the task does something else, and no checkpoint were possible.
        if let Side::Controlled(ticking) = &mut self.interval.inner {
            ticking.give_up();
        }
    }
}
