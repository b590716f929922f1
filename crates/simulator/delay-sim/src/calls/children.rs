//! The calls on child processes. The workspace's executables become programs (`spawn.rs`), and all other children run for real.
//!
//! The rest of this file is about real children. Starting one, signalling it and waiting for it are steps, and a start takes a fixed
//! virtual time.
//!
//! After each step that may have given a child work, the simulator waits until that child has ended or
//! sleeps (`real/outside/`). A schedule may instead stop a new child for a while (`devices/children.rs`).
//! What is still running at the end of an execution is killed.

use super::{descriptors::expose, programs, spawn::Request, wrap::end_if_refused};
use crate::{
    machine::{
        counter,
        errno::{errno, set_errno},
        frames, processors,
        real_time::Mark,
        snapshot,
    },
    real::{
        guard::{
            self,
            children::Start,
            executables::{present_build, present_build_after_fork},
        },
        outside::children::{is_wait_over, stop},
    },
    scheduler::Wait,
    turns::{Sim, trial},
    wire::{End, Fact, MILLISECOND},
};
use libc::{c_char, posix_spawn_file_actions_t, posix_spawnattr_t};
use std::{ffi::CStr, path::Path, ptr};

/// In the steps of a test, about the time of a short process.
const WORK_PER_CHILD: u64 = 10_000;

/// The virtual time that the start of a child takes. The time is fixed, so that a replay sees the same clock.
const CHILD_TIME: u64 = MILLISECOND;

/// Ends the execution unless the child that is about to start can be kept from changing the user's files.
fn guard_children(sim: &mut Sim) -> Start {
    // A seccomp filter cannot be removed.
    snapshot::spend();
    expose(sim);
    let start = guard::children::prepare();
    end_if_refused(sim);
    start
}

/// The same in a run outside the simulation. Does nothing for any other call that is not simulated.
fn guard_plain_children() -> Option<Start> {
    guard::is_outside_simulation().then(|| {
        guard::learn(Fact::HasChildren.with(&Vec::new()));
        guard::children::prepare()
    })
}

/// libc's `posix_spawn` or `posix_spawnp`, for the present build if the `request` names one of its executables. The child begins in
/// `directory`.
///
/// # Safety
/// The fields of the `request` are valid arguments of that function.
unsafe fn spawn_real(request: &Request, directory: &Path) -> i32 {
    let Request { id, path, searches_path, actions, attributes, arguments, variables } = *request;
    let built = present_build(CStr::from_ptr(path), searches_path, directory);
    let spawn = if searches_path { posix_spawnp::real } else { posix_spawn::real };
    spawn(id, built.as_deref().map_or(path, CStr::as_ptr), actions, attributes, arguments, variables)
}

/// Starts a program if that is possible, and otherwise a real child.
///
/// # Safety
/// As for [`spawn_real`].
unsafe fn spawn(sim: &mut Sim, request: &Request) -> i32 {
    request.start(sim).unwrap_or_else(|why| {
        let directory = request.directory(sim).unwrap_or_default();
        sim.start_child(request.id, &why, || spawn_real(request, &directory))
    })
}

impl Sim {
    /// Makes a `call` that starts a child, which must not inherit the simulator's hold on this thread. `id` has the child's id
    /// after a call that returns 0. It is null if the child cannot be delayed, as after `fork`, whose caller waits for the `exec`. `why` is the reason for a real child.
    ///
    /// # Safety
    /// `id` is null, or can be read after a `call` that returns 0.
    unsafe fn start_child(&mut self, id: *const i32, why: &str, call: impl FnOnce() -> i32) -> i32 {
        trial::hinder(self, "it starts a real child process");
        self.scheduler.facts.push_new(Fact::HasChildren, &why.to_owned());
        programs::starts_foreign_child(self);
        self.before_child_use();
        if self.devices.kernel.has_released_a_free_port() && !self.outside.access.has_real_ports {
            self.end(End::WantsRealPorts, "");
        }
        self.outside.open_ports(self.scheduler, self.devices);
        let is_delayed = !id.is_null() && self.devices.children.chooses_slow_child(self.scheduler, frames::site());
        counter::release();
        let _start = guard_children(self);
        let time = CHILD_TIME.min(self.scheduler.time_to_next_timer());
        self.scheduler.clock.pass(time);
        self.outside.children.latest_start = Some(Mark::new(self.scheduler.clock.now()));
        let (test, result) = (libc::getpid(), processors::on_all(|| guard::slow_child::start(is_delayed, call)));
        if libc::getpid() != test {
            self.leave_for_good();
            // The supervisor of child processes judges its calls.
            guard::exempt_thread();
            return result;
        }
        let errno = errno();
        if is_delayed && result == 0 {
            if !stop(*id) {
                self.scheduler.facts.learn(Fact::MissesChild);
            }
            let step = self.scheduler.steps;
            self.outside.children.stopped.push((*id, step));
        }
        counter::trap();
        self.devices.servers.add_outside_work(self.scheduler, WORK_PER_CHILD);
        self.outside.has_new_child(self.scheduler);
        set_errno(errno);
        self.delivered(result)
    }

    /// Blocks until `waitid` with these arguments would return at once.
    fn await_child(&mut self, kind: libc::idtype_t, id: libc::id_t, options: i32) {
        if !self.outside.children.has_started {
            return;
        }
        let only_looks = options & libc::WNOHANG != 0;
        // After a sleep, such a look expects the child to have ended.
        let has_slept = only_looks && self.scheduler.facts.has(Fact::UsesTime);
        if !has_slept {
            self.devices.children.awaits_child();
        }
        self.before_child_use();
        if !(has_slept && self.devices.children.end_lateness_of_children()) {
            self.outside.continue_children(self.scheduler, self.devices);
        }
        while !is_wait_over(kind, id, options) {
            if only_looks {
                self.polled(0);
                return;
            }
            self.block(Wait::Child(kind, id, options), None);
        }
        self.outside.children.account_for_end(self.scheduler);
    }
}

wrap! {
    @kernel

    fn fork(sim) -> i32 {
        sim.start_child(ptr::null(), "a child was started through `fork`, as for `pre_exec`", || fork::real())
    } else {
        if let Some(_start) = guard_plain_children() {
            let child = fork::real();
            if child == 0 { guard::exempt_thread(); }
            return child;
        }
    }

    // These two start their shell without the wrapper of `posix_spawn`.
    fn system(sim, command: *const c_char) -> i32 {
        sim.start_child(ptr::null(), "a shell was started through `system`", || system::real(command))
    } else {
        if let Some(_start) = guard_plain_children() { return system::real(command); }
    }

    fn popen(sim, command: *const c_char, mode: *const c_char) -> *mut libc::FILE {
        let mut stream = ptr::null_mut();
        sim.start_child(ptr::null(), "a shell was started through `popen`", || { stream = popen::real(command, mode); 0 });
        stream
    } else {
        if let Some(_start) = guard_plain_children() { return popen::real(command, mode); }
    }

    // std calls this after a `fork`.
    fn execvp(_sim, name: *const c_char, arguments: *const *const c_char) -> i32 where false => {
        -1
    } else {
        if !guard::allows_exec() { return -1; }
        if let Some(built) = present_build_after_fork(CStr::from_ptr(name)) { return execvp::real(built.as_ptr(), arguments); }
    }

    fn posix_spawn(
        sim, id: *mut i32, path: *const c_char, actions: *const posix_spawn_file_actions_t,
        attributes: *const posix_spawnattr_t, arguments: *const *mut c_char, variables: *const *mut c_char,
    ) -> i32 {
        spawn(sim, &Request { id, path, searches_path: false, actions, attributes, arguments, variables })
    } else {
        if let Some(_start) = guard_plain_children() {
            return spawn_real(&Request { id, path, searches_path: false, actions, attributes, arguments, variables }, "".as_ref());
        }
    }

    fn posix_spawnp(
        sim, id: *mut i32, path: *const c_char, actions: *const posix_spawn_file_actions_t,
        attributes: *const posix_spawnattr_t, arguments: *const *mut c_char, variables: *const *mut c_char,
    ) -> i32 {
        spawn(sim, &Request { id, path, searches_path: true, actions, attributes, arguments, variables })
    } else {
        if let Some(_start) = guard_plain_children() {
            return spawn_real(&Request { id, path, searches_path: true, actions, attributes, arguments, variables }, "".as_ref());
        }
    }

    fn waitpid(sim, process: i32, status: *mut i32, options: i32) -> i32 {
        if let Some(result) = programs::waitpid(sim, process, status, options) { return result; }
        let (kind, id) = match process {
            -1 => (libc::P_ALL, 0),
            1.. => (libc::P_PID, process),
            group => (libc::P_PGID, -group),
        };
        sim.await_child(kind, id as libc::id_t, options | libc::WEXITED);
        waitpid::real(process, status, options)
    }

    fn waitid(sim, kind: libc::idtype_t, id: libc::id_t, info: *mut libc::siginfo_t, options: i32) -> i32 {
        if let Some(result) = programs::waitid(sim, kind, id as i32, info, options) { return result; }
        sim.await_child(kind, id, options);
        waitid::real(kind, id, info, options)
    }

    fn wait4(sim, process: i32, status: *mut i32, options: i32, usage: *mut libc::rusage) -> i32 {
        let Some(result) = programs::waitpid(sim, process, status, options) else { return wait4::real(process, status, options, usage) };
        if let Some(usage) = usage.as_mut() { *usage = std::mem::zeroed(); }
        result
    }
}
