//! The clock of one host, which may be ahead of virtual time or run faster.

use super::Scheduler;
use crate::wire::NEVER;

const MILLION: u128 = 1_000_000;

/// All times are nanoseconds. A *reading* is what the clock shows, counted from the start of the execution.
#[derive(Clone, Copy, Default)]
pub(crate) struct NodeClock {
    /// How far `SystemTime` is ahead on this host. `Instant` has no skew, because programs cannot compare it between machines.
    pub(crate) skew: u64,
    /// By how many parts per million the clock runs fast, and since which virtual time.
    drift: u32,
    drifts_since: u64,
}

/// The virtual time at which the clock of the running process will have measured so many `nanoseconds` from now.
pub(crate) fn deadline_after(scheduler: &Scheduler, nanoseconds: u64) -> u64 {
    scheduler.clock.after(NodeClock::of(scheduler).virtual_duration(nanoseconds))
}

impl NodeClock {
    /// The clock of the running process's host.
    pub(crate) fn of(scheduler: &Scheduler) -> Self {
        scheduler.node_clocks.get(scheduler.processes[scheduler.current].host).copied().unwrap_or_default()
    }

    /// Makes the clock run fast from the virtual time `now` on. A clock that drifts already keeps its rate.
    pub(crate) fn start_drift(&mut self, drift: u32, now: u64) {
        if self.drift == 0 {
            (self.drift, self.drifts_since) = (drift, now);
        }
    }

    fn rate(self) -> u128 {
        MILLION + u128::from(self.drift)
    }

    /// Converts a span of virtual `time` to the duration that this clock measures for that span.
    pub(crate) fn measured(self, time: u64) -> u64 {
        if self.drift == 0 { time } else { (u128::from(time) * self.rate() / MILLION).min(NEVER.into()) as u64 }
    }

    /// Converts a `duration` on this clock to a span of virtual time.
    pub(crate) fn virtual_duration(self, duration: u64) -> u64 {
        if self.drift == 0 { duration } else { (u128::from(duration) * MILLION).div_ceil(self.rate()) as u64 }
    }

    /// The reading of the monotonic clock at a virtual `time`.
    pub(crate) fn reading(self, time: u64) -> u64 {
        time.min(self.drifts_since) + self.measured(time.saturating_sub(self.drifts_since))
    }

    /// The first virtual time at which the monotonic clock has reached a `reading`.
    pub(crate) fn time_of(self, reading: u64) -> u64 {
        reading.min(self.drifts_since) + self.virtual_duration(reading.saturating_sub(self.drifts_since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::Stream;

    #[test]
    fn a_deadline_is_the_first_time_at_which_the_clock_has_reached_it() {
        let mut random = Stream::new(0, "clocks");
        for _ in 0..1000 {
            let (mut clock, since) = (NodeClock::default(), random.below(1 << 20));
            clock.start_drift(random.below(1_000_001) as u32, since);
            let reading = random.log_uniform(1, 1 << 50);
            let time = clock.time_of(reading);
            assert!(clock.reading(time - 1) < reading && reading <= clock.reading(time));
            assert_eq!(clock.reading(since), since, "the clock does not jump");
        }
    }

    #[test]
    fn a_drift_is_in_parts_per_million() {
        let mut clock = NodeClock::default();
        clock.start_drift(500, 1_000_000);
        assert_eq!(clock.reading(3_000_000), 3_001_000);
    }
}
