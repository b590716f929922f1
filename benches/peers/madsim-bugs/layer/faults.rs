//! What may go wrong in a program, and what does go wrong in one run. All programs have the same distributions.
//!
//! Each run draws its own length, latencies, fault rates and fault durations, and leaves out some kinds of fault.
//! Lengths and rates count operations (sends, receives, writes, syncs and spawns), so they suit any timer period.
//!
//! Every order of magnitude in a range is equally likely. The faults correspond to those of `delay` as follows:
//! - A run gets only the kinds of fault that the program allows.
//! - One partition at a time divides the nodes into two sides, and loses the messages that are sent across it.
//! - Unless a program's time is ordered, `delay` may fire a timer at any moment. In its place, madsim gets pauses, late starts, and slow
//!   messages and disks, which are never limited.
//! - A limited fault is never spent on a message that is lost anyway, on a node that is down, or on a partition with an empty side.

use madsim::{
    rand::{GlobalRng, Rng},
    time::Duration,
};
use std::ops::Range;

/// The virtual time after which a run ends, if it has operations left and the program sets no horizon.
const HORIZON: Duration = Duration::from_secs(120);

// Each run draws one value from each of these ranges.
const OPERATIONS: Range<f64> = 30.0..500.0;
const MESSAGE_FAULT_RATE: Range<f64> = 0.01..0.3;
const NODE_FAULT_RATE: Range<f64> = 0.003..0.1;
const LONGEST_FAULT_SECONDS: Range<f64> = 0.1..10.0;
const LONGEST_LATENCY_SECONDS: Range<f64> = 0.0001..0.1;
const LONGEST_ORDERED_LATENCY_SECONDS: Range<f64> = 0.0001..0.01;

/// The share of the runs that have a kind of fault that the program names.
const WITH_FAULT: f64 = 0.9;
/// The share that have pauses, and the share that have slow messages and disks.
const WITH_STALLS: f64 = 0.75;
/// The share in which each node may start late.
const WITH_LATE_STARTS: f64 = 0.5;

/// Whether a run keeps to the numbers in [`Faults`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limits {
    /// As in `delay`.
    Kept,
    /// The fixed programs withstand any number of faults. Only crashes without a restart keep to their number.
    Lifted,
}

/// The faults that a program allows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Faults {
    drop: u32,
    delay: u32,
    partition: u32,
    crash: u32,
    restart: u32,
}

impl Faults {
    pub const NONE: Self = Self { drop: 0, delay: 0, partition: 0, crash: 0, restart: 0 };

    pub const fn drop(self, drop: u32) -> Self {
        Self { drop, ..self }
    }

    pub const fn delay(self, delay: u32) -> Self {
        Self { delay, ..self }
    }

    pub const fn partition(self, partition: u32) -> Self {
        Self { partition, ..self }
    }

    pub const fn crash(self, crash: u32) -> Self {
        Self { crash, ..self }
    }

    pub const fn restart(self, restart: u32) -> Self {
        Self { restart, ..self }
    }

    fn without_limits(self) -> Self {
        let lift = |limit| if limit > 0 { u32::MAX } else { 0 };
        let crash = if self.restart > 0 { lift(self.crash) } else { self.crash };
        Self {
            drop: lift(self.drop),
            delay: lift(self.delay),
            partition: lift(self.partition),
            crash,
            restart: lift(self.restart),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Time {
    /// `delay` may fire a timer at any moment. Here, nodes start late and pause, and messages and disks can be slow.
    Any,
    /// `delay` fires a timer only when all tasks wait. Here, nothing takes longer than madsim's default latency.
    Ordered,
}

/// The environment of a program.
#[derive(Clone, Copy, Debug)]
pub struct Checker {
    faults: Faults,
    time: Time,
    pub(crate) horizon: Duration,
}

impl Checker {
    #[expect(clippy::new_without_default, reason = "only constants use it")]
    pub const fn new() -> Self {
        Self { faults: Faults::NONE, time: Time::Any, horizon: HORIZON }
    }

    pub const fn faults(self, faults: Faults) -> Self {
        Self { faults, ..self }
    }

    pub const fn time(self, time: Time) -> Self {
        Self { time, ..self }
    }

    pub const fn horizon(self, horizon: Duration) -> Self {
        Self { horizon, ..self }
    }
}

/// The faults that a program names, apart from restarts.
#[derive(Clone, Copy)]
pub(crate) enum Fault {
    Loss,
    Hold,
    Crash,
    Partition,
}

/// The faults of one kind that a run can still have.
struct Supply {
    /// The probability at an operation that the fault can affect.
    rate: f64,
    left: u32,
}

/// The probability of each stall at an operation that it can affect. Like `delay`'s early timers, stalls have no limit.
pub(crate) struct Rates {
    pub(crate) pause: f64,
    /// That a message or a sync takes as long as a fault lasts.
    pub(crate) slow: f64,
    /// That a node starts late.
    pub(crate) late: f64,
}

/// The parameters of one run.
pub(crate) struct Plan {
    pub(crate) random: GlobalRng,
    rates: Rates,
    /// In the order of [`Fault`].
    supplies: [Supply; 4],
    /// What is left of each.
    pub(crate) operations: u32,
    pub(crate) restarts: u32,
    /// Upper limits, in seconds.
    latency: f64,
    duration: f64,
}

impl Plan {
    pub(crate) fn draw(Checker { faults, time, .. }: Checker, limits: Limits, mut random: GlobalRng) -> Self {
        let faults = if limits == Limits::Kept { faults } else { faults.without_limits() };
        let stalls = time == Time::Any;
        let mut rate = |is_allowed: bool, share, range| {
            if is_allowed && random.gen_bool(share) { log_uniform(&mut random, range) } else { 0.0 }
        };
        let supplies = [
            (faults.drop, MESSAGE_FAULT_RATE),
            (faults.delay, MESSAGE_FAULT_RATE),
            (faults.crash, NODE_FAULT_RATE),
            (faults.partition, NODE_FAULT_RATE),
        ]
        .map(|(left, range)| Supply { rate: rate(left > 0, WITH_FAULT, range), left });
        let rates = Rates {
            pause: rate(stalls, WITH_STALLS, NODE_FAULT_RATE),
            slow: rate(stalls, WITH_STALLS, MESSAGE_FAULT_RATE),
            late: if stalls && random.gen_bool(WITH_LATE_STARTS) { 0.5 } else { 0.0 },
        };
        let latency = if stalls { LONGEST_LATENCY_SECONDS } else { LONGEST_ORDERED_LATENCY_SECONDS };
        Self {
            rates,
            supplies,
            operations: log_uniform(&mut random, OPERATIONS) as u32,
            restarts: faults.restart,
            latency: log_uniform(&mut random, latency),
            duration: log_uniform(&mut random, LONGEST_FAULT_SECONDS),
            random,
        }
    }

    /// Decides whether the fault happens at this operation, and counts it. Callers ask only where it would have an effect.
    pub(crate) fn injects(&mut self, fault: Fault) -> bool {
        let Supply { rate, left } = &mut self.supplies[fault as usize];
        let is_injected = *left > 0 && *rate > 0.0 && self.random.gen_bool(*rate);
        *left -= u32::from(is_injected);
        is_injected
    }

    pub(crate) fn happens(&mut self, rate: impl FnOnce(&Rates) -> f64) -> bool {
        let rate = rate(&self.rates);
        rate > 0.0 && self.random.gen_bool(rate)
    }

    /// How long a fault lasts.
    pub(crate) fn duration(&mut self) -> Duration {
        Duration::from_secs_f64(self.random.gen_range(0.0..self.duration))
    }

    /// How long a message or a sync takes.
    pub(crate) fn latency(&mut self) -> Duration {
        if self.happens(|rates| rates.slow) {
            return self.duration();
        }
        Duration::from_secs_f64(self.random.gen_range(0.0..self.latency))
    }
}

/// Each order of magnitude is equally likely.
fn log_uniform(random: &mut GlobalRng, range: Range<f64>) -> f64 {
    range.start * (range.end / range.start).powf(random.gen_range(0.0..1.0))
}
