//! Binds real threads to one processor, and frees child processes from that.

use libc::cpu_set_t;
use std::{mem, sync::OnceLock};

/// The processors that the test could use before it was bound to one.
static UNBOUND: OnceLock<cpu_set_t> = OnceLock::new();

fn allowed() -> cpu_set_t {
    // SAFETY: zeros are an empty set, and the call writes no more than that set holds.
    unsafe {
        let mut processors = mem::zeroed();
        libc::sched_getaffinity(0, size_of_val(&processors), &raw mut processors);
        processors
    }
}

fn allow(processors: &cpu_set_t) {
    // SAFETY: the call reads no more than the set holds.
    unsafe { libc::sched_setaffinity(0, size_of_val(processors), processors) };
}

/// Keeps this thread, and those that it starts, on its present processor. Handing a turn to another takes ten times as long.
pub(crate) fn bind_to_one() {
    UNBOUND.get_or_init(allowed);
    // SAFETY: zeros are an empty set, and `CPU_SET` checks its index.
    unsafe {
        let mut one = mem::zeroed();
        libc::CPU_SET(libc::sched_getcpu().max(0) as usize, &mut one);
        allow(&one);
    }
}

/// Makes a `call` that starts a child process, which may use all processors.
pub(crate) fn on_all(call: impl FnOnce() -> i32) -> i32 {
    let (test, bound) = (std::process::id(), allowed());
    allow(UNBOUND.get().unwrap_or(&bound));
    let result = call();
    if std::process::id() == test {
        allow(&bound);
    }
    result
}
