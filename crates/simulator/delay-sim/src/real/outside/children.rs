//! Stops and continues the child processes of the test, and accounts for the time that they take.

use super::{
    Outside,
    pace::{account_for, pass_real_time},
    servers::BUSY_MAX,
};
use crate::{devices::Devices, machine::real_time, scheduler::Scheduler, wire::Fact};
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

impl Outside {
    pub(crate) fn has_new_child(&mut self, scheduler: &mut Scheduler) {
        if self.has_skipped_time {
            scheduler.facts.learn(Fact::SkipsTimeBeforeChild, "");
        }
        (self.has_started_child, self.activity.has_children, self.silence) = (true, true, Duration::ZERO);
    }

    /// The test has seen a child end, so the time of that child has passed.
    pub(crate) fn account_for_children(&mut self, scheduler: &mut Scheduler) {
        let lag = self.child_start.take().map_or(Duration::ZERO, |start| start.lag(scheduler.clock.now()));
        if mem::take(&mut self.has_awaited_child) {
            pass_real_time(scheduler, lag);
        } else {
            account_for(scheduler, lag);
        }
    }

    /// Waits until the test's child processes have ended or wait for something.
    pub(super) fn settle_children(&mut self) {
        if !self.activity.has_children {
            return;
        }
        let start = real_time::now();
        while self.is_busy() && !self.is_restless {
            self.is_restless = real_time::since(start) > BUSY_MAX;
            real_time::nap(&mut [], real_time::backoff(real_time::since(start)));
        }
    }

    /// Lets the children go on that the schedule has stopped. Returns whether there were any.
    pub(crate) fn continue_children(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        let stopped = mem::take(&mut self.stopped_children);
        for (child, _) in &stopped {
            // SAFETY: it has no preconditions.
            unsafe { libc::kill(*child, libc::SIGCONT) };
        }
        devices.children.end_lateness_of_children();
        if !stopped.is_empty() {
            self.deliver(scheduler, &mut devices.kernel);
        }
        !stopped.is_empty()
    }

    /// Whether a stopped child has waited for so many steps that it has to go on.
    pub(crate) fn has_overdue_child(&self, scheduler: &Scheduler) -> bool {
        self.stopped_children.first().is_some_and(|(_, since)| scheduler.steps - since > STOPPED_STEPS_MAX)
    }
}
