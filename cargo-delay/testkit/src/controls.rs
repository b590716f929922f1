//! Controls for a test that `cargo delay test` explores.

use crate::simulator::call;

/// What may go wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// A datagram is lost, or a connection is refused, times out or is reset.
    Drop,
    /// A datagram arrives twice.
    Duplicate,
    /// Two hosts cannot reach each other for 30 seconds.
    Partition,
    /// A node crashes before it sends or touches a file, and starts again. Its unsynced changes of files may be lost.
    Crash,
    /// A call on a file fails with `EIO` or `ENOSPC`.
    IoError,
    /// The link between two hosts is cut for 30 seconds, in one direction or in both.
    ///
    /// In a cut direction datagrams are lost, and bytes and closes are held back. Datagrams in the other direction arrive. TCP
    /// gets no acknowledgements there, so one more write of each connection arrives and later writes are held back. A new
    /// connection waits until both directions work.
    PartialPartition,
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
    };
    call("faults", &format!("{name}={most}"));
}

/// Spends no delays or faults on what the test has done so far. Does nothing under plain `cargo test`.
pub fn explore_from_here() {
    call("explore", "");
}

/// Whether `cargo delay test` is exploring this test.
pub fn is_explored() -> bool {
    call("is explored", "")
}
