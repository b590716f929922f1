//! The calls that take the id of a process. The real kernel must never see the id of a program, which it does not know.

use super::{children, syscalls};
use crate::{
    machine::errno::fail,
    real::programs::Programs,
    scheduler::programs::TEST,
    turns::{Sim, programs::needs_real_process},
};

/// Whether one of the `arguments` of a call is the id of a program, or of its process group.
pub(super) fn names_program(sim: &Sim, arguments: &[usize]) -> bool {
    arguments.iter().any(|id| sim.programs.with_id((*id as i32).wrapping_abs()).is_some())
}

/// Returns only if none of the `arguments` of this `function` is the id of a program.
pub(super) fn only_on_real_process(sim: &mut Sim, function: &str, arguments: &[usize]) {
    if names_program(sim, arguments) {
        needs_real_process(sim, &format!("calls `{function}` on a child"));
    }
}

/// Defines wrappers for functions that are not modelled, and that have a process id among their first two arguments.
macro_rules! only_on_real_processes {
    ($($name:ident)*) => {
        wrap! {$(
            fn $name(sim, a1: usize, a2: usize, a3: usize, a4: usize, a5: usize, a6: usize) -> isize {
                only_on_real_process(sim, stringify!($name), &[a1, a2]);
                $name::real(a1, a2, a3, a4, a5, a6)
            }
        )*}
    };
}

only_on_real_processes! {
    clock_getcpuclockid getpriority getsid process_vm_readv process_vm_writev ptrace sched_getparam sched_getscheduler
    sched_setaffinity sched_setparam sched_setscheduler setpgid setpriority sigqueue tcsetpgrp tgkill
}

/// The id of the process group of a `process`, where 0 stands for the running program.
fn process_group(sim: &mut Sim, process: i32) -> i32 {
    let program = if process == 0 { Some(sim.programs.running) } else { sim.programs.with_id(process) };
    // SAFETY: the call takes no pointer.
    let real = |process| unsafe { getpgid::real(process) };
    match program.and_then(|program| sim.programs.all.get(program)) {
        None => real(process),
        Some(program) if program.is_reaped => fail(libc::ESRCH),
        Some(program) if program.group == TEST => real(0),
        Some(program) => Programs::id(program.group),
    }
}

// glibc builds most of these on wrapped functions, but would bypass the wrappers.
wrap! {
    fn getpgid(sim, process: i32) -> i32 {
        process_group(sim, process)
    }

    fn getpgrp(sim) -> i32 {
        process_group(sim, 0)
    }

    fn killpg(sim, group: i32, signal: i32) -> i32 {
        if group < 0 { fail(libc::EINVAL) } else { sim.as_program(|| syscalls::kill(-group, signal)) }
    }

    fn wait(sim, status: *mut i32) -> i32 {
        sim.as_program(|| children::waitpid(-1, status, 0))
    }

    fn wait3(sim, status: *mut i32, options: i32, usage: *mut libc::rusage) -> i32 {
        if !usage.is_null() { usage.write_bytes(0, 1); }
        sim.as_program(|| children::waitpid(-1, status, options))
    }
}
