//! Samples in which dependencies an execution spends its processor time, so that cargo-delay can optimise those.

use super::{frames, turns::Sim};
use crate::wire::Addresses;
use std::{
    mem, ptr,
    sync::atomic::{AtomicU32, AtomicUsize, Ordering::Relaxed},
};

const PERIOD_MICROSECONDS: i64 = 4_000;

/// The first samples. Each is an address in a dependency, or 0 for any other code.
static SAMPLES: [AtomicU32; 512] = [const { AtomicU32::new(0) }; _];
static TAKEN: AtomicUsize = AtomicUsize::new(0);

unsafe extern "C" fn take_sample(_: i32, _: *mut libc::siginfo_t, context: *mut libc::ucontext_t) {
    #[cfg(target_arch = "x86_64")]
    let interrupted = (*context).uc_mcontext.gregs[libc::REG_RIP as usize] as usize;
    #[cfg(target_arch = "aarch64")]
    let interrupted = (*context).uc_mcontext.pc as usize;
    if let Some(sample) = SAMPLES.get(TAKEN.fetch_add(1, Relaxed)).filter(|_| Sim::is_in_program()) {
        sample.store(frames::running_dependency(interrupted), Relaxed);
    }
}

/// Installs the handler, which the server does for all executions alike.
pub(super) unsafe fn prepare() {
    let mut action: libc::sigaction = mem::zeroed();
    action.sa_sigaction = take_sample as *const () as usize;
    action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
    libc::sigaction(libc::SIGPROF, &raw const action, ptr::null_mut());
}

/// Takes samples for the rest of this process's life. Children do not inherit the timer.
pub(super) unsafe fn start() {
    let period = libc::timeval { tv_sec: 0, tv_usec: PERIOD_MICROSECONDS };
    let timer = libc::itimerval { it_interval: period, it_value: period };
    libc::syscall(libc::SYS_setitimer, libc::ITIMER_PROF, &raw const timer, 0);
}

pub(super) fn samples() -> Addresses {
    Addresses(SAMPLES.iter().take(TAKEN.load(Relaxed)).map(|sample| sample.load(Relaxed)).collect())
}
