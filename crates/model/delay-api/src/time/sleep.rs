//! Waiting for a point in time.

use super::{Duration, Instant, nanos};
use crate::backend::{self, Side};
use delay_core::{
    live::{
        context::{self, Context},
        leaf::Leaf,
    },
    world::op::{ClockOp, Hint, Op, Turn},
};
use delay_formats::{
    event::Verb,
    settings::splits::{Class, Origin},
    site::Site,
};
use std::{
    future::Future,
    pin::Pin,
    task::{self, Poll},
};

/// Waits until a point in time. A scheduling point.
#[track_caller]
pub fn sleep_until(deadline: Instant) -> Sleep {
    let site = Site::caller();
    let inner =
        backend::choose(|context| Timer::new(context, Due::At(0), site), || tokio::time::sleep_until(deadline.tokio()));
    match inner {
        Side::Controlled(timer) => {
            Sleep { inner: Inner::Virtual { timer: timer.due(Due::At(deadline.since_start())) } }
        }
        Side::Tokio(sleep) => Sleep { inner: Inner::Real { sleep } },
    }
}

/// Waits for some time. A scheduling point.
///
/// The time counts from this call, not from the first poll.
///
/// ```
/// use delay::{
///     task,
///     time::{self, Duration},
/// };
/// async fn body() {
///     task::spawn(async { time::sleep(Duration::from_secs(3600)).await });
///     // May come back before the other does, or after: both are explored, and no hour passes.
///     time::sleep(Duration::from_millis(1)).await;
/// }
/// ```
#[track_caller]
pub fn sleep(duration: Duration) -> Sleep {
    let site = Site::caller();
    let inner = backend::choose(
        |context| Timer::new(context, Due::After(nanos(duration)), site),
        || tokio::time::sleep(duration),
    );
    Sleep {
        inner: match inner {
            Side::Controlled(timer) => Inner::Virtual { timer },
            Side::Tokio(sleep) => Inner::Real { sleep },
        },
    }
}

/// When a virtual timer is due.
#[derive(Clone, Copy, Debug)]
pub(super) enum Due {
    /// So long from now.
    After(u64),
    /// At this time since the start.
    At(u64),
}

/// A virtual timer.
#[derive(Debug)]
pub(super) struct Timer {
    execution: u64,
    leaf: Leaf,
    due: Due,
    /// The time since the start it is due, from its first poll on.
    settled: Option<u64>,
    /// The timer's deadline while the World does not have it, and the poll in which the deadline was set aside.
    aside: Option<(u64, u64)>,
    fired: bool,
    was_polled: bool,
    /// True if the timer's leaf waits for nothing, since the deadline has passed.
    is_due: bool,
}

/// A deadline is kept outside the World, from this poll on.
fn keep(context: &mut Context, deadline: u64) -> (u64, u64) {
    context.apply(Op::Clock(ClockOp::Fix(deadline)));
    context.polling.deadlines = context.polling.deadlines.wrapping_add(deadline);
    (deadline, context.polling.began)
}

impl Due {
    /// A span counts from where it is given.
    fn fixed(self, context: &mut Context) -> Option<(u64, u64)> {
        let Self::After(span) = self else { return None };
        let deadline = context.world.actors_now().saturating_add(span);
        Some(keep(context, deadline))
    }
}

impl Timer {
    pub(super) fn new(context: &mut Context, due: Due, site: Site) -> Self {
        Self {
            execution: context.execution,
            leaf: Leaf::new(context.execution, site),
            due,
            settled: None,
            aside: due.fixed(context),
            fired: false,
            was_polled: false,
            is_due: false,
        }
    }

    fn due(mut self, due: Due) -> Self {
        self.due = due;
        self
    }

    /// Another deadline follows this one, and a slow task may miss both.
    pub(super) fn repeats_after(&self, period: u64) {
        backend::within(self.execution, |context| {
            if self.leaf.is_new()
                && context.world.state.environment.plan.lets_time_pass()
                && context.hint(Hint::OrdersTimers)
            {
                let time = self.fixed_time(context);
                context.apply(Op::Clock(ClockOp::See(time)));
                context.hint(Hint::ResumeDeadline);
                context.apply(Op::Clock(ClockOp::Fix(time.saturating_add(period))));
            }
        });
    }

    pub(super) fn fixed_time(&self, context: &Context) -> u64 {
        self.aside.map_or_else(|| self.time(context), |(deadline, _)| deadline)
    }

    /// Lets the timer run on when its leaf is dropped. This is for the pending timer of an interval.
    pub(super) fn keep(&self) {
        backend::within(self.execution, |context| self.leaf.keep(context));
    }

    /// Says where it is waited for, unless the wait has begun.
    pub(super) fn asked_at(&mut self, site: Site) {
        if self.leaf.is_new() {
            self.leaf = Leaf::new(self.execution, site);
        }
    }

    /// Sets it anew.
    pub(super) fn set(&mut self, due: Due) {
        self.give_up();
        self.was_polled = false;
        (self.due, self.aside, self.fired) =
            (due, backend::within_if(self.execution, |context| due.fixed(context)).flatten(), false);
    }

    /// tokio's timer keeps its waker when it is set anew, or its tick is dropped.
    pub(super) fn leave_waker(&self) {
        if !self.leaf.is_new() && !self.leaf.is_done() {
            backend::within_if(self.execution, Context::keep_waker);
        }
    }

    /// Stops waiting.
    pub(super) fn give_up(&mut self) {
        self.leave_waker();
        self.leaf = Leaf::new(self.execution, self.leaf.site());
        self.settled = None;
    }

    /// Stops waiting. Where timers fire in order, it is due when it was, if the next wait begins in the same step: later nobody knows how
    /// far off that is.
    pub(super) fn set_aside(&mut self) {
        let settled = self.settled.filter(|_| !self.fired);
        self.give_up();
        if let Some(deadline) = settled {
            self.aside = context::with(|context| keep(context, deadline));
        }
    }

    /// Takes up a deadline that was fixed before. Where timers fire in any order and no clock is read, it makes no difference.
    fn take_up(&mut self, context: &mut Context) {
        let Some((deadline, poll)) = self.aside.take() else { return };
        let is_ordered = context.hint(Hint::OrdersTimers);
        if poll == context.polling.began {
            context.polling.deadlines = context.polling.deadlines.wrapping_sub(deadline);
        } else if is_ordered || context.world.state.environment.plan.premises.reads_clock {
            // Time may have passed, and no timer of the World says how much.
            context.apply(Op::Clock(ClockOp::See(deadline)));
            context.hint(Hint::ResumeDeadline);
        }
        let counts =
            context.world.state.environment.plan.premises.reads_clock || is_ordered && poll == context.polling.began;
        if counts && (self.was_polled || deadline != self.time(context)) {
            self.settled = Some(deadline);
        } else if deadline != self.time(context) {
            context.restarts_timer();
        }
    }

    /// The time it is due if it is polled now, at the latest.
    fn time(&self, context: &Context) -> u64 {
        self.settled.unwrap_or(match self.due {
            Due::At(time) => time,
            Due::After(span) => context.world.actors_now().saturating_add(span),
        })
    }

    /// Whether it is ready at once, since its deadline has passed.
    fn has_passed(&self, context: &mut Context) -> bool {
        let (now, key) = (context.world.actors_now(), Class::Due.at(Origin::of(self.leaf.site())));
        let has_passed =
            self.fired || context.world.state.environment.plan.premises.reads_clock && self.time(context) <= now;
        if !has_passed {
            return false;
        }
        context.hint(Hint::Demand(key));
        context.apply(Op::Clock(ClockOp::Hold(now)));
        context.hint(Hint::Splits(key))
    }

    /// Whether it has run out while it was pending, and so must win against the branches after it.
    fn is_overdue(&self, context: &mut Context, cx: &task::Context<'_>, deadline: u64) -> bool {
        // With a waker that wakes nothing, as in `now_or_never`, its task only looks.
        (context.polling.is_biased || cx.waker().data().is_null()) && context.hint(Hint::IsOverdue(deadline)) && {
            context.apply(Op::Clock(ClockOp::See(deadline)));
            self.has_passed(context)
        }
    }

    /// Polls until it fires; tells its deadline. Polled again after it has fired, it waits for its turn again.
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<u64> {
        let site = self.leaf.site();
        if self.fired && self.leaf.is_done() {
            self.leaf = Leaf::new(self.execution, site);
        }
        self.is_due &= !self.leaf.is_new();
        let (fixed, deadline) = backend::within(self.execution, |context| {
            let fixed = self.fixed_time(context);
            let is_old = self.aside.is_some_and(|(_, poll)| poll != context.polling.began);
            if is_old
                && context.polling.is_biased
                && context.world.state.environment.plan.time.is_real()
                && context.world.ledger.assumptions.splits.is_current_thread()
            {
                // The branches after it are eager there, and would always win.
                context.hint(Hint::Need(Class::Expire.at(Origin::of(site))));
            }
            self.take_up(context);
            let is_known_before = self.settled.is_some() || matches!(self.due, Due::At(_));
            if is_known_before && self.leaf.is_new() {
                context.hint(Hint::TimeOfDay);
                context.hint(Hint::ResumeDeadline);
                self.is_due = self.has_passed(context);
            }
            (fixed, self.time(context))
        });
        (self.settled, self.was_polled) = (Some(deadline), true);
        let fires = |context: &mut Context, _| {
            context.apply(Op::Clock(ClockOp::Hold(deadline)));
            context.record(site, |_| Verb::SeesTimer);
        };
        let op = if self.is_due { Op::Turn(Turn::Ready) } else { Op::Clock(ClockOp::Sleep(deadline)) };
        let was_pending = !self.leaf.is_new() && !self.is_due;
        if self.leaf.poll_with(cx, || op, fires).is_pending() {
            if was_pending && backend::within(self.execution, |context| self.leaf.expires(context)) {
                return self.poll(cx);
            }
            if self.is_due || !backend::within(self.execution, |context| self.is_overdue(context, cx, fixed)) {
                return Poll::Pending;
            }
            self.leaf = Leaf::new(self.execution, site);
            return self.poll(cx);
        }
        self.fired = true;
        Poll::Ready(deadline)
    }
}

pin_project_lite::pin_project! {
    /// Future of [`sleep`] and [`sleep_until`].
    #[must_use = "futures do nothing unless awaited"]
    #[derive(Debug)]
    pub struct Sleep {
        #[pin]
        inner: Inner,
    }
}

pin_project_lite::pin_project! {
    #[project = InnerPinned]
    #[derive(Debug)]
    enum Inner {
        Virtual { timer: Timer },
        Real { #[pin] sleep: tokio::time::Sleep },
    }
}

impl Sleep {
    /// When it is due. Inside a controlled execution an observation.
    #[track_caller]
    pub fn deadline(&self) -> Instant {
        match &self.inner {
            Inner::Virtual { timer } => {
                let time = backend::within(timer.execution, |context| {
                    let time = timer.fixed_time(context);
                    context.apply(Op::Clock(ClockOp::See(time)));
                    time
                });
                Instant::deadline(time)
            }
            Inner::Real { sleep } => Instant::of_tokio(sleep.deadline()),
        }
    }

    /// Whether it is over. As in tokio, a timer runs only once it has been polled.
    #[track_caller]
    pub fn is_elapsed(&self) -> bool {
        match &self.inner {
            Inner::Virtual { timer } => timer.fired || timer.was_polled && self.deadline() <= Instant::now(),
            Inner::Real { sleep } => sleep.is_elapsed(),
        }
    }

    /// Sets it anew, whether or not it is over.
    #[track_caller]
    pub fn reset(self: Pin<&mut Self>, deadline: Instant) {
        match self.project().inner.project() {
            InnerPinned::Virtual { timer } => timer.set(Due::At(deadline.since_start())),
            InnerPinned::Real { sleep } => sleep.reset(deadline.tokio()),
        }
    }
}

impl Sleep {
    /// Sets it anew, for so long from now.
    pub(crate) fn reset_after(self: Pin<&mut Self>, duration: Duration) {
        match self.project().inner.project() {
            InnerPinned::Virtual { timer } => timer.set(Due::After(nanos(duration))),
            InnerPinned::Real { sleep } => sleep.reset(tokio::time::Instant::now() + duration),
        }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<()> {
        match self.project().inner.project() {
            InnerPinned::Virtual { timer } => timer.poll(cx).map(drop),
            InnerPinned::Real { sleep } => sleep.poll(cx),
        }
    }
}
