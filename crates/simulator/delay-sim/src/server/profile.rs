//! Samples in which dependencies an execution spends its processor time, so that cargo-delay can optimise those.

use crate::{
    machine::{frames, samples},
    turns::Sim,
};
use std::{mem, ptr};

const PERIOD_MICROSECONDS: i64 = 4_000;

/// # Safety
/// `context` is that of an interrupted thread, as the kernel passes it to a handler.
unsafe extern "C" fn take_sample(_: i32, _: *mut libc::siginfo_t, context: *mut libc::ucontext_t) {
    #[cfg(target_arch = "x86_64")]
    let interrupted = (*context).uc_mcontext.gregs[libc::REG_RIP as usize] as usize;
    #[cfg(target_arch = "aarch64")]
    let interrupted = (*context).uc_mcontext.pc as usize;
    samples::add(if Sim::is_in_program() { frames::running_dependency(interrupted) } else { 0 });
}

/// Installs the handler, which the server does for all executions alike.
pub(super) fn prepare() {
    // SAFETY: zeros are a valid action. The handler has the signature for `SA_SIGINFO`, and takes no lock.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        action.sa_sigaction = take_sample as *const () as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
        libc::sigaction(libc::SIGPROF, &raw const action, ptr::null_mut());
    }
}

/// Begins or ends the sampling. Children do not inherit the timer.
pub(crate) fn set_running(is_running: bool) {
    // SAFETY: the call only reads a local.
    unsafe {
        let period = libc::timeval { tv_sec: 0, tv_usec: if is_running { PERIOD_MICROSECONDS } else { 0 } };
        let timer = libc::itimerval { it_interval: period, it_value: period };
        libc::syscall(libc::SYS_setitimer, libc::ITIMER_PROF, &raw const timer, 0);
    }
}
