//! Sleeps, timeouts, intervals and instants. Mirrors `tokio::time`.
//!
//! Inside a controlled execution time is virtual: no real time passes, deadlines pass in order and at any moment, and a task may
//! be slow to notice. Firing a timer is a choice like any other, and by default comes after what the tasks themselves can do.
//! Outside a controlled execution, the clock is tokio's.
//!
//! Invariant: the current time becomes part of the program state only once the program reads it. Timers are kept by their
//! remaining time.

// Read `sleep.rs` first: timeouts and intervals are built on its timer.

mod instant;
mod interval;
#[cfg(feature = "test-util")]
mod paused;
mod sleep;
mod timeout;

use delay_core::world::rules::NEVER;
use delay_formats::limits;
pub use instant::Instant;
pub use interval::{Interval, MissedTickBehavior, interval, interval_at};
#[cfg(feature = "test-util")]
pub use paused::{advance, pause, resume};
pub use sleep::{Sleep, sleep, sleep_until};
pub use std::time::Duration;
pub use timeout::{Timeout, error, timeout, timeout_at};

/// A duration in virtual nanoseconds. One of 30 years or more never ends.
fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).ok().filter(|nanos| *nanos < limits::NEVER_NANOS).unwrap_or(NEVER)
}
