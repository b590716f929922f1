//! Stops, continues and kills the child processes of the test.

use super::Outside;
use crate::{devices::Devices, procfs, scheduler::Scheduler};
use std::{mem, ptr};

/// A stopped child goes on after this many steps, in case the test waits for it in a busy loop.
const STOPPED_STEPS_MAX: u32 = 100_000;

/// Makes this process the parent of those of its descendants whose own parents end.
pub(crate) fn adopt_orphans() {
    // SAFETY: the call takes no pointer.
    unsafe {
        libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1);
    }
}

/// Kills and reaps all children of this process, and then the orphans that it inherits from them.
pub(crate) fn kill_all() {
    // SAFETY: the only pointers that the calls get are null, which they allow.
    unsafe {
        let me = std::process::id();
        while libc::waitpid(-1, ptr::null_mut(), libc::WNOHANG) >= 0 {
            for child in procfs::processes().filter(|id| procfs::status(*id, *id).is_some_and(|it| it.parent == me)) {
                // A child that runs as another user cannot be killed.
                if libc::kill(child as i32, libc::SIGKILL) != 0 {
                    return;
                }
                libc::waitpid(child as i32, ptr::null_mut(), 0);
            }
        }
    }
}

/// Whether this process has a child that nobody has waited for.
pub(crate) fn exist() -> bool {
    // SAFETY: zeros are a valid value, and the call writes only that.
    unsafe {
        let mut info: libc::siginfo_t = mem::zeroed();
        libc::waitid(libc::P_ALL, 0, &raw mut info, libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL) == 0
    }
}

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
