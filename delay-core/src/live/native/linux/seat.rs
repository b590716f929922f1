//! The thread-locals of another thread, on loan. Code that waits in std tells threads apart by them: a channel wakes no waiter of the
//! sender's own thread, and `parking_lot` has one place in a queue for each thread.
//!
//! A *lender* is a thread that sleeps in the kernel, with all signals blocked, until its seat is dropped. Meanwhile the exploring thread
//! can point its thread register at the lender's storage.
//!
//! Tasks get seats once one of them has waited in std, or once memory is watched. The body always keeps the same
//! thread-locals, as it does on tokio.
//!
//! Invariant: a call that has begun on a seat is only ever resumed on it, so the addresses that it has computed stay right.

use super::raw;
use std::{
    arch::asm,
    mem::MaybeUninit,
    ptr,
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicUsize, Ordering},
    },
};

/// The states of a loan.
const LENT: u32 = 0;
const RETURNED: u32 = 1;
const ABANDONED: u32 = 2;

#[derive(Default)]
struct Loan {
    register: AtomicUsize,
    state: AtomicU32,
}

/// The thread-locals of one lender.
pub(in crate::live) struct Seat(Arc<Loan>);

impl Seat {
    /// None if no further thread can be started.
    #[expect(clippy::disallowed_methods, reason = "the thread runs nothing of an execution")]
    pub(in crate::live) fn new() -> Option<Self> {
        let loan = Arc::new(Loan::default());
        let theirs = Arc::clone(&loan);
        std::thread::Builder::new()
            .name("worker".to_owned())
            .stack_size(256 << 10)
            .spawn(move || lend(&theirs))
            .ok()?;
        while loan.register.load(Ordering::Acquire) == 0 {
            std::thread::yield_now();
        }
        Some(Self(loan))
    }

    /// Gives up a seat whose call is never resumed. The lender ends, and its storage stays: the queue of a lock may still point
    /// there.
    pub(in crate::live) fn abandon(self) {
        self.0.state.store(ABANDONED, Ordering::Release);
    }

    /// Runs `f` with the lender's thread-locals.
    #[inline(never)]
    pub(in crate::live) fn enter(&self, f: &mut dyn FnMut()) {
        struct Leave(usize);
        impl Drop for Leave {
            fn drop(&mut self) {
                // SAFETY: this thread's own.
                unsafe { set_register(self.0) };
            }
        }
        let _leave = Leave(register());
        // SAFETY: the lender touches nothing of its storage while the seat lives. The call is opaque, so no address is computed across it.
        unsafe { set_register(self.0.register.load(Ordering::Acquire)) };
        std::hint::black_box(f)();
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        self.0.state.fetch_max(RETURNED, Ordering::Release);
        futex(&self.0.state, libc::FUTEX_WAKE, 1);
    }
}

fn lend(loan: &Loan) {
    let mut all = MaybeUninit::uninit();
    // SAFETY: the set is filled before it is read.
    unsafe {
        libc::sigfillset(all.as_mut_ptr());
        libc::pthread_sigmask(libc::SIG_BLOCK, all.as_ptr(), ptr::null_mut());
    }
    loan.register.store(register(), Ordering::Release);
    while loan.state.load(Ordering::Acquire) == LENT {
        futex(&loan.state, libc::FUTEX_WAIT, LENT.into());
    }
    if loan.state.load(Ordering::Acquire) == ABANDONED {
        // SAFETY: it ends this thread alone, which holds no lock. libc never learns of that, so it frees neither the stack nor the storage.
        unsafe { raw(libc::SYS_exit, [0; 6]) };
    }
}

/// Without libc, which would write the thread's `errno`.
fn futex(word: &AtomicU32, op: libc::c_int, value: libc::c_long) {
    // SAFETY: the word outlives the call, which has no timeout.
    unsafe { raw(libc::SYS_futex, [word.as_ptr() as libc::c_long, op.into(), value, 0, 0, 0]) };
}

fn register() -> usize {
    let value;
    // SAFETY: it reads a register. By the ABI of x86-64, the first word of a thread's control block is its address.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("mov {}, fs:0", out(reg) value, options(nostack, readonly, preserves_flags));
        #[cfg(target_arch = "aarch64")]
        asm!("mrs {}, tpidr_el0", out(reg) value, options(nostack, preserves_flags));
    }
    value
}

/// # Safety
/// `value` must be the thread register of a thread that is alive, and that nothing else runs as.
unsafe fn set_register(value: usize) {
    // SAFETY: the caller's. The kernel says whether a program may set it without a system call.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        {
            const HWCAP2_FSGSBASE: libc::c_ulong = 2;
            const ARCH_SET_FS: libc::c_long = 0x1002;
            if libc::getauxval(libc::AT_HWCAP2) & HWCAP2_FSGSBASE == 0 {
                raw(libc::SYS_arch_prctl, [ARCH_SET_FS, value.cast_signed() as libc::c_long, 0, 0, 0, 0]);
            } else {
                asm!("wrfsbase {}", in(reg) value, options(nostack, preserves_flags));
            }
        }
        #[cfg(target_arch = "aarch64")]
        asm!("msr tpidr_el0, {}", in(reg) value, options(nostack, preserves_flags));
    }
}
