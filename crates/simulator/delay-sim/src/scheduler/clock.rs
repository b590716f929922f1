//! Virtual time, in nanoseconds since the start of the execution.
//!
//! Tasks take almost no time, so a timeout fires only when nothing else can happen. They take some, because programs expect two
//! readings to differ, and a loop that waits for a deadline without sleeping has to end.

use crate::wire::NEVER;

/// Linux lets a wait last this much longer, so nothing orders two that begin and end closer together.
pub(super) const SLACK: u64 = 50_000;

/// After this many steps without a sleep, a step takes about as long as in a real debug build.
const QUICK_STEPS: u32 = 200_000;

#[derive(Default)]
pub(crate) struct Clock {
    now: u64,
    busy_steps: u32,
    /// How often all processes have waited for a timer.
    pub(crate) jumps: u32,
    /// While a test builds its runtime, so that tokio's ticks fall on whole milliseconds.
    pub(crate) is_held: bool,
}

impl Clock {
    pub(crate) fn now(&self) -> u64 {
        self.now
    }

    pub(crate) fn after(&self, nanoseconds: u64) -> u64 {
        self.now.saturating_add(nanoseconds)
    }

    /// Whether all processes have lately waited for a timer.
    pub(super) fn is_ticking(&self) -> bool {
        self.jumps > 0 && self.busy_steps < QUICK_STEPS
    }

    /// A step is taken. One that `is_instant` takes time only in a program that stays busy.
    pub(super) fn tick(&mut self, is_instant: bool) {
        self.busy_steps += 1;
        self.pass(if self.busy_steps > QUICK_STEPS { 100 } else { (!is_instant).into() });
    }

    /// A process has yielded `rounds` times in a row, perhaps to wait for a timer.
    pub(super) fn spin(&mut self, rounds: u32) {
        self.pass(u64::from(rounds) * 20);
    }

    pub(crate) fn pass(&mut self, nanoseconds: u64) {
        if !self.is_held {
            self.now += nanoseconds;
        }
    }

    /// Goes on to a tick of tokio's timers.
    pub(crate) fn align(&mut self) {
        self.now = self.now.next_multiple_of(1_000_000);
    }

    pub(crate) fn jump_to(&mut self, time: u64) {
        self.jumps = self.jumps.saturating_add(1);
        (self.now, self.busy_steps) = (self.now.max(time.min(NEVER)), 0);
    }
}
