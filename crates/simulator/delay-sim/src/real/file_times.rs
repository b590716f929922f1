//! Shows the times of files on the test's clock, which differs from the real one.
//!
//! The kernel stamps a file with the real date. A stamp from the present execution is replaced, when the test reads it, by the
//! simulated date of that change. The file itself keeps its real times. Older stamps, and times that the test has set, are shown as they are.

use crate::{kernel::descriptors::Inode, machine::real_time::SECOND};
use std::collections::BTreeMap;

/// The simulated dates of one file, in nanoseconds.
struct Times {
    created: u64,
    changed: u64,
    /// The real modification time at the last reading, unless the test has written to the file since then.
    stamp: Option<u64>,
}

impl Times {
    /// A change after a reading always gives a later time, as on Linux since 6.13.
    fn change(&mut self, date: u64) {
        self.changed = date.max(self.changed + u64::from(self.stamp.take().is_some()));
    }
}

pub(crate) struct FileTimes {
    /// The real date at which the execution began.
    start: u64,
    files: BTreeMap<Inode, Times>,
}

/// The clock from which the kernel takes its stamps. Reading this clock needs neither a system call nor the processor's counter.
fn real_date() -> u64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call writes a local.
    unsafe { libc::clock_gettime(libc::CLOCK_REALTIME_COARSE, &raw mut time) };
    crate::machine::real_time::nanoseconds(&time)
}

fn nanoseconds(time: libc::statx_timestamp) -> u64 {
    (time.tv_sec.max(0) as u64).saturating_mul(SECOND).saturating_add(time.tv_nsec.into())
}

impl FileTimes {
    pub(crate) fn new() -> Self {
        Self { start: real_date(), files: BTreeMap::new() }
    }

    fn times(&mut self, file: Inode, date: u64) -> &mut Times {
        self.files.entry(file).or_insert(Times { created: date, changed: date, stamp: None })
    }

    /// The test writes to a `file` at this simulated `date`.
    pub(crate) fn note_write(&mut self, file: Inode, date: u64) {
        self.times(file, date).change(date);
    }

    /// The test has opened a `file` with `O_CREAT`. An empty file counts as new, because it may have the inode of a removed file.
    pub(crate) fn note_creation(&mut self, file: Inode, date: u64, is_empty: impl FnOnce() -> bool) {
        if !self.files.contains_key(&file) || is_empty() {
            self.note_write(file, date);
            self.times(file, date).created = date;
        }
    }

    /// Replaces the recent stamps in `status`. A change that was not noted, such as one by a child process, gets the present `date`.
    pub(crate) fn translate(&mut self, status: &mut libc::statx, date: u64) {
        let recent = self.start..real_date() + SECOND;
        if !recent.contains(&nanoseconds(status.stx_ctime)) {
            return;
        }
        let file = (libc::makedev(status.stx_dev_major, status.stx_dev_minor), status.stx_ino);
        let (times, stamp) = (self.times(file, date), nanoseconds(status.stx_mtime));
        if times.stamp.is_some_and(|earlier| earlier != stamp) {
            times.change(date);
        }
        times.stamp = Some(stamp);
        let libc::statx { stx_btime, stx_mtime, stx_ctime, stx_atime, .. } = status;
        let Times { created, changed, .. } = *times;
        for (time, shown) in [(stx_btime, created), (stx_mtime, changed), (stx_ctime, changed), (stx_atime, changed)] {
            if recent.contains(&nanoseconds(*time)) {
                (time.tv_sec, time.tv_nsec) = ((shown / SECOND) as i64, (shown % SECOND) as u32);
            }
        }
    }
}
