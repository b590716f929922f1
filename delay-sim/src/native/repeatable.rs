//! Makes clocks, random numbers and the number of processors functions of the schedule.
//!
//! `HashMap`, `rand`, `uuid` and the first branch of `select!` are seeded by `getrandom`; `fastrand` and `tempfile` by the clock, whose
//! start therefore depends on the seed. Code that asks the processor (`rdtsc`, `rdrand`) or makes system calls without libc is not reached.

use super::turns::Sim;
use crate::wire::Kind;
use libc::{c_char, c_void, timespec};
use std::ffi::CStr;

const SECOND: u64 = 1_000_000_000;

/// 2027-01-01 in seconds, and an uptime long enough to subtract from.
const DATE: u64 = 1_798_761_600;
const UPTIME: u64 = 10_000_000;

/// With one, some crates would take paths without synchronisation.
const PROCESSORS: usize = 2;

pub(super) fn nanoseconds(time: &timespec) -> u64 {
    (time.tv_sec as u64).saturating_mul(SECOND).saturating_add(time.tv_nsec as u64)
}

impl Sim {
    /// What `clock` shows at the start of the execution.
    fn epoch(&self, clock: i32) -> u64 {
        let is_date = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE);
        (if is_date { DATE } else { UPTIME } + self.model.schedule.seed % 86_400) * SECOND
    }

    pub(super) fn deadline(&self, clock: i32, time: &timespec) -> u64 {
        nanoseconds(time).saturating_sub(self.epoch(clock))
    }
}

pub(super) unsafe fn fill(sim: &mut Sim, buffer: *mut c_void, length: usize) -> isize {
    for index in 0..length {
        buffer.cast::<u8>().add(index).write(sim.model.draw() as u8);
    }
    length as isize
}

wrap! {
    fn clock_gettime(sim, clock: i32, time: *mut timespec) -> i32 {
        sim.access(Kind::Read, 0, false);
        // Tests assert that `elapsed().as_micros()` is not 0.
        let site = super::frames::site();
        sim.model.clock.pass(if site.own != 0 && site.own == site.caller { 1000 } else { 0 });
        let now = sim.epoch(clock) + sim.model.clock.now();
        ((*time).tv_sec, (*time).tv_nsec) = ((now / SECOND) as i64, (now % SECOND) as i64);
        0
    }

    fn getrandom(sim, buffer: *mut c_void, length: usize, flags: u32) -> isize {
        fill(sim, buffer, length)
    }

    fn getentropy(sim, buffer: *mut c_void, length: usize) -> i32 {
        fill(sim, buffer, length);
        0
    }

    // The crate `getrandom` looks the function up when it first needs it.
    fn dlsym(_sim, library: *mut c_void, name: *const c_char) -> *mut c_void {
        if CStr::from_ptr(name) == c"getrandom" { getrandom as *mut c_void } else { libc::dlsym(library, name) }
    }

    fn sched_getaffinity(_sim, process: i32, bytes: usize, set: *mut libc::cpu_set_t) -> i32 {
        set.cast::<u8>().write_bytes(0, bytes);
        set.cast::<u8>().write_bytes((1 << PROCESSORS) - 1, bytes.min(1));
        0
    }
}
