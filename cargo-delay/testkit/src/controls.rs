//! Controls for a test that `cargo delay test` explores.

use crate::simulator::call;
use std::time::Duration;

/// What may go wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// A datagram is lost, or a connection is refused, times out or is reset.
    Drop,
    /// A datagram arrives twice. The copy can be late.
    Duplicate,
    /// For a while, two groups of hosts cannot reach each other. Other hosts reach both.
    Partition,
    /// A node crashes or loses power, and starts again at once or later. Its unsynced changes of files may be lost.
    Crash,
    /// A call on a file fails with `EIO` or `ENOSPC`.
    IoError,
    /// The link between two hosts is cut for a while, in one direction or in both.
    ///
    /// In a cut direction datagrams are lost, and bytes and closes are held back. Datagrams in the other direction arrive. TCP
    /// gets no acknowledgements there, so one more write of each connection arrives and later writes are held back. A new
    /// connection waits until both directions work.
    PartialPartition,
    /// For a while, no task or thread of a node runs. Its clock goes on, and its kernel accepts connections and bytes.
    Pause,
}

/// Lets `fault` happen up to `most` times from here on. Does nothing under plain `cargo test`.
pub fn faults(fault: Fault, most: u32) {
    let name = match fault {
        Fault::Drop => "drop",
        Fault::Duplicate => "duplicate",
        Fault::Partition => "partition",
        Fault::Crash => "crash",
        Fault::IoError => "io-error",
        Fault::PartialPartition => "partial-partition",
        Fault::Pause => "pause",
    };
    call("faults", &format!("{name}={most}"));
}

/// States which outages the test has to survive. Does nothing under plain `cargo test`.
///
/// From here on, no partition, downtime or pause lasts longer than `longest`, and no packet between two hosts takes longer than
/// `latency`. Both count in whole milliseconds. A failure within these limits is a `FAIL`. Without this call, the search picks the
/// limits, and a failure that needs an outage or latency is only the risk `outages`.
///
/// The call allows no fault by itself: see [`faults`].
pub fn limit_outages(longest: Duration, latency: Duration) {
    call("limit outages", &format!("{} {}", longest.as_millis(), latency.as_millis()));
}

/// Spends no delays or faults on what the test has done so far. Does nothing under plain `cargo test`.
pub fn explore_from_here() {
    call("explore", "");
}

/// Whether `cargo delay test` is exploring this test.
pub fn is_explored() -> bool {
    call("is explored", "")
}
