//! Makes clocks, random numbers and the number of processors functions of the schedule.
//!
//! `HashMap`, `rand`, `uuid` and the first branch of `select!` are seeded by `getrandom`; `fastrand` and `tempfile` by the clock, whose
//! start therefore depends on the seed. Code that uses `rdrand` or makes system calls without libc is not reached.
//!
//! A server outlives an execution, so a test with a named server gets the real date and fresh random bytes for the names that it
//! makes up. Only the seeds of std's hash maps and of `select!` stay fixed.

use super::{real_time, turns::Sim};
use crate::wire::{Fact, Kind, MILLISECOND, Pace, Schedule};
use libc::{c_void, timespec};
use std::ffi::{CStr, c_char};

const SECOND: u64 = 1_000_000_000;

/// In seconds: 2027-01-01, for traces that have no date, and an uptime long enough to subtract from.
const DATE: u64 = 1_798_761_600;
const UPTIME: u64 = 10_000_000;

/// A reading of the processor's counter takes up to this many nanoseconds. aws-lc gathers entropy from such jitter, and aborts
/// if there is none.
#[cfg(target_arch = "x86_64")]
const COUNTER_JITTER: u64 = 64;

/// With one, some crates would take paths without synchronisation.
const PROCESSORS: usize = 2;

/// The beginnings of the variables that the command sets for each run.
const OUR_VARIABLES: [&str; 5] = ["CARGO", "INSTA_UPDATE", "INSTA_WORKSPACE_ROOT", "RUST_BACKTRACE", "TMPDIR"];

pub(super) fn nanoseconds(time: &timespec) -> u64 {
    (time.tv_sec as u64).saturating_mul(SECOND).saturating_add(time.tv_nsec as u64)
}

pub(super) fn to_timespec(nanoseconds: u64) -> timespec {
    timespec { tv_sec: (nanoseconds / SECOND) as i64, tv_nsec: (nanoseconds % SECOND) as i64 }
}

/// What the clocks show at the start of an execution that has a named server.
pub(super) struct FreshEpochs {
    /// This moves so that the date is never behind the server's. In a paced execution the date is not ahead either.
    date: u64,
    uptime: u64,
}

impl FreshEpochs {
    pub(super) fn new() -> Self {
        let date = real_time::read(libc::CLOCK_REALTIME).unwrap_or(DATE * SECOND);
        Self { date, uptime: (UPTIME + date % (DATE / 4)) * SECOND }
    }
}

fn is_date(clock: i32) -> bool {
    matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE)
}

impl Sim {
    /// What `clock` shows at the start of the execution.
    pub(super) fn epoch(&self, clock: i32) -> u64 {
        let is_date = is_date(clock);
        if let Some(fresh) = &self.fresh_epochs {
            return if is_date { fresh.date } else { fresh.uptime };
        }
        let Schedule { settings, seed, .. } = &self.model.schedule;
        let seconds = match settings.date {
            Some(date) if is_date => date + seed % 3_600,
            None if is_date => DATE + seed % 86_400,
            _ => UPTIME + seed % 86_400,
        };
        seconds.saturating_mul(SECOND)
    }

    pub(super) fn deadline(&self, clock: i32, time: &timespec) -> u64 {
        nanoseconds(time).saturating_sub(self.epoch(clock))
    }

    /// Only libc knows the clock of a condition variable. The two are decades apart, so the time tells.
    pub(super) fn deadline_on_either_clock(&self, time: &timespec) -> u64 {
        self.deadline(if time.tv_sec as u64 > DATE / 2 { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC }, time)
    }

    fn note_variable(&mut self, name: &str) {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic());
        if is_plain && super::frames::site().caller != 0 && !OUR_VARIABLES.iter().any(|ours| name.starts_with(ours)) {
            let names = self.model.facts.entry(Fact::ReadsVariables).or_default();
            if names.split(' ').all(|known| known != name) {
                names.extend([" ", name]);
            }
        }
    }

    /// The program asks for random bytes. Returns whether the kernel is to provide those, instead of the seed.
    fn draws_fresh_bytes(&mut self) -> bool {
        let is_fresh = self.fresh_epochs.is_some();
        self.model.learn(if is_fresh { Fact::DrawsFresh } else { Fact::Draws }, "");
        is_fresh
    }

    fn read_clock(&mut self, clock: i32) -> timespec {
        let call = super::frames::walk();
        self.before(call, Kind::Read, 0);
        // Tests assert that `elapsed().as_micros()` is not 0, and loops wait for the clock.
        let site = call.site;
        let is_slow = site.is_direct() || self.model.is_rereading();
        self.model.clock.pass(if is_slow { 1000 } else { 0 });
        if site.is_direct() && self.model.has_slow_tempo() {
            let time = MILLISECOND + self.model.schedule.seed % MILLISECOND;
            self.model.clock.pass(time);
        }
        let now = self.model.clock.now();
        // Until the test has a connection, its sleeps take no real time.
        let is_paced = self.model.limits.pace != Pace::Virtual && !self.outside.links.is_empty();
        if let Some(fresh) = self.fresh_epochs.as_mut().filter(|_| is_date(clock)) {
            let real = real_time::read(clock).unwrap_or(0).saturating_sub(now);
            fresh.date = if is_paced { real } else { fresh.date.max(real) };
        }
        to_timespec(self.epoch(clock) + now)
    }
}

/// Makes `rdtsc` fault in this thread and those that it starts. Other architectures have no way to do so.
pub(super) unsafe fn trap_counter() {
    #[cfg(target_arch = "x86_64")]
    libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV);
}

/// Undoes that, for the start of a child process.
pub(super) unsafe fn release_counter() {
    #[cfg(target_arch = "x86_64")]
    libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_ENABLE);
}

/// If the fault is of `rdtsc` or `rdtscp`, does what they would on a processor of 1 GHz, and returns true.
#[cfg(target_arch = "x86_64")]
pub(super) unsafe fn answer_counter(context: &mut libc::ucontext_t) -> bool {
    let registers = &mut context.uc_mcontext.gregs;
    let code = registers[libc::REG_RIP as usize] as *const u8;
    let is_there = |bytes: &&[u8]| bytes.iter().enumerate().all(|(at, byte)| *code.add(at) == *byte);
    let Some(instruction) = [&[0x0f, 0x31][..], &[0x0f, 0x01, 0xf9]].into_iter().find(is_there) else { return false };
    // No step, since this is a signal's stack. Two readings still differ.
    let time = Sim::enter().map_or(0, |mut sim| {
        let jitter = if sim.model.is_legacy() { 0 } else { sim.model.draw() % COUNTER_JITTER };
        sim.model.clock.pass(1 + jitter);
        sim.epoch(libc::CLOCK_MONOTONIC) + sim.model.clock.now()
    });
    (registers[libc::REG_RAX as usize], registers[libc::REG_RDX as usize]) =
        ((time as u32).into(), (time >> 32) as i64);
    if instruction.len() == 3 {
        registers[libc::REG_RCX as usize] = 0;
    }
    registers[libc::REG_RIP as usize] += instruction.len() as i64;
    true
}

#[cfg(not(target_arch = "x86_64"))]
pub(super) unsafe fn answer_counter(_: &mut libc::ucontext_t) -> bool {
    false
}

unsafe fn fill(sim: &mut Sim, buffer: *mut c_void, length: usize) -> isize {
    for index in 0..length {
        buffer.cast::<u8>().add(index).write(sim.model.draw() as u8);
    }
    length as isize
}

wrap! {
    fn clock_gettime(sim, clock: i32, time: *mut timespec) -> i32 {
        *time = sim.read_clock(clock);
        0
    }

    fn getrandom(sim, buffer: *mut c_void, length: usize, flags: u32) -> isize {
        if flags & libc::GRND_INSECURE == 0 && sim.draws_fresh_bytes() { return getrandom::real(buffer, length, flags); }
        fill(sim, buffer, length)
    }

    fn getenv(sim, name: *const c_char) -> *mut c_char {
        let value = getenv::real(name);
        if !value.is_null() { sim.note_variable(&CStr::from_ptr(name).to_string_lossy()); }
        value
    }

    fn getentropy(sim, buffer: *mut c_void, length: usize) -> i32 {
        if sim.draws_fresh_bytes() { return getentropy::real(buffer, length); }
        fill(sim, buffer, length);
        0
    }

    fn time(sim, result: *mut i64) -> i64 {
        let seconds = sim.read_clock(libc::CLOCK_REALTIME).tv_sec;
        if let Some(result) = result.as_mut() { *result = seconds; }
        seconds
    }

    fn gettimeofday(sim, time: *mut libc::timeval, zone: *mut c_void) -> i32 {
        let timespec { tv_sec, tv_nsec } = sim.read_clock(libc::CLOCK_REALTIME);
        if let Some(time) = time.as_mut() { *time = libc::timeval { tv_sec, tv_usec: tv_nsec / 1000 }; }
        0
    }

    fn sched_getaffinity(_sim, process: i32, bytes: usize, set: *mut libc::cpu_set_t) -> i32 {
        set.cast::<u8>().write_bytes(0, bytes);
        set.cast::<u8>().write_bytes((1 << PROCESSORS) - 1, bytes.min(1));
        0
    }
}
