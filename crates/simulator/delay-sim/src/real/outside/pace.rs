//! Decides how much of the real time that a server or child has taken passes on the test's clock.

use crate::{
    scheduler::Scheduler,
    wire::{Fact, MILLISECOND, Pace},
};
use std::time::Duration;

/// Work that takes less than this never passes on the test's clock. A fast machine could have done it in no time to speak of.
pub(super) const SLOW_WORK: Duration = Duration::from_millis(10);

/// Lets real `time` pass on the test's clock, but not beyond its next timer. Whole milliseconds keep the phase of tokio's ticks.
pub(super) fn pass_real_time(scheduler: &mut Scheduler, time: Duration) {
    let time = (time.as_nanos() as u64).next_multiple_of(MILLISECOND).min(scheduler.time_to_next_timer());
    scheduler.clock.pass(time);
}

/// A server or child has worked for this long while the test's clock stood still.
pub(super) fn account_for(scheduler: &mut Scheduler, work: Duration) {
    match scheduler.limits.pace {
        _ if work < SLOW_WORK => {}
        Pace::Virtual => scheduler.facts.learn(Fact::SkipsRealTime),
        Pace::Sleeps | Pace::All => pass_real_time(scheduler, work),
    }
}
