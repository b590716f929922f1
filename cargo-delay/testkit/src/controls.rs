//! Functions with which a test controls how `cargo delay test` explores it, such as which faults are allowed.

use crate::simulator::call;
use std::time::Duration;

/// What may go wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// A datagram is lost, or a connection is refused, times out or is reset. A reset can lose a write that has returned `Ok`.
    ///
    /// The look-up of a node's name can fail too.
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
    /// In a cut direction datagrams are lost, and TCP retransmits. Datagrams in the other direction arrive. TCP gets no
    /// acknowledgements there, so one more write of each connection arrives (up to ten with `TCP_NODELAY`), and later writes wait.
    /// A new connection waits until both directions work.
    PartialPartition,
    /// For a while, no task or thread of a node runs. Its clock goes on, and its kernel accepts connections and bytes.
    Pause,
    /// A child process that runs one of the workspace's binaries gets `SIGKILL`, just before it opens, changes or syncs a file.
    ///
    /// The disk loses nothing. The parent sees the signal in the child's exit status.
    Kill,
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
        Fault::Kill => "kill",
    };
    call("faults", &format!("{name}={most}"));
}

/// States which outages the test has to survive. Does nothing under plain `cargo test`.
///
/// From here on, no partition, downtime or pause lasts longer than `longest`. No packet between two hosts, and no write or sync
/// of a node's file, takes longer than `latency`. Both count in whole milliseconds. A failure within these limits is a `FAIL`.
/// Without this call, the search picks the limits. A failure that needs latency, downtime, a pause or more than one link's cut of
/// 30 seconds is then reported as a `RISK` of the kind `outages`, which does not fail the run.
///
/// The latency applies without any fault. Outages also need [`faults`]. TCP backs off during an outage, so an open connection
/// can stay silent for about twice as long as the outage, and for at least 200 ms.
pub fn limit_outages(longest: Duration, latency: Duration) {
    call("limit outages", &format!("{} {}", longest.as_millis(), latency.as_millis()));
}

/// Lets the date of each node be right or `most` ahead, in whole milliseconds. Does nothing under plain `cargo test`.
///
/// This affects `SystemTime`, and not `Instant`. The date of a node that is running already jumps forward at this call.
pub fn skew(most: Duration) {
    call("skew", &most.as_millis().to_string());
}

/// Lets the clocks of each node keep time or run fast by so many `parts_per_million`. Does nothing under plain `cargo test`.
///
/// This affects `Instant`, `SystemTime`, sleeps and timeouts. A second call does not change a clock that runs fast already.
///
/// # Panics
/// If the number is over 1,000,000.
#[track_caller]
pub fn drift(parts_per_million: u32) {
    assert!(parts_per_million <= 1_000_000, "a clock can run fast by at most 1,000,000 parts per million");
    call("drift", &parts_per_million.to_string());
}

/// Ends all faults, so that the test can demand recovery within a deadline. Does nothing under plain `cargo test`.
///
/// All links heal, nodes that are down start again, paused nodes resume, and random latency ends. That includes the outages which
/// the test has scripted. No further fault comes until the test calls [`faults`] again. Clocks stay wrong, and `set_latency` stays.
///
/// As on Linux, an open connection notices the heal only at its next retransmission, which can take as long as the outage did.
pub fn end_faults() {
    call("end faults", "");
    call("settle", "");
}

/// Spends no delays or faults on what the test has done so far. Does nothing under plain `cargo test`.
///
/// To save time, the simulator takes a snapshot of a test with nodes at this call: its memory and its temporary directory. Up to
/// eight schedules with random faults (*incidents*) then continue from that snapshot. They have the same seed, but different faults
/// and latencies. `-v` counts those incidents.
///
/// A failing incident is repeated from the beginning of the test, because a restored file can have another modification time or
/// inode. If the repetition passes, the failure is ignored and no further snapshot is taken. Traces also replay from the beginning.
///
/// Each incident starts its own cluster in these cases:
///
/// - The start takes fewer than 10,000 steps.
/// - The test changes files outside its temporary directory, or keeps links or more than 16 MiB in that directory.
/// - Before this call, the test has used a pipe, a Unix socket or its process id, or has taken a lock with `F_OFD_SETLK` that it still holds.
pub fn explore_from_here() {
    call("explore", "");
}

/// Whether `cargo delay test` is exploring this test.
pub fn is_explored() -> bool {
    call("is explored", "")
}
