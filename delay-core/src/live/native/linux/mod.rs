//! The platform code for Linux with glibc. It intercepts a task's calls of libc (`calls.rs`) and its atomic operations (`atomics.rs`), and
//! cuts off a call that would never return (`alarm.rs`, `signals.rs`). Read `calls.rs` first.

mod alarm;
mod atomics;
mod calls;
mod fork;
mod locals;
mod seat;
mod signals;

pub(in crate::live) use alarm::Alarm;
pub use alarm::limit_polls;
pub(in crate::live) use atomics::watch_memory;
pub(in crate::live) use calls::{is_woken_outside, watch_waits};
pub use fork::Fork;
use libc::c_long;
pub(in crate::live) use locals::{forget_panics, hasher_keys, set_hasher_keys, thread_locals};
pub(in crate::live) use seat::Seat;
pub(in crate::live) use signals::catch_abort;
use std::{
    arch::asm,
    ptr,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

/// Whether a task that blocks in std is seen to.
pub const SEES_WAITS: bool = true;

fn is_debugged() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let tracer = status.lines().find_map(|line| line.strip_prefix("TracerPid:")).unwrap_or_default().trim();
    let name = std::fs::read_to_string(format!("/proc/{tracer}/comm")).unwrap_or_default();
    // Other tracers, such as strace, pass a trap on, and it kills the process.
    name.contains("gdb") || name.contains("lldb")
}

/// Stops this thread in the debugger, and returns whether one is attached.
pub fn break_into_debugger() -> bool {
    is_debugged() && signals::send(signals::thread_id(), libc::SIGTRAP)
}

/// Has the system's allocator hand back what was freed, which counts as resident until then.
pub fn trim_heap() {
    // SAFETY: it has no preconditions.
    unsafe { libc::malloc_trim(0) };
}

/// The most freed memory that glibc keeps at the end of a thread's arena, unless it is told otherwise.
const KEPT_BY_ARENA_MAX: u64 = 64 << 20;

/// Has the system's allocator keep at most this many freed `bytes` at the end of each thread's arena, which [`trim_heap`] does not
/// reach. Later calls only lower the limit.
pub fn limit_kept_heap(bytes: u64) {
    static LIMIT: AtomicU64 = AtomicU64::new(KEPT_BY_ARENA_MAX);
    if bytes < LIMIT.fetch_min(bytes, Relaxed) {
        // SAFETY: it has no preconditions. glibc itself keeps the two thresholds in this ratio.
        unsafe {
            libc::mallopt(libc::M_TRIM_THRESHOLD, bytes as i32);
            libc::mallopt(libc::M_MMAP_THRESHOLD, bytes as i32 / 2);
        }
    }
}

/// # Safety
/// That of the system call.
unsafe fn raw(number: c_long, words: [c_long; 6]) -> c_long {
    let result;
    // SAFETY: the kernel's calling convention, which on x86-64 clobbers rcx and r11.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("syscall", inlateout("rax") number => result, in("rdi") words[0], in("rsi") words[1], in("rdx") words[2],
            in("r10") words[3], in("r8") words[4], in("r9") words[5], lateout("rcx") _, lateout("r11") _, options(nostack));
        #[cfg(target_arch = "aarch64")]
        asm!("svc 0", in("x8") number, inlateout("x0") words[0] => result, in("x1") words[1], in("x2") words[2],
            in("x3") words[3], in("x4") words[4], in("x5") words[5], options(nostack));
    }
    result
}

/// Whether a value is part of a static of the executable.
pub fn is_static<T>(value: &T) -> bool {
    executable().contains(&ptr::from_ref(value).addr())
}

/// The addresses of the executable's code and statics.
fn executable() -> std::ops::Range<usize> {
    // SAFETY: the linker defines both, and only their addresses are taken.
    unsafe extern "C" {
        static __executable_start: u8;
        static _end: u8;
    }
    (&raw const __executable_start).addr()..(&raw const _end).addr()
}
