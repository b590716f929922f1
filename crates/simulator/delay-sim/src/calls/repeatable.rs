//! Makes clocks, random numbers and the number of processors functions of the schedule.
//!
//! `HashMap`, `rand`, `uuid` and the first branch of `select!` are seeded by `getrandom`. Code that uses `rdrand`, or makes system
//! calls without libc, is not reached.
//!
//! A test with a named server gets fresh random bytes (`real/epochs.rs`). Only the seeds of std's hash maps and of `select!` stay fixed.

use crate::{
    machine::{frames, hash_keys, real_time::to_timespec},
    real::epochs::is_date,
    scheduler::node_clock::NodeClock,
    turns::Sim,
    wire::{Fact, Kind, MILLISECOND, Pace, Site},
};
use libc::{c_void, timespec};

/// The nanoseconds that a reading of a clock takes, where the program can notice that.
const READING: u64 = 1_000;
/// The same in a loop before the test has begun. Crates such as `fastant` calibrate the processor's counter there, in every execution.
const CALIBRATION_READING: u64 = 200_000;

impl Sim {
    /// The program asks for random bytes. Returns whether they come from the kernel, and not from the seed.
    fn draws_real_bytes(&mut self) -> bool {
        if self.scheduler.limits.is_narrated {
            self.scheduler.facts.learn(Fact::DrawsRandom);
        }
        self.epochs.draws_fresh_bytes(&mut self.scheduler.facts)
    }

    fn read_clock(&mut self, clock: i32) -> timespec {
        let call = frames::walk();
        self.before(call, Kind::Read, 0);
        // Tests assert that `elapsed().as_micros()` is not 0, and loops wait for the clock.
        let site = call.site;
        if is_of_program(self, site) && !call.is_logging {
            self.scheduler.facts.learn(Fact::ReadsClock);
        }
        if is_date(clock) && site.own != 0 {
            self.scheduler.facts.learn(Fact::ReadsDate);
        } else if site.is_direct() {
            self.scheduler.facts.learn(Fact::MeasuresTime);
        }
        let time = match self.scheduler.is_rereading() {
            true if !self.scheduler.facts.has(Fact::HasBody) => CALIBRATION_READING,
            is_rereading if is_rereading || self.scheduler.is_incident || site.is_direct() => READING,
            _ => 0,
        };
        self.scheduler.clock.pass(time);
        if site.is_direct() && self.devices.race.has_slow_tempo() {
            let time = MILLISECOND + self.scheduler.schedule.seed % MILLISECOND;
            self.scheduler.clock.pass(time);
        }
        let now = self.scheduler.clock.now();
        // Until the test has a connection, its sleeps take no real time.
        let pace = if self.outside.servers.links.is_empty() { Pace::Virtual } else { self.scheduler.limits.pace };
        self.epochs.follow_real_date(clock, now, pace);
        let time = self.epochs.shown(NodeClock::of(self.scheduler), clock, now);
        to_timespec(if is_date(clock) { self.devices.race.shown_date(time) } else { time })
    }
}

/// Whether the present call, at this `site`, comes from the program's Rust code. Allocators such as jemalloc read the clock and count the
/// processors in every test, and the runtime does too.
fn is_of_program(sim: &Sim, site: Site) -> bool {
    site.caller != 0 && sim.scheduler.facts.has(Fact::HasBody) && frames::is_called_by_rust()
}

/// The program asks for the number of processors.
fn count_processors(sim: &mut Sim) -> u32 {
    let (site, processors) = (frames::site(), sim.scheduler.schedule.settings.processors());
    if is_of_program(sim, site) {
        sim.scheduler.facts.set_once(Fact::Processors, &processors);
    }
    if site.is_direct() {
        sim.scheduler.facts.learn(Fact::CountsProcessors);
        sim.devices.tasks.workers.counts_processors(sim.scheduler);
    }
    processors
}

/// # Safety
/// `buffer` can be written for `length` bytes.
unsafe fn fill(sim: &mut Sim, buffer: *mut c_void, length: usize) -> isize {
    for index in 0..length {
        buffer.cast::<u8>().add(index).write(sim.scheduler.draw() as u8);
    }
    length as isize
}

wrap! {
    fn clock_gettime(sim, clock: i32, time: *mut timespec) -> i32 {
        *time = sim.read_clock(clock);
        0
    }

    fn getrandom(sim, buffer: *mut c_void, length: usize, flags: u32) -> isize {
        if flags & libc::GRND_INSECURE == 0 && sim.draws_real_bytes() { return getrandom::real(buffer, length, flags); }
        if flags & libc::GRND_INSECURE != 0 && frames::site().caller != 0 {
            sim.scheduler.facts.learn(Fact::DrawsHashKeys);
        }
        let filled = fill(sim, buffer, length);
        if flags & libc::GRND_INSECURE != 0 && length == size_of::<[u64; 2]>() {
            hash_keys::remember(buffer.cast::<[u64; 2]>().read_unaligned());
        }
        filled
    }

    fn getentropy(sim, buffer: *mut c_void, length: usize) -> i32 {
        if sim.draws_real_bytes() { return getentropy::real(buffer, length); }
        fill(sim, buffer, length);
        0
    }

    fn time(sim, result: *mut i64) -> i64 {
        let seconds = sim.read_clock(libc::CLOCK_REALTIME).tv_sec;
        if let Some(result) = result.as_mut() { *result = seconds; }
        seconds
    }

    // Unlike its relatives, this keeps the time zone of its first call, which may have been that of another program.
    fn localtime_r(sim, time: *const i64, result: *mut libc::tm) -> *mut libc::tm {
        unsafe extern "C" {
            fn tzset();
        }
        if sim.programs.are_in_use() { tzset(); }
        localtime_r::real(time, result)
    }

    fn gettimeofday(sim, time: *mut libc::timeval, zone: *mut c_void) -> i32 {
        let timespec { tv_sec, tv_nsec } = sim.read_clock(libc::CLOCK_REALTIME);
        if let Some(time) = time.as_mut() { *time = libc::timeval { tv_sec, tv_usec: tv_nsec / 1000 }; }
        0
    }

    fn sched_getaffinity(sim, process: i32, bytes: usize, set: *mut libc::cpu_set_t) -> i32 {
        let mask = ((1_u32 << count_processors(sim)) - 1).to_le_bytes();
        set.cast::<u8>().write_bytes(0, bytes);
        set.cast::<u8>().copy_from(mask.as_ptr(), bytes.min(mask.len()));
        0
    }

    fn get_nprocs(sim) -> i32 {
        count_processors(sim) as i32
    }

    fn sysconf(sim, name: i32) -> libc::c_long where name == libc::_SC_NPROCESSORS_ONLN => {
        count_processors(sim).into()
    }

    fn sched_getcpu(_sim) -> i32 {
        0
    }
}
