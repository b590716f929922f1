//! What the checks for unsafe code tell the driver, and what the driver asks them to watch.

use crate::text::record;

record! {
    /// The first access of a data race, the store that a stale read has missed, or the call that freed memory which is later used. The
    /// value is the same in each run of one schedule.
    #[derive(Copy, Default)]
    Culprit ':' {
        /// One byte that both accesses touch, or 0 if there is no culprit.
        address: usize,
        /// The index of the thread, in the order of their first turns.
        thread: u32,
        /// The epoch of that thread's vector clock, or 0 for a free.
        epoch: u32,
        writes: bool,
    }
}
