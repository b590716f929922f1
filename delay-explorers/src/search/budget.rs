//! When to stop: time, states, memory, Ctrl-C. The only clock of the engine is here.
//!
//! The loop calls [`Meter::tick`] once a step; the clock itself is looked at rarely, more often where steps are slow.

use crate::search::room::Room;
use delay_formats::{
    limits,
    settings::Limits,
    verdict::{Conclusion, Stop},
};
use std::{
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    time::{Duration, Instant},
};

/// How far a search has come, for a person who waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Progress {
    /// Executions so far, re-executions included.
    pub executions: u64,
    /// Steps so far.
    pub steps: u64,
    /// States so far.
    pub states: u64,
    /// Frontier so far.
    pub frontier: u64,
    /// Present delay bound.
    pub delays: u32,
}

/// A started budget, shared by all workers of a search.
#[derive(Clone, Copy)]
pub struct Budget<'a> {
    started: Instant,
    /// A test's replacement for the time since `started`.
    clock: Option<fn() -> Duration>,
    /// Time that has passed and does not count.
    exempt: Duration,
    /// The time before it was divided.
    whole: Option<Duration>,
    limits: Limits,
    room: Room,
    /// How many quarters of the room may be taken.
    quarters: u64,
    /// Nanoseconds from the start at which the time is up too. Other threads may bring that forward.
    end: Option<&'a AtomicU64>,
    interrupted: &'a AtomicBool,
    report: &'a (dyn Fn(Duration, &Progress) + Sync),
    /// The progress of the whole search, if a worker knows only of a part.
    overall: Option<Progress>,
}

impl std::fmt::Debug for Budget<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Budget").field("limits", &self.limits).finish_non_exhaustive()
    }
}

/// Why a budget says stop.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spent {
    /// The time is up.
    Time,
    /// The limit on memory is reached.
    Memory,
    /// Ctrl-C, or another worker found something.
    Interrupted,
}

impl From<Spent> for Conclusion {
    fn from(spent: Spent) -> Self {
        Self::Finished(match spent {
            Spent::Time => Stop::Time,
            Spent::Memory => Stop::Memory,
            Spent::Interrupted => Stop::Interrupted,
        })
    }
}

impl<'a> Budget<'a> {
    /// Starts now. `report` is called now and then with the time passed.
    #[expect(clippy::disallowed_methods, reason = "the one place that looks at the real clock")]
    pub fn start(
        limits: Limits,
        interrupted: &'a AtomicBool,
        report: &'a (dyn Fn(Duration, &Progress) + Sync),
    ) -> Self {
        Self {
            started: Instant::now(),
            clock: None,
            exempt: Duration::ZERO,
            whole: limits.time,
            limits,
            room: Room::ANY,
            quarters: 4,
            end: None,
            interrupted,
            report,
            overall: None,
        }
    }

    /// The same with another source of the time since the start.
    #[must_use]
    pub fn with_clock(&self, clock: Option<fn() -> Duration>) -> Self {
        Self { clock, ..*self }
    }

    /// The same with another time in all.
    #[must_use]
    pub fn lasting(&self, time: Duration) -> Self {
        Self { whole: Some(time), limits: Limits { time: Some(time), ..self.limits }, ..*self }
    }

    /// The same, for which the time that has passed so far does not count.
    #[must_use]
    pub fn renewed(&self) -> Self {
        self.exempting(self.elapsed())
    }

    /// The same, for which so much of the time that has passed does not count.
    pub(crate) fn exempting(&self, time: Duration) -> Self {
        Self { exempt: self.exempt + time, ..*self }
    }

    /// The same with a limit on memory.
    #[must_use]
    pub fn within(&self, room: Room) -> Self {
        Self { room, ..*self }
    }

    /// The same, which other threads can end.
    pub(crate) fn ending_at(&self, end: &'a AtomicU64) -> Self {
        Self { end: Some(end), ..*self }
    }

    /// The same, whose workers report this progress instead of their own.
    pub(crate) fn reporting(&self, overall: Progress) -> Self {
        Self { overall: Some(overall), ..*self }
    }

    /// The same without reports of progress.
    pub(crate) fn silent(&self) -> Self {
        Self { report: &|_, _| (), ..*self }
    }

    /// The same clock without any limit, for executions that have to be made to their ends.
    #[must_use]
    pub fn unlimited(&self) -> Self {
        self.with_limits(Limits::default()).within(Room::ANY)
    }

    /// For a search that keeps states. It leaves memory to save them, and for samples after it.
    #[must_use]
    pub(crate) fn for_states(&self) -> Self {
        Self { quarters: 3, ..*self }
    }

    /// The budget for one attempt to confirm or explain a failure, or for the last steps of minimising it.
    /// It has the time that is left and another eighth of the budget, which is at least a second.
    #[must_use]
    pub fn allowance(&self) -> Self {
        let more = |time: Duration| time.max(self.elapsed()).saturating_add((time / 8).max(Duration::from_secs(1)));
        self.with_limits(Limits { time: self.limits.time.map(more), ..Limits::default() })
    }

    /// For minimising a failure, which is worth more time than its explanation: as long again as the search could take.
    #[must_use]
    pub fn second_round(&self) -> Self {
        let more = |time: Duration| self.elapsed().saturating_add(time.max(Duration::from_secs(1)));
        self.with_limits(Limits { time: self.limits.time.map(more), ..Limits::default() })
    }

    /// The same clock under other limits.
    #[must_use]
    pub fn with_limits(&self, limits: Limits) -> Self {
        Self { limits, end: None, ..*self }
    }

    /// The first so many percent of the time.
    #[must_use]
    pub fn until(&self, percent: u32) -> Self {
        self.with_time(|time| time / 100 * percent)
    }

    /// The time and a little more, for what follows a search.
    #[must_use]
    pub fn overtime(&self) -> Self {
        self.with_time(|time| time.max(self.elapsed()).saturating_add(time / 32))
    }

    /// Twice the time that the test has in all, for finishing what it would be a waste to give up.
    #[must_use]
    pub fn extended(&self) -> Self {
        Self { quarters: 4, ..self.with_time(|time| self.whole.unwrap_or(time).saturating_mul(2)) }
    }

    /// The same with at most so many states.
    #[must_use]
    pub fn up_to(&self, states: u64) -> Self {
        Self { limits: Limits { states: Some(states.min(self.states_max())), ..self.limits }, ..*self }
    }

    /// The same with one of so many equal parts of the cache.
    #[must_use]
    pub(crate) fn sharing_cache(&self, parts: u64) -> Self {
        Self { limits: Limits { cache: Some(self.cache_max() / parts), ..self.limits }, ..*self }
    }

    fn with_time(&self, time: impl FnOnce(Duration) -> Duration) -> Self {
        self.with_limits(Limits { time: self.limits.time.map(time), ..self.limits })
    }

    /// Whether the time is up.
    pub fn is_spent(&self) -> bool {
        self.is_up_at(self.elapsed())
    }

    fn is_up_at(&self, now: Duration) -> bool {
        self.limits.time.is_some_and(|time| now >= time)
            || self.end.is_some_and(|end| now.as_nanos() >= end.load(Ordering::Relaxed).into())
    }

    /// The maximum number of states.
    pub fn states_max(&self) -> u64 {
        self.limits.states.unwrap_or(u64::MAX)
    }

    /// The maximum size of the cache, in bytes.
    pub fn cache_max(&self) -> u64 {
        self.limits.cache.or(self.room.bytes().map(|bytes| bytes / 2)).unwrap_or(limits::CACHE_BYTES_DEFAULT)
    }

    /// The maximum number of bytes that a search keeps beside the cache.
    pub(crate) fn kept_max(&self) -> u64 {
        let allowance = self.cache_max().saturating_mul(limits::KEPT_PER_CACHE).max(limits::KEPT_BYTES_MIN);
        allowance.min(self.room.bytes().unwrap_or(u64::MAX) / 2)
    }

    /// The limit on memory.
    pub fn room(&self) -> &Room {
        &self.room
    }

    /// The bounds.
    pub fn limits(&self) -> Limits {
        self.limits
    }

    /// Time since the start.
    pub fn elapsed(&self) -> Duration {
        self.clock.map_or_else(|| self.started.elapsed(), |clock| clock()).saturating_sub(self.exempt)
    }

    /// A meter for one worker.
    pub fn meter(&self) -> Meter<'a> {
        Meter {
            budget: *self,
            left: 1,
            interval: 1,
            looked: Duration::ZERO,
            told: Duration::ZERO,
            weighed: Duration::ZERO,
            is_full: false,
        }
    }
}

/// One worker's view of the budget.
#[derive(Debug)]
pub struct Meter<'a> {
    budget: Budget<'a>,
    left: u32,
    interval: u32,
    looked: Duration,
    told: Duration,
    /// When memory was last looked at, and whether there was too much.
    weighed: Duration,
    is_full: bool,
}

/// How long the loop may go without looking at the clock and at memory, and how often progress is told.
const LOOK: Duration = Duration::from_millis(2);
const WEIGH: Duration = Duration::from_millis(5);
const TELL: Duration = Duration::from_millis(100);

impl<'a> Meter<'a> {
    /// One more step. Says why to stop, if it is time to.
    #[inline]
    pub fn tick(&mut self, progress: impl FnOnce() -> Progress) -> Option<Spent> {
        self.left -= 1;
        if self.left > 0 { None } else { self.look(&progress()) }
    }

    /// From now on reports this progress instead of the worker's own.
    pub(crate) fn report(&mut self, overall: Progress) {
        self.budget.overall = Some(overall);
    }

    /// The budget that it looks at.
    pub fn budget(&self) -> &Budget<'a> {
        &self.budget
    }

    /// Whether it is time to stop.
    pub fn is_spent(&self) -> bool {
        self.is_full || self.budget.is_spent() || self.budget.interrupted.load(Ordering::Relaxed)
    }

    /// The program was executed, which may take far longer than the steps before.
    #[inline]
    pub fn look_next(&mut self) {
        self.left = 1;
    }

    /// So many steps were made again, to come back to a state.
    #[inline]
    pub fn retraced(&mut self, steps: usize) {
        self.left = self.left.saturating_sub(steps as u32).max(1);
    }

    #[cold]
    fn look(&mut self, progress: &Progress) -> Option<Spent> {
        let now = self.budget.elapsed();
        let passed = now.saturating_sub(self.looked);
        self.looked = now;
        // Steps that ask a solver can be slower than those before by any factor.
        let fitting = u128::from(self.interval) * LOOK.as_nanos() / passed.as_nanos().max(1);
        self.interval = fitting.clamp(1, (self.interval * 2).min(limits::TICK_STEPS).into()) as u32;
        self.left = self.interval;
        if now.saturating_sub(self.told) >= TELL {
            self.told = now;
            (self.budget.report)(now, self.budget.overall.as_ref().unwrap_or(progress));
        }
        if self.budget.interrupted.load(Ordering::Relaxed) {
            return Some(Spent::Interrupted);
        }
        if now.saturating_sub(self.weighed) >= WEIGH {
            (self.weighed, self.is_full) = (now, self.budget.room.is_beyond(self.budget.quarters));
        }
        if self.is_full {
            return Some(Spent::Memory);
        }
        self.budget.is_up_at(now).then_some(Spent::Time)
    }
}
