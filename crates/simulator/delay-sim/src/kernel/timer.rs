//! timerfd on the virtual clock.

use super::{Due, Kernel, Object};
use crate::wire::NEVER;

pub(crate) struct Timer {
    clock: i32,
    /// The first expiry that has not been read.
    deadline: Option<u64>,
    interval: u64,
}

impl Kernel {
    pub(crate) fn add_timer(&mut self, clock: i32) -> Object {
        self.timers.push(Timer { clock, deadline: None, interval: 0 });
        Object::Timer(self.timers.len() - 1)
    }

    pub(crate) fn clock_of(&self, timer: usize) -> i32 {
        self.timers[timer].clock
    }

    pub(super) fn has_expired(&self, timer: usize) -> bool {
        self.timers[timer].deadline.is_some_and(|deadline| deadline <= self.now)
    }

    pub(crate) fn set_timer(&mut self, timer: usize, deadline: Option<u64>, interval: u64) {
        if let Some(before) = self.timers[timer].deadline {
            self.agenda.remove(&(before, Due::Timer(timer)));
        }
        (self.timers[timer].deadline, self.timers[timer].interval) = (deadline, interval);
        self.agenda.extend(deadline.filter(|time| *time < NEVER).map(|time| (time, Due::Timer(timer))));
    }

    /// The time until the next expiry, or 0, and the interval.
    pub(crate) fn timer_setting(&self, timer: usize) -> [u64; 2] {
        let Timer { deadline, interval, .. } = self.timers[timer];
        let left = match deadline {
            Some(deadline) if deadline > self.now => deadline - self.now,
            Some(deadline) if interval > 0 => interval - (self.now - deadline) % interval,
            _ => 0,
        };
        [left, interval]
    }

    /// How often it has expired since it was last read.
    pub(crate) fn read_timer(&mut self, timer: usize) -> Result<u64, i32> {
        let late =
            self.timers[timer].deadline.and_then(|deadline| self.now.checked_sub(deadline)).ok_or(libc::EAGAIN)?;
        let [left, interval] = self.timer_setting(timer);
        self.set_timer(timer, (interval > 0).then(|| self.now.saturating_add(left)), interval);
        Ok(1 + late.checked_div(interval).unwrap_or(0))
    }
}
