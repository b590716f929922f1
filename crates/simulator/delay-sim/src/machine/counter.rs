//! Makes readings of the processor's counter trap, so that `server/signals.rs` can answer them with the virtual time.

/// Makes `rdtsc` fault in this thread and those that it starts. Only x86-64 has a way to do so.
pub(crate) fn trap() {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: the call takes no pointer. Without a handler, the fault would only end the process.
    unsafe {
        libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV)
    };
}

/// Undoes that, for the start of a child process.
pub(crate) fn release() {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: the call takes no pointer.
    unsafe {
        libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_ENABLE)
    };
}
