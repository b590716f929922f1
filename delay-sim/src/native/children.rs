//! Child processes, which run for real. Starting one, signalling it and waiting for it are steps.
//!
//! After each step that may have given a child work, the simulator waits until that child has ended or
//! sleeps (`outside.rs`). A schedule may instead stop a new child for a while (`model/children.rs`).
//! What is still running at the end of an execution is killed.

use super::{frames, real_time::Mark, repeatable, runner, server, turns::Sim};
use crate::{
    model::{Wait, races::Use},
    procfs,
    wire::{FILES, Fact, Kind, SOCKETS},
};
use libc::{c_char, posix_spawn_file_actions_t, posix_spawnattr_t};
use std::{mem, ptr, time::Duration};

/// In the steps of a test, about the time of a short process.
const WORK_PER_CHILD: u64 = 10_000;

/// A stopped child goes on after this many steps, in case the test waits for it in a busy loop.
const STOPPED_STEPS_MAX: u32 = 100_000;

/// Makes this process the parent of those of its descendants whose own parents end.
pub(super) unsafe fn adopt_orphans() {
    libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1);
}

/// Kills and reaps all children of this process, and then the orphans that it inherits from them.
pub(super) unsafe fn kill_all() {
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

/// Whether `waitid` with these arguments would return at once.
pub(super) fn is_wait_over(kind: libc::idtype_t, id: libc::id_t, options: i32) -> bool {
    // SAFETY: zeros are a valid value, and the call writes only that.
    unsafe {
        let mut info: libc::siginfo_t = mem::zeroed();
        waitid::real(kind, id, &raw mut info, options | libc::WNOHANG | libc::WNOWAIT) != 0 || info.si_pid() != 0
    }
}

/// Stops a `child`, which has been running since its start. Returns false if it has ended first.
unsafe fn stop(child: i32) -> bool {
    let (mut info, options): (libc::siginfo_t, _) = (mem::zeroed(), libc::WSTOPPED | libc::WEXITED | libc::WNOWAIT);
    libc::kill(child, libc::SIGSTOP) != 0
        || waitid::real(libc::P_PID, child as libc::id_t, &raw mut info, options) != 0
        || info.si_code == libc::CLD_STOPPED
}

impl Sim {
    /// The step before a call that concerns a child. A child can use any file or pipe.
    pub(super) fn before_child_use(&mut self) {
        self.point(Kind::Write, Some(frames::site()).filter(|site| site.caller != 0), FILES);
        self.touch(FILES, Use::Write);
        self.touch(SOCKETS, Use::Write);
    }

    /// Makes a `call` that starts a child, which must not inherit the simulator's hold on this thread. `id` has the child's id
    /// after a call that returns 0. It is null for `fork`, whose caller waits for the child's `exec`.
    unsafe fn start_child(&mut self, id: *const i32, call: impl FnOnce() -> i32) -> i32 {
        self.before_child_use();
        if self.model.kernel.has_released_a_free_port() && !self.outside.access.has_real_ports {
            self.end(Fact::WantsRealPorts, "");
        }
        let is_delayed = !id.is_null() && self.model.chooses_slow_child(frames::site());
        runner::spend();
        adopt_orphans();
        repeatable::release_counter();
        self.outside.child_start = Some(Mark::new(&self.model.clock));
        let (test, result) = (libc::getpid(), server::on_all_processors(call));
        if libc::getpid() != test {
            self.leave_for_good();
            return result;
        }
        let errno = super::errno();
        if is_delayed && result == 0 {
            if !stop(*id) {
                self.model.learn(Fact::MissesChild, "");
            }
            let step = self.model.steps;
            self.outside.stopped_children.push((*id, step));
        }
        repeatable::trap_counter();
        self.model.add_outside_work(WORK_PER_CHILD);
        let outside = &mut self.outside;
        (outside.has_started_child, outside.activity.has_children, outside.silence) = (true, true, Duration::ZERO);
        super::set_errno(errno);
        self.delivered(result)
    }

    /// Lets the children go on that the schedule has stopped. Returns whether there were any.
    pub(super) fn continue_children(&mut self) -> bool {
        let stopped = mem::take(&mut self.outside.stopped_children);
        for (child, _) in &stopped {
            // SAFETY: it has no preconditions.
            unsafe { libc::kill(*child, libc::SIGCONT) };
        }
        self.model.end_lateness_of_children();
        if !stopped.is_empty() {
            self.delivered(0);
        }
        !stopped.is_empty()
    }

    pub(super) fn has_overdue_child(&self) -> bool {
        self.outside.stopped_children.first().is_some_and(|(_, since)| self.model.steps - since > STOPPED_STEPS_MAX)
    }

    /// Blocks until `waitid` with these arguments would return at once.
    fn await_child(&mut self, kind: libc::idtype_t, id: libc::id_t, options: i32) {
        if !self.outside.has_started_child {
            return;
        }
        let only_looks = options & libc::WNOHANG != 0;
        // After a sleep, such a look expects the child to have ended.
        let has_slept = only_looks && self.model.facts.contains_key(&Fact::UsesTime);
        if !has_slept {
            self.model.awaits_child();
        }
        self.before_child_use();
        if !(has_slept && self.model.end_lateness_of_children()) {
            self.continue_children();
        }
        while !is_wait_over(kind, id, options) {
            if only_looks {
                self.polled(0);
                return;
            }
            self.block(Wait::Child(kind, id, options), None);
        }
        self.account_for_children();
    }
}

wrap! {
    fn fork(sim) -> i32 {
        sim.start_child(ptr::null(), || fork::real())
    }

    fn posix_spawn(
        sim, id: *mut i32, path: *const c_char, actions: *const posix_spawn_file_actions_t,
        attributes: *const posix_spawnattr_t, arguments: *const *mut c_char, variables: *const *mut c_char,
    ) -> i32 {
        sim.start_child(id, || posix_spawn::real(id, path, actions, attributes, arguments, variables))
    }

    fn posix_spawnp(
        sim, id: *mut i32, path: *const c_char, actions: *const posix_spawn_file_actions_t,
        attributes: *const posix_spawnattr_t, arguments: *const *mut c_char, variables: *const *mut c_char,
    ) -> i32 {
        sim.start_child(id, || posix_spawnp::real(id, path, actions, attributes, arguments, variables))
    }

    fn waitpid(sim, process: i32, status: *mut i32, options: i32) -> i32 {
        let (kind, id) = match process {
            -1 => (libc::P_ALL, 0),
            1.. => (libc::P_PID, process),
            group => (libc::P_PGID, -group),
        };
        sim.await_child(kind, id as libc::id_t, options | libc::WEXITED);
        waitpid::real(process, status, options)
    }

    fn waitid(sim, kind: libc::idtype_t, id: libc::id_t, info: *mut libc::siginfo_t, options: i32) -> i32 {
        sim.await_child(kind, id, options);
        waitid::real(kind, id, info, options)
    }
}
