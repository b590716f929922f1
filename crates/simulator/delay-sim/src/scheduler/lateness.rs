//! One process of an execution may be late: it stands still for a span of time, while the others and their timers go on.
//!
//! A lateness is offered at each step that races, also across waits of up to 100 ms, before a wake-up that beats a
//! timeout, at a sleep within a timeout of the same thread, at the end of any sleep, while a wait backs out of its timeout, and at the
//! test's last lines if a background timer is due just after them. Ordinary delays may follow it.
//!
//! Cancellation is a lateness too: the task stands still after its future has returned `Pending`, until its timer is
//! due. So no timer fires early. Cancellation is not offered where the timeout expires in any case, nor for a long
//! timeout within a shorter one.

use super::{Blocked, Scheduler, Wait};
use crate::{
    history::{log::Entry, places::EXPIRY},
    wire::{Fact, Kind, LATENESS, MILLISECOND, Site, Switch},
};

/// A later timer is not meant to expire.
pub(crate) const LONGEST: u64 = 3_600_000 * MILLISECOND;

/// tokio rounds both a deadline and its own sleep up to a millisecond.
pub(crate) const ROUNDING: u64 = 2 * MILLISECOND;

/// So many entries of the log are searched for an earlier step of the present turn.
pub(super) const TURN_ENTRIES_MAX: usize = 256;

#[derive(Clone, Copy)]
pub(crate) struct Late {
    pub(crate) process: usize,
    pub(crate) milliseconds: u32,
    pub(crate) until: u64,
}

/// A lateness from a random number. The longest shows the most, but some races need one that ends in time.
pub(crate) fn drawn(lot: u64) -> u32 {
    let most = LATENESS >> (lot / 2 % 6);
    if lot.is_multiple_of(2) { LATENESS } else { 1 + (lot / 12) as u32 % most }
}

/// The milliseconds of lateness that outlast a timer with so much time `left`.
pub(crate) fn beyond(left: u64) -> u32 {
    (left + ROUNDING).div_ceil(MILLISECOND) as u32
}

fn in_words(milliseconds: u32) -> String {
    match milliseconds {
        ..1000 => format!("{milliseconds} ms"),
        _ => format!("{} s", f64::from((milliseconds + 50) / 100) / 10.0),
    }
}

impl Scheduler {
    pub(crate) fn may_be_slow(&self) -> bool {
        self.delays.late.is_none() && self.has(Switch::SlowTasks)
    }

    /// The process that is late right now.
    pub(crate) fn late_process(&self) -> Option<usize> {
        self.delays.late.filter(|late| self.clock.now() < late.until).map(|late| late.process)
    }

    /// The running process is late, or its request is. Returns the time at which that ends.
    pub(crate) fn begin_lateness(&mut self, milliseconds: u32) -> u64 {
        let until = self.clock.after(u64::from(milliseconds) * MILLISECOND);
        self.delays.late = Some(Late { process: self.current, milliseconds, until });
        self.facts.set_once(Fact::IsLate, &milliseconds);
        until
    }

    /// Blocks the running process, and returns the words for that.
    pub(super) fn be_late(&mut self, milliseconds: u32) -> String {
        let (process, until) = (self.current, self.begin_lateness(milliseconds));
        self.blocked.push(Blocked { process, wait: Wait::Late, since: self.clock.now(), deadline: Some(until) });
        self.me().is_delayed = true;
        format!("is {} late", in_words(milliseconds))
    }

    /// Whether it is a choice that a timer expires which has so much time `left`.
    pub(crate) fn may_expire(&self, left: u64) -> bool {
        self.delays.late.is_none() && self.has(Switch::Cancellation) && (1..=LONGEST).contains(&left)
    }

    /// Whether the schedule lets a timeout expire that has so much time `left`. If so, the process is blocked until then.
    pub(crate) fn chooses_expiry(&mut self, site: Site, left: u64) -> bool {
        let milliseconds = left.div_ceil(MILLISECOND) as u32;
        let outcome = || format!("is {} late: its timer wins, and the wait is cancelled", in_words(milliseconds));
        let expires = self.may_expire(left) && self.step(Kind::Choice, site, EXPIRY, 1) > 0;
        if expires {
            self.note(Kind::Deviation, site, 0, outcome());
            self.facts.learn(Fact::Cancels);
            self.be_late(milliseconds);
        }
        expires
    }

    /// For a wait that has timed out: the lateness at which its wake-up may come after all, while it backs out.
    pub(super) fn past_next_timer(&self) -> u32 {
        let left = self.deadlines().min().map_or(0, |at| at.saturating_sub(self.clock.now()).div_ceil(MILLISECOND));
        if left <= LATENESS.into() && self.may_be_slow() { left as u32 } else { 0 }
    }

    /// The running process wakes another. If that has a timeout, this turn could have come too late for it.
    pub(crate) fn beats_timeout_of(&mut self, woken: usize) {
        let left = self.processes[woken].timeout.and_then(|deadline| deadline.checked_sub(self.clock.now()));
        let Some(left) = left.filter(|left| *left <= LONGEST && self.may_be_slow()) else { return };
        let Some(last) = self.history.log.last_step else { return };
        // Within the call that wakes, the news may be out already.
        let turn = self.history.log.entries[..=last as usize].iter_mut().rev();
        let begins = |it: &&mut Entry| it.is_new_line || it.kind == Kind::Resume;
        if let Some(entry) =
            turn.take_while(|it| it.process as usize == self.current).take(TURN_ENTRIES_MAX).find(begins)
        {
            entry.too_late = beyond(left);
        }
    }
}

/// One of tokio's timers, or the deadline of a thread's wait.
#[derive(Clone, Copy)]
pub(crate) struct Timer {
    /// A hash of the calls that poll it.
    pub(crate) stack: u64,
    /// The same, except that all branches of a `select!` share one scope.
    pub(crate) scope: u64,
    /// True if the timer is known to end a wait for other work.
    pub(crate) is_timeout: bool,
    /// True if the timer is a `Sleep` that the user's code polls itself, outside a `select!`. Such a sleep may stand for slow work.
    pub(crate) is_own_sleep: bool,
}
