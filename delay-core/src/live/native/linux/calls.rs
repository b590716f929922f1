//! Calls of libc, whose definitions in the executable come before libc's own. They do the same, unless a task is the caller.
//!
//! std and `parking_lot` wait by `futex`, through `syscall`; spin locks call `sched_yield`; threads sleep; and a wait that has timed out reads the clock.
//!
//! In a binary for the simulator they stand back, since they would come before its definitions too.

use super::{executable, raw};
use crate::live::native::{
    hooks::{Futex, Handler, Waited},
    stack,
};
use libc::{c_int, c_long, c_void, timespec};
use std::{
    hint::black_box,
    ptr,
    sync::atomic::{AtomicPtr, AtomicUsize, Ordering},
    time::Duration,
};

/// Has the linker keep the definitions below.
pub(in crate::live) fn watch_waits() {
    black_box((syscall as *const (), sched_yield as *const (), clock_gettime as *const ()));
    black_box((nanosleep as *const (), clock_nanosleep as *const ()));
}

/// The last word that was woken by other code than a task's, of those with one hash.
fn woken_outside(address: usize) -> &'static AtomicUsize {
    static WOKEN: [AtomicUsize; 251] = [const { AtomicUsize::new(0) }; 251];
    &WOKEN[address % WOKEN.len()]
}

/// Whether such code has woken a word since a task began to wait for it.
pub(in crate::live) fn is_woken_outside(address: usize) -> bool {
    woken_outside(address).load(Ordering::SeqCst) == address
}

fn duration(time: timespec) -> Duration {
    Duration::new(time.tv_sec.try_into().unwrap_or(0), time.tv_nsec.try_into().unwrap_or(0))
}

fn time(duration: Duration) -> timespec {
    timespec { tv_sec: duration.as_secs().try_into().unwrap_or(i64::MAX), tv_nsec: duration.subsec_nanos().into() }
}

/// libc's `syscall`. On both architectures variadic integers are passed as fixed ones are; the kernel ignores those that were not passed.
///
/// # Safety
/// That of the system call.
#[cfg_attr(not(delay_sim), unsafe(no_mangle))]
unsafe extern "C" fn syscall(
    number: c_long,
    a1: c_long,
    a2: c_long,
    a3: c_long,
    a4: c_long,
    a5: c_long,
    a6: c_long,
) -> c_long {
    // SAFETY: the caller's call, unchanged.
    let really = || unsafe { raw(number, [a1, a2, a3, a4, a5, a6]) };
    let address = a1.cast_unsigned() as usize;
    let result = match (number, a2 as c_int & libc::FUTEX_CMD_MASK) {
        (libc::SYS_futex, libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET) => {
            // SAFETY: the caller's arguments.
            stack::from_foreign(|handler| unsafe { wait(handler, a1, a2 as c_int, a3, a4 as *const timespec) })
                .unwrap_or_else(really)
        }
        (libc::SYS_futex, libc::FUTEX_WAKE) => {
            let tasks = stack::from_foreign(|handler| (handler.wake)(address, (a3 as c_int).unsigned_abs()));
            if tasks.is_none() {
                woken_outside(address).store(address, Ordering::SeqCst);
            }
            really() + c_long::from(tasks.unwrap_or(0))
        }
        _ => really(),
    };
    if (-4095..0).contains(&result) {
        // SAFETY: errno is this thread's.
        unsafe { *libc::__errno_location() = -result as c_int };
        return -1;
    }
    result
}

/// # Safety
/// That of a wait by `futex`.
unsafe fn wait(handler: &Handler, word: c_long, op: c_int, expected: c_long, timeout: *const timespec) -> c_long {
    let address = word.cast_unsigned() as usize;
    let _ = woken_outside(address).compare_exchange(address, 0, Ordering::SeqCst, Ordering::SeqCst);
    // SAFETY: the caller's timeout is null or valid.
    let mut timeout = unsafe { timeout.as_ref() }.map(|time| duration(*time));
    if op & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET {
        let clock = if op & libc::FUTEX_CLOCK_REALTIME == 0 { libc::CLOCK_MONOTONIC } else { libc::CLOCK_REALTIME };
        let mut now = time(Duration::ZERO);
        // SAFETY: it writes a local.
        unsafe { clock_gettime(clock, &raw mut now) };
        timeout = timeout.map(|deadline| deadline.saturating_sub(duration(now)));
    }
    let ends_within = |limit: Duration| {
        let (op, limit) = (libc::FUTEX_WAIT | op & libc::FUTEX_PRIVATE_FLAG, time(limit));
        // SAFETY: the caller's wait, with a timeout that is a local.
        let result = unsafe { raw(libc::SYS_futex, [word, op.into(), expected, &raw const limit as c_long, 0, 0]) };
        result != -c_long::from(libc::ETIMEDOUT)
    };
    // SAFETY: the word is aligned, and lives while it is waited for.
    if unsafe { std::sync::atomic::AtomicU32::from_ptr(word as *mut u32) }.load(Ordering::SeqCst)
        != expected.cast_unsigned() as u32
    {
        return -c_long::from(libc::EAGAIN);
    }
    let is_static = executable().contains(&address);
    match (handler.wait)(&Futex {
        address,
        timeout,
        is_static,
        ends_within: &ends_within,
        is_unlocked: super::atomics::is_unlocked,
    }) {
        // A wait may always end for no reason: the caller tries again.
        Waited::Woken => 0,
        Waited::TimedOut => -c_long::from(libc::ETIMEDOUT),
    }
}

#[cfg_attr(not(delay_sim), unsafe(no_mangle))]
extern "C" fn sched_yield() -> c_int {
    if stack::from_foreign(|handler| (handler.yields)()) != Some(true) {
        // SAFETY: it takes no arguments.
        unsafe { raw(libc::SYS_sched_yield, [0; 6]) };
    }
    0
}

/// libc's `clock_nanosleep`, which returns its error.
///
/// # Safety
/// That of the system call.
#[cfg_attr(not(delay_sim), unsafe(no_mangle))]
unsafe extern "C" fn clock_nanosleep(
    clock: libc::clockid_t,
    flags: c_int,
    span: *const timespec,
    left: *mut timespec,
) -> c_int {
    // SAFETY: the caller's time is null or valid.
    if let Some(span) = unsafe { span.as_ref() }.filter(|_| flags == 0) {
        stack::from_foreign(|handler| (handler.sleeps)(duration(*span)));
    }
    // SAFETY: the caller's call, unchanged.
    -unsafe { raw(libc::SYS_clock_nanosleep, [clock.into(), flags.into(), span as c_long, left as c_long, 0, 0]) }
        as c_int
}

/// # Safety
/// That of the system call.
#[cfg_attr(not(delay_sim), unsafe(no_mangle))]
unsafe extern "C" fn nanosleep(span: *const timespec, left: *mut timespec) -> c_int {
    // SAFETY: the caller's arguments, and errno is this thread's.
    unsafe {
        let error = clock_nanosleep(libc::CLOCK_MONOTONIC, 0, span, left);
        if error != 0 {
            *libc::__errno_location() = error;
        }
        -c_int::from(error != 0)
    }
}

/// libc's `clock_gettime`. For a task, the monotonic clock is ahead by the timeouts that it did not have to wait for.
///
/// # Safety
/// `now` can be written.
#[cfg_attr(not(delay_sim), unsafe(no_mangle))]
unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, now: *mut timespec) -> c_int {
    static NEXT: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    let mut next = NEXT.load(Ordering::Relaxed);
    if next.is_null() {
        // SAFETY: the name ends in a zero.
        next = unsafe { libc::dlsym(libc::RTLD_NEXT, c"clock_gettime".as_ptr()) };
        NEXT.store(next, Ordering::Relaxed);
    }
    // SAFETY: that function has this signature; a static executable has none, and asks the kernel. Both write `now` if they succeed.
    unsafe {
        let next: Option<unsafe extern "C" fn(libc::clockid_t, *mut timespec) -> c_int> = std::mem::transmute(next);
        let result = match next {
            Some(next) => next(clock, now),
            None => syscall(libc::SYS_clock_gettime, clock.into(), now as c_long, 0, 0, 0, 0) as c_int,
        };
        if result == 0
            && clock == libc::CLOCK_MONOTONIC
            && let Some(handler) = stack::handler()
        {
            *now = time((handler.shown)(duration(*now)));
        }
        result
    }
}
