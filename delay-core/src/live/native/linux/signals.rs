//! Two signals that cut a call off: the alarm, for one that does not return, and the abort that follows a panic within a panic.
//!
//! A handler runs on the stack of the call, and leaves it for good. No signal is blocked meanwhile, since it never returns to unblock it.

use super::{executable, is_debugged, locals};
use crate::live::{
    context,
    native::stack::{self, Cut},
    streams::Redirected,
};
use delay_formats::memory;
use libc::{c_int, c_void};
use std::{
    cell::{Cell, OnceCell},
    mem, ptr,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
};

/// Ticks that a call is given to come back from a library, where it may hold a lock of the allocator.
const GRACE: i32 = 4;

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

struct Timer(libc::timer_t);

impl Timer {
    /// One that sends this thread a signal each second. Programs that do not ask for that signal ignore it, and so do debuggers.
    fn start() -> Option<Self> {
        // SAFETY: zeroes are an empty event; both calls get pointers to locals of the right types.
        unsafe {
            let (mut event, mut timer): (libc::sigevent, libc::timer_t) = (mem::zeroed(), ptr::null_mut());
            (event.sigev_notify, event.sigev_signo) = (libc::SIGEV_THREAD_ID, libc::SIGURG);
            event.sigev_notify_thread_id = super::raw(libc::SYS_gettid, [0; 6]) as c_int;
            (libc::timer_create(libc::CLOCK_MONOTONIC, &raw mut event, &raw mut timer) == 0).then(|| {
                let second = libc::timespec { tv_sec: 1, tv_nsec: 0 };
                libc::timer_settime(
                    timer,
                    0,
                    &libc::itimerspec { it_interval: second, it_value: second },
                    ptr::null_mut(),
                );
                Self(timer)
            })
        }
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        // SAFETY: it was created, and is deleted once.
        unsafe { libc::timer_delete(self.0) };
    }
}

/// From here on, a call of this thread is cut off when its seconds are over. Not under a debugger, where a person holds it up.
pub(in crate::live) fn set_alarm() {
    static IS_HANDLED: OnceLock<bool> = OnceLock::new();
    thread_local!(static TIMER: OnceCell<Option<Timer>> = const { OnceCell::new() });
    if *IS_HANDLED.get_or_init(|| (!is_debugged()).then(|| handle(libc::SIGURG, tick)).is_some()) {
        TIMER.with(|timer| _ = timer.get_or_init(Timer::start));
    }
}

/// The highest limit of all tests in this process; 0 for none. Not a thread-local, since a poll may run with those of another thread.
static RESIDENT_MAX: AtomicU64 = AtomicU64::new(0);

/// A poll that has run for a second is cut off if the process holds more bytes than this. No search can look while it runs.
pub fn limit_polls(resident: u64) {
    RESIDENT_MAX.fetch_max(resident, Ordering::Relaxed);
}

fn is_out_of_memory() -> bool {
    memory::resident().is_some_and(|bytes| (1..bytes).contains(&RESIDENT_MAX.load(Ordering::Relaxed)))
}

extern "C" fn tick(_: c_int, _: *mut libc::siginfo_t, interrupted: *mut c_void) {
    let Some(left) = stack::count_second(is_out_of_memory) else { return };
    // SAFETY: the kernel passes the registers of the code that it has interrupted.
    let registers = unsafe { &(*interrupted.cast::<libc::ucontext_t>()).uc_mcontext };
    #[cfg(target_arch = "x86_64")]
    let address = registers.gregs[libc::REG_RIP as usize].cast_unsigned() as usize;
    #[cfg(target_arch = "aarch64")]
    let address = registers.pc as usize;
    if left < 0 && context::is_free() && (executable().contains(&address) || left < -GRACE) {
        stack::cut(Cut::Stuck);
    }
}

thread_local! {
    /// std is about to abort. What it prints first is not true then.
    static ABORTING: Cell<(bool, Option<Redirected>)> = const { Cell::new((false, None)) };
}

/// The running call is about to abort the process, and is cut off instead. Returns false if it cannot be.
pub(in crate::live) fn catch_abort() -> bool {
    let can = stack::is_running() && context::is_free() && locals::knows_panics();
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
