//! Stops and continues the child processes of the test, and accounts for the time that they take.

use super::pace::{account_for, pass_real_time};
use crate::{machine::real_time::Mark, scheduler::Scheduler, wire::Fact};
use std::{mem, time::Duration};

/// A stopped child goes on after this many steps, in case the test waits for it in a busy loop.
const STOPPED_STEPS_MAX: u32 = 100_000;

/// Whether `waitid` with these arguments would return at once.
pub(crate) fn is_wait_over(kind: libc::idtype_t, id: libc::id_t, options: i32) -> bool {
    // SAFETY: zeros are a valid value, and the call writes only that.
    unsafe {
        let mut info: libc::siginfo_t = mem::zeroed();
        libc::waitid(kind, id, &raw mut info, options | libc::WNOHANG | libc::WNOWAIT) != 0 || info.si_pid() != 0
    }
}

/// Stops a `child`, which has been running since its start. Returns false if it has ended first.
pub(crate) fn stop(child: i32) -> bool {
    // SAFETY: zeros are a valid value, and the calls write only that local.
    unsafe {
        let (mut info, options): (libc::siginfo_t, _) = (mem::zeroed(), libc::WSTOPPED | libc::WEXITED | libc::WNOWAIT);
        libc::kill(child, libc::SIGSTOP) != 0
            || libc::waitid(libc::P_PID, child as libc::id_t, &raw mut info, options) != 0
            || info.si_code == libc::CLD_STOPPED
    }
}

/// The real side of the test's child processes.
#[derive(Default)]
pub(crate) struct RealChildren {
    /// The test has started a child.
    pub(crate) has_started: bool,
    /// The children that the schedule delays, each with the step of its start.
    pub(crate) stopped: Vec<(i32, u32)>,
    /// When the latest child was started. This is cleared when the test sees a child end.
    pub(crate) latest_start: Option<Mark>,
    /// All tasks have had to wait for a child since then.
    pub(super) was_awaited: bool,
    /// The clock has jumped without a real wait, after the first child or connection.
    pub(super) has_skipped_time: bool,
}

impl RealChildren {
    /// The test has started a child.
    pub(super) fn add(&mut self, scheduler: &mut Scheduler) {
        if self.has_skipped_time {
            scheduler.facts.learn(Fact::SkipsTimeBeforeChild);
        }
        self.has_started = true;
    }

    /// The test has seen a child end, so the time of that child has passed.
    pub(crate) fn account_for_end(&mut self, scheduler: &mut Scheduler) {
        let lag = self.latest_start.take().map_or(Duration::ZERO, |start| start.lag(scheduler.clock.now()));
        if mem::take(&mut self.was_awaited) {
            pass_real_time(scheduler, lag);
        } else {
            account_for(scheduler, lag);
        }
    }

    /// Lets the stopped children go on. Returns whether there were any.
    pub(super) fn continue_stopped(&mut self) -> bool {
        let stopped = mem::take(&mut self.stopped);
        for (child, _) in &stopped {
            // SAFETY: it has no preconditions.
            unsafe { libc::kill(*child, libc::SIGCONT) };
        }
        !stopped.is_empty()
    }

    /// Whether a stopped child has waited for so many steps that it has to go on.
    pub(crate) fn has_overdue(&self, scheduler: &Scheduler) -> bool {
        self.stopped.first().is_some_and(|(_, since)| scheduler.steps - since > STOPPED_STEPS_MAX)
    }
}
