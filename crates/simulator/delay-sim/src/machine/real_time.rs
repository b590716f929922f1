//! The machine's clocks, for waits outside the test. std's `Instant` would read the processor's counter, which is simulated.

use libc::timespec;
use std::{ptr, time::Duration};

/// A longer wait would look like a call that blocks for good (`server/watch.rs`).
const NAP_MAX: Duration = Duration::from_millis(20);
pub(crate) const SECOND: u64 = 1_000_000_000;

/// The nanoseconds that the real `clock` shows.
pub(crate) fn read(clock: i32) -> Option<u64> {
    let mut time = to_timespec(0);
    // SAFETY: the call writes a local.
    let result = unsafe {
        libc::syscall(libc::SYS_clock_gettime, clock as usize, (&raw mut time).expose_provenance(), 0, 0, 0, 0)
    };
    (result == 0).then(|| nanoseconds(&time))
}

pub(crate) fn now() -> Duration {
    Duration::from_nanos(read(libc::CLOCK_MONOTONIC).unwrap_or(0))
}

pub(crate) fn since(start: Duration) -> Duration {
    now().saturating_sub(start)
}

/// A moment on the real clock and on the test's.
#[derive(Clone, Copy, Default)]
pub(crate) struct Mark {
    real: Duration,
    simulated: u64,
}

impl Mark {
    pub(crate) fn new(simulated: u64) -> Self {
        Self { real: now(), simulated }
    }

    /// How far the test's clock, which now shows `simulated`, has fallen behind the real one since this moment.
    pub(crate) fn lag(self, simulated: u64) -> Duration {
        since(self.real).saturating_sub(Duration::from_nanos(simulated - self.simulated))
    }
}

/// The nanoseconds for which all threads of `process` have run, unless it is gone.
pub(crate) fn processor_time(process: u32) -> Option<u64> {
    let mut clock = 0;
    // SAFETY: the call writes a local.
    (unsafe { libc::clock_getcpuclockid(process as i32, &raw mut clock) } == 0).then(|| read(clock)).flatten()
}

/// Sleeps for at most `time`, or until one of `fds` is ready. Returns whether one is.
pub(crate) fn nap(fds: &mut [libc::pollfd], time: Duration) -> bool {
    let time = to_timespec(time.min(NAP_MAX).as_nanos() as u64);
    // SAFETY: the call gets a slice and a local.
    unsafe { libc::ppoll(fds.as_mut_ptr(), fds.len() as libc::nfds_t, &raw const time, ptr::null()) > 0 }
}

/// How long to sleep before the next look at something that has taken `so_far`.
pub(crate) fn backoff(so_far: Duration) -> Duration {
    (so_far / 8).clamp(Duration::from_micros(50), Duration::from_millis(2))
}

pub(crate) fn nanoseconds(time: &timespec) -> u64 {
    (time.tv_sec as u64).saturating_mul(SECOND).saturating_add(time.tv_nsec as u64)
}

pub(crate) fn to_timespec(nanoseconds: u64) -> timespec {
    timespec { tv_sec: (nanoseconds / SECOND) as i64, tv_nsec: (nanoseconds % SECOND) as i64 }
}
