//! What the test's clocks show at the start of an execution.
//!
//! That depends on the seed, because `fastrand` and `tempfile` take their seeds from the clock. A server outlives an execution, so
//! a test with a named server gets the real date instead. So does a test that compares its date with a child's ([`Switch::RealDate`]).

use super::file_times::FileTimes;
use crate::{
    access::Access,
    machine::real_time::{self, SECOND, nanoseconds},
    scheduler::{Scheduler, node_clock::NodeClock},
    wire::{Fact, Facts, MILLISECOND, Pace, Schedule, Switch, mix},
};
use libc::timespec;

/// In seconds: 2027-01-01, for traces that have no date, and an uptime long enough to subtract from.
const DATE: u64 = 1_798_761_600;
const UPTIME: u64 = 10_000_000;

/// In nanoseconds.
pub(crate) struct Epochs {
    date: u64,
    uptime: u64,
    /// The date follows the real one.
    has_real_date: bool,
    /// The uptime and the random bytes also differ in each execution.
    are_fresh: bool,
    pub(crate) file_times: FileTimes,
}

pub(crate) fn is_date(clock: i32) -> bool {
    matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE)
}

impl Epochs {
    pub(crate) fn new(Schedule { settings, seed, .. }: &Schedule, access: &Access) -> Self {
        let are_fresh = !access.open.is_empty();
        let has_real_date = are_fresh || settings.has(Switch::RealDate);
        let date = if has_real_date {
            real_time::read(libc::CLOCK_REALTIME).unwrap_or(DATE * SECOND)
        } else {
            let seconds = settings.date.map_or(DATE + seed % 86_400, |date| date + seed % 3_600);
            // Programs also take random numbers from the last digits of the date.
            seconds.saturating_mul(SECOND).saturating_add(mix(0, *seed) % MILLISECOND)
        };
        let uptime = (UPTIME + if are_fresh { date % (DATE / 4) } else { seed % 86_400 }) * SECOND;
        Self { date, uptime, has_real_date, are_fresh, file_times: FileTimes::new() }
    }

    /// The program asks for random bytes. Returns whether the kernel is to provide those, instead of the seed. They are fresh
    /// in a test with a server, so that the names which a test makes up on its server differ.
    pub(crate) fn draws_fresh_bytes(&self, facts: &mut Facts) -> bool {
        facts.learn(if self.are_fresh { Fact::DrawsFresh } else { Fact::Draws });
        self.are_fresh
    }

    /// What `clock` shows on a `node` when its reading is 0.
    fn origin(&self, node: NodeClock, clock: i32) -> u64 {
        if is_date(clock) { self.date + node.skew } else { self.uptime }
    }

    /// What `clock` shows on a `node` at a virtual `time`.
    pub(crate) fn shown(&self, node: NodeClock, clock: i32, time: u64) -> u64 {
        self.origin(node, clock) + node.reading(time)
    }

    /// The date for a file that the running process changes now, or `None` if files keep their real times.
    pub(crate) fn file_date(&self, scheduler: &Scheduler) -> Option<u64> {
        (!self.has_real_date).then(|| self.shown(NodeClock::of(scheduler), libc::CLOCK_REALTIME, scheduler.clock.now()))
    }

    /// The virtual time at which `clock` shows `time` on a `node`.
    pub(crate) fn deadline(&self, node: NodeClock, clock: i32, time: &timespec) -> u64 {
        node.time_of(nanoseconds(time).saturating_sub(self.origin(node, clock)))
    }

    /// Only libc knows the clock of a condition variable. The two clocks are decades apart, so the time tells which one is meant.
    pub(crate) fn deadline_on_either_clock(&self, node: NodeClock, time: &timespec) -> u64 {
        let clock = if time.tv_sec as u64 > DATE / 2 { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC };
        self.deadline(node, clock, time)
    }

    /// The program reads `clock` at the virtual time `now`. A real date moves so that it is never behind the machine's. With a
    /// real `pace`, it is not ahead either.
    pub(crate) fn follow_real_date(&mut self, clock: i32, now: u64, pace: Pace) {
        if self.has_real_date && is_date(clock) {
            let real = real_time::read(clock).unwrap_or(0).saturating_sub(now);
            self.date = if pace == Pace::Virtual { self.date.max(real) } else { real };
        }
    }
}
