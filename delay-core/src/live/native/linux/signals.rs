//! Two signals that cut a call off: the alarm, for one that does not return, and the abort that follows a panic within a panic.
//!
//! A handler runs on the stack of the call, and leaves it for good. No signal is blocked meanwhile, since it never returns to unblock it.
//!
//! A panic within a panic is a failure in a running task, but is ignored at a crash and in an abandoned execution.

use super::{executable, locals, raw};
use crate::live::native::{
    stack::{self, Cut},
    streams::Redirected,
};
use libc::{c_int, c_void};
use std::{cell::Cell, hint::black_box, mem, process, ptr};

/// Ticks that a call is given to come back from a library, where it may hold a lock of the allocator.
const GRACE: u32 = 4;

type Handler = extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void);

fn handle(signal: c_int, handler: Handler) {
    // SAFETY: zeroes are an empty action, and the handler has the signature that `SA_SIGINFO` asks for.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        action.sa_sigaction = handler as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_NODEFER | libc::SA_RESTART;
        libc::sigaction(signal, &raw const action, ptr::null_mut());
    }
}

pub(super) fn thread_id() -> c_int {
    rustix::thread::gettid().as_raw_nonzero().get()
}

/// Has a thread look at its alarm. Programs that do not ask for this signal ignore it, and so do debuggers.
pub(super) fn ring(thread: c_int) {
    handle(libc::SIGURG, rings);
    send(thread, libc::SIGURG);
}

/// Returns whether it was sent.
pub(super) fn send(thread: c_int, signal: c_int) -> bool {
    // SAFETY: it takes no pointers.
    unsafe { raw(libc::SYS_tgkill, [process::id().into(), thread.into(), signal.into(), 0, 0, 0]) == 0 }
}

extern "C" fn rings(signal: c_int, _: *mut libc::siginfo_t, interrupted: *mut c_void) {
    let is_on_stack = stack::bounds().contains(&ptr::from_ref(black_box(&signal)).addr());
    let Some(alarm) = stack::alarm().filter(|_| is_on_stack && stack::handler().is_some()) else { return };
    // SAFETY: the kernel passes the registers of the code that it has interrupted.
    let registers = unsafe { &(*interrupted.cast::<libc::ucontext_t>()).uc_mcontext };
    #[cfg(target_arch = "x86_64")]
    let address = registers.gregs[libc::REG_RIP as usize].cast_unsigned() as usize;
    #[cfg(target_arch = "aarch64")]
    let address = registers.pc as usize;
    if alarm.overdue() > if executable().contains(&address) { 0 } else { GRACE } {
        stack::cut(Cut::Stuck);
    }
}

thread_local! {
    /// std is about to abort. What it prints first is not true then.
    static ABORTING: Cell<(bool, Option<Redirected>)> = const { Cell::new((false, None)) };
}

/// The running call is about to abort the process, and is cut off instead. Returns false if it cannot be.
pub(in crate::live) fn catch_abort() -> bool {
    let can = stack::handler().is_some() && locals::knows_panics();
    if can {
        handle(libc::SIGABRT, aborts);
        ABORTING.set((true, Redirected::to_null()));
    }
    can
}

extern "C" fn aborts(signal: c_int, _: *mut libc::siginfo_t, _: *mut c_void) {
    let (is_expected, silence) = ABORTING.take();
    drop(silence);
    if is_expected {
        stack::cut(Cut::Aborts);
    }
    // SAFETY: neither has preconditions. This ends the process, as it would have without the handler.
    unsafe {
        libc::signal(signal, libc::SIG_DFL);
        libc::raise(signal);
    }
}
