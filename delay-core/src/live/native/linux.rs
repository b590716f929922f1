//! Linux with glibc: sees that a task is about to block its thread, and reads the thread's thread-locals.
//!
//! std's locks wait by `futex`, through libc's `syscall`; `parking_lot` and spin locks call `sched_yield` first. The executable's own
//! definitions of these two come before libc's. They make the same system calls, unless the caller is a task that runs beside an
//! interrupted one.

use super::stack;
use libc::{c_int, c_long, c_void};
use std::{arch::asm, hint::black_box, ptr};

/// How long a lock is given to turn out to be another thread's.
static PATIENCE: libc::timespec = libc::timespec { tv_sec: 0, tv_nsec: 200_000_000 };

/// Has the linker keep the definitions below.
pub(in crate::live) fn watch_waits() {
    black_box((syscall as *const (), sched_yield as *const ()));
}

/// Stops this thread in the debugger, and returns whether one is attached.
pub fn break_into_debugger() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let tracer = status.lines().find_map(|line| line.strip_prefix("TracerPid:")).unwrap_or_default().trim();
    let name = std::fs::read_to_string(format!("/proc/{tracer}/comm")).unwrap_or_default();
    // Other tracers, such as strace, pass the signal on, and it kills the process.
    let is_debugged = name.contains("gdb") || name.contains("lldb");
    // SAFETY: `raise` has no preconditions.
    is_debugged && unsafe { libc::raise(libc::SIGTRAP) } == 0
}

/// # Safety
/// That of the system call.
unsafe fn raw(number: c_long, words: [c_long; 6]) -> c_long {
    let result;
    #[cfg(target_arch = "x86_64")]
    // SAFETY: the kernel's calling convention, which clobbers rcx and r11.
    unsafe {
        asm!("syscall", inlateout("rax") number => result, in("rdi") words[0], in("rsi") words[1], in("rdx") words[2],
            in("r10") words[3], in("r8") words[4], in("r9") words[5], lateout("rcx") _, lateout("r11") _, options(nostack));
    }
    #[cfg(target_arch = "aarch64")]
    // SAFETY: the kernel's calling convention.
    unsafe {
        asm!("svc 0", in("x8") number, inlateout("x0") words[0] => result, in("x1") words[1], in("x2") words[2],
            in("x3") words[3], in("x4") words[4], in("x5") words[5], options(nostack));
    }
    result
}

/// libc's `syscall`. On both architectures variadic integers are passed as fixed ones are; the kernel ignores those that were not passed.
///
/// # Safety
/// That of the system call.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a1: c_long,
    a2: c_long,
    a3: c_long,
    a4: c_long,
    a5: c_long,
    a6: c_long,
) -> c_long {
    let waits = || matches!(a2 as c_int & libc::FUTEX_CMD_MASK, libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET);
    if number == libc::SYS_futex && waits() && stack::may_stall() {
        let wait = c_long::from(libc::FUTEX_WAIT | a2 as c_int & libc::FUTEX_PRIVATE_FLAG);
        // SAFETY: the caller's wait, with a timeout that is a static.
        let in_vain = || unsafe { raw(number, [a1, wait, a3, &raw const PATIENCE as c_long, 0, 0]) } == -c_long::from(libc::ETIMEDOUT);
        if stack::has_stalled() || in_vain() {
            stack::stall();
        }
        // A wait may always end for no reason: the caller tries again.
        return 0;
    }
    // SAFETY: the caller's call, unchanged.
    let result = unsafe { raw(number, [a1, a2, a3, a4, a5, a6]) };
    if (-4095..0).contains(&result) {
        // SAFETY: errno is this thread's.
        unsafe { *libc::__errno_location() = -result as c_int };
        return -1;
    }
    result
}

#[unsafe(no_mangle)]
extern "C" fn sched_yield() -> c_int {
    if !stack::may_stall() {
        // SAFETY: it takes no arguments.
        unsafe { raw(libc::SYS_sched_yield, [0; 6]) };
    } else if stack::has_stalled() || stack::yields_again() {
        stack::stall();
    } else {
        // SAFETY: it reads a static, and writes nothing.
        unsafe { libc::nanosleep(&raw const PATIENCE, ptr::null_mut()) };
    }
    0
}

/// A copy of this thread's thread-locals, of the executable alone.
pub(in crate::live) fn thread_locals() -> Vec<usize> {
    unsafe extern "C" fn first(info: *mut libc::dl_phdr_info, _: usize, block: *mut c_void) -> c_int {
        // SAFETY: glibc passes a description with so many headers, and the pointer that it was given below.
        unsafe {
            let headers = std::slice::from_raw_parts((*info).dlpi_phdr, (*info).dlpi_phnum.into());
            let bytes = headers.iter().find(|header| header.p_type == libc::PT_TLS).map_or(0, |header| header.p_memsz);
            *block.cast() = ((*info).dlpi_tls_data, bytes as usize);
        }
        1
    }
    let mut block: (*mut c_void, usize) = (ptr::null_mut(), 0);
    // SAFETY: `first` writes a value of this type.
    unsafe { libc::dl_iterate_phdr(Some(first), (&raw mut block).cast()) };
    if block.0.is_null() {
        return Vec::new();
    }
    let mut words = vec![0; block.1 / size_of::<usize>()];
    // By an opaque foreign call: the block has padding and borrowed parts, which Rust code may not read.
    let copy = black_box(libc::memcpy as unsafe extern "C" fn(*mut c_void, *const c_void, usize) -> *mut c_void);
    // SAFETY: the block lives as long as this thread, and is at least as long as `words`.
    unsafe { copy(words.as_mut_ptr().cast(), block.0, size_of_val(&*words)) };
    words
}

/// Whether a value is part of a static of the executable.
pub fn is_static<T>(value: &T) -> bool {
    // SAFETY: the linker defines both, and only their addresses are taken.
    unsafe extern "C" {
        static __executable_start: u8;
        static _end: u8;
    }
    (&raw const __executable_start..&raw const _end).contains(&ptr::from_ref(value).cast())
}
