//! The *watermark* of a log: how many of its bytes are known to be synced. A file beside the log holds the number and its checksum.
//!
//! The watermark separates damage from a torn end. A disk writes unsynced pages in any order, so a power loss can leave
//! whole records after a bad one, just as corruption does. Using a second file leaves the log's own format unchanged.
//! What happens depends on where the first bad record is:
//!
//! - At or above the watermark, the log ends there.
//! - Below the watermark it is an error, because synced records must not vanish silently.
//! - If it is the last record of a file that is shorter than its watermark, the log ends there, because the file was
//!   cut by hand or restored from a copy.
//! - Without a readable watermark, as in a store from 0.1.0, it is an error if a whole record follows. Otherwise the
//!   log ends there.
//!
//! If the watermark lags after a power loss and the disk also corrupts a record in the lagging part, that damage is
//! taken for a torn end.
//!
//! Invariant: the number is written after the log's sync, so it is never too high. It is not synced each time, which would
//! double the cost of a sync, so after a power loss it may be too low. Whole records above it are still read.

use std::{
    fs::{self, File},
    io::{self, Seek, Write},
    path::Path,
};

const EXTENSION: &str = "synced";

/// The watermark of an open log.
#[derive(Debug)]
pub(super) struct Watermark(File);

impl Watermark {
    /// Returns `None` if the watermark is unreadable or missing, as for a log that 0.1.0 wrote.
    pub(super) fn read(log: &Path) -> Option<usize> {
        let bytes = fs::read(log.with_extension(EXTENSION)).ok()?;
        let (number, sum) = bytes.split_first_chunk::<8>()?;
        let is_whole = sum.starts_with(&crc32c::crc32c(number).to_le_bytes());
        usize::try_from(u64::from_le_bytes(*number)).ok().filter(|_| is_whole)
    }

    /// Sets the watermark durably, since the old one is too high if the log was cut or restored from a copy.
    pub(super) fn open(log: &Path, synced: usize) -> io::Result<Self> {
        let file = File::options().write(true).create(true).truncate(false).open(log.with_extension(EXTENSION))?;
        let mut watermark = Self(file);
        watermark.set(synced)?;
        watermark.0.sync_all()?;
        Ok(watermark)
    }

    pub(super) fn set(&mut self, synced: usize) -> io::Result<()> {
        let number = (synced as u64).to_le_bytes();
        self.0.rewind()?;
        self.0.write_all(&[&number[..], &crc32c::crc32c(&number).to_le_bytes()].concat())
    }
}
