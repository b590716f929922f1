//! Tells a long wait from a hang, when an execution has used up its steps beside a timer that repeats.
//!
//! The timers of a runtime cannot be seen from here. So the execution goes on for a while, and its clock leaps as on
//! a machine that is suspended again and again. Whatever waits for a timer is then woken.
//!
//! The clock leaps up to a year. If the execution then passes, it was only a long wait, and if it fails, it has no
//! verdict. It "does not end" if it still runs, and either other schedules end far sooner or nothing has woken its body
//! after at least ten minutes of virtual time.

use super::Scheduler;
use crate::wire::{Fact, IDLE_STEPS};

/// An execution that reaches its limit on steps gets a quarter more, within these bounds. When the clock is set forward, an `Interval`
/// fires all its missed ticks, and tokio can run about 8,000 of those before it checks other timers. The minimum leaves room for that.
const STEPS_MIN: u32 = 250_000;
const STEPS_MAX: u32 = 1_000_000;

/// Each leap adds a fortieth to the time, so that timers keep their order. From a second, they lead to a year.
const LEAPS: u32 = 1_000;
const YEAR: u64 = 365 * 86_400 * 1_000_000_000;

impl Scheduler {
    /// Whether the execution ends before this step, for its length.
    pub(crate) fn is_out_of_steps(&mut self) -> bool {
        let Some(over) = self.steps.checked_sub(self.limits.steps) else { return false };
        if self.cut_at.is_none() {
            if !self.clock.is_ticking() {
                return true;
            }
            (self.cut_at, self.history.log.is_open) = (Some(self.clock.now()), false);
            self.facts.learn(Fact::HasTimer);
            self.facts.learn(Fact::HasLeapt);
        }
        let steps = (self.limits.steps / 4).clamp(STEPS_MIN, STEPS_MAX);
        if over.is_multiple_of(steps / LEAPS) {
            self.clock.jump_to(self.clock.after(self.clock.now() / 40).min(YEAR));
        }
        if over >= steps && self.body.moved_at < self.limits.steps / 2 {
            self.facts.learn(Fact::IsStuck);
        }
        over >= steps
    }

    pub(crate) fn idles(&self) -> bool {
        self.steps == IDLE_STEPS && self.clock.is_ticking() && self.body.moved_at < IDLE_STEPS / 2
    }
}
