//! The file formats behind `delay::storage`: how a log (appended records) and a cell (one value) are laid out on disk, and how they are
//! read after an interrupted write.
//!
//! Read this file first, then `watermark.rs`. A log's *watermark* is the number of its bytes that are known to be synced.
//!
//! A log file has a magic number and then records, each with a length, a checksum and a payload. The checksum covers the record's
//! position, so that bytes inside a payload are never mistaken for a record. A log is read up to its first bad record. If that record is
//! below the watermark, the log is damaged and does not open. Otherwise a crash has torn the end, and the next append overwrites the bad
//! record and all that follows. Intact records can follow a torn one, because a disk writes unsynced pages in any order. If the log has no
//! watermark, an intact record after a bad one counts as damage.
//!
//! A cell file has a magic number, a checksum and a payload. The file is replaced as a whole, so an incomplete one is damaged.
//!
//! Invariant: once an existing file has been opened, both its contents and its directory entry are durable.

#[cfg(test)]
mod tests;
mod watermark;

use crate::limits::STORED_BYTES_MAX;
use std::{
    fmt,
    fs::{self, File, OpenOptions},
    io::{self, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};
use watermark::Watermark;

const LOG: &[u8] = b"delay log 1\n";
const CELL: &[u8] = b"delay cell 1\n";
/// Of a record before its payload: length and checksum, each four bytes, least first.
const HEAD: usize = 8;

/// Why a store's file cannot be opened.
#[derive(Debug)]
pub enum Trouble {
    Io(io::Error),
    /// The file does not begin with our magic bytes.
    Foreign,
    /// Not whole from this byte on, although something whole follows.
    Damaged {
        at: usize,
        next: usize,
    },
    /// The last record was synced, and is not whole.
    DamagedEnd {
        at: usize,
    },
    /// The cell's only value is not whole.
    DamagedCell,
}

impl From<io::Error> for Trouble {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io(error) => write!(f, "{error}"),
            Self::Foreign => f.write_str("is not a store's file of this version of delay: move it away"),
            Self::Damaged { at, next } => write!(
                f,
                "is damaged: the record at byte {at} is incomplete, but the record at byte {next} is complete, so the cause is not an interrupted write; restore the file from a copy, or cut it at byte {at} if what follows may be lost"
            ),
            Self::DamagedEnd { at } => write!(
                f,
                "is damaged: the record at byte {at} is incomplete, although it was synced; restore the file from a copy, or cut it at byte {at} if what follows may be lost"
            ),
            Self::DamagedCell => f.write_str("is damaged: its checksum does not match; restore the file from a copy"),
        }
    }
}

/// A log that is open.
#[derive(Debug)]
pub struct LogFile {
    file: File,
    watermark: Watermark,
    /// Where the whole records end.
    end: usize,
    /// Half a record follows.
    is_torn: bool,
    is_durable: bool,
}

/// What a file held when it was opened.
#[derive(Debug)]
pub struct Found {
    pub payloads: Vec<Vec<u8>>,
    pub is_torn: bool,
}

impl LogFile {
    pub fn open(path: &Path) -> Result<(Self, Found), Trouble> {
        let mut file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path)?;
        let mut bytes = fs::read(path)?;
        if LOG[..LOG.len() - 1].starts_with(&bytes) || bytes == [0; LOG.len()] {
            // New, or a crash came while it was made.
            file.write_all(LOG)?;
            bytes = LOG.to_vec();
        }
        if !bytes.starts_with(LOG) {
            return Err(Trouble::Foreign);
        }
        let mut payloads = Vec::new();
        let mut end = LOG.len();
        while let Some(payload) = record_at(&bytes, end) {
            payloads.push(payload.to_vec());
            end += HEAD + payload.len();
        }
        check_tail(&bytes, end, Watermark::read(path))?;
        let is_torn = end < bytes.len();
        file.sync_all()?;
        let watermark = Watermark::open(path, end)?;
        sync_parent(path)?;
        Ok((Self { file, watermark, end, is_torn, is_durable: true }, Found { payloads, is_torn }))
    }

    /// Hands records to the operating system.
    pub fn append(&mut self, payloads: &[Vec<u8>]) -> io::Result<()> {
        if payloads.is_empty() {
            return Ok(());
        }
        if self.is_torn {
            // Durably: after another power loss, old records could otherwise reappear behind the new ones.
            self.file.set_len(self.end as u64)?;
            self.file.sync_all()?;
            self.is_torn = false;
        }
        let mut bytes = Vec::new();
        for payload in payloads {
            let (at, length) = (self.end + bytes.len(), payload.len() as u32);
            bytes.extend_from_slice(&length.to_le_bytes());
            bytes.extend_from_slice(&checksum(at, payload).to_le_bytes());
            bytes.extend_from_slice(payload);
        }
        self.is_durable = false;
        self.file.seek(SeekFrom::Start(self.end as u64))?;
        self.file.write_all(&bytes)?;
        self.end += bytes.len();
        Ok(())
    }

    /// Waits until all records are durable.
    pub fn sync(&mut self) -> io::Result<()> {
        if !self.is_durable {
            self.file.sync_data()?;
            self.watermark.set(self.end)?;
            self.is_durable = true;
        }
        Ok(())
    }
}

/// Fails unless a crash explains the bytes from `at` on, where the whole records end.
fn check_tail(bytes: &[u8], at: usize, synced: Option<usize>) -> Result<(), Trouble> {
    if synced.is_some_and(|synced| synced <= at) {
        return Ok(());
    }
    match (at + 1..bytes.len()).find(|next| record_at(bytes, *next).is_some()) {
        Some(next) => Err(Trouble::Damaged { at, next }),
        None if synced.is_some_and(|synced| synced <= bytes.len()) => Err(Trouble::DamagedEnd { at }),
        // A log shorter than its watermark was cut or restored from a copy, as the errors advise.
        None => Ok(()),
    }
}

/// The payload of the record that stands there, if it is whole.
fn record_at(bytes: &[u8], at: usize) -> Option<&[u8]> {
    let (length, rest) = bytes.get(at..)?.split_first_chunk::<4>()?;
    let (sum, rest) = rest.split_first_chunk::<4>()?;
    let length = u32::from_le_bytes(*length) as usize;
    let payload = rest.get(..length).filter(|_| length <= STORED_BYTES_MAX)?;
    (checksum(at, payload) == u32::from_le_bytes(*sum)).then_some(payload)
}

fn checksum(at: usize, payload: &[u8]) -> u32 {
    let place = crc32c::crc32c(&(at as u64).to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c_append(place, &(payload.len() as u64).to_le_bytes()), payload)
}

/// A cell that is open.
#[derive(Debug)]
pub struct CellFile {
    path: PathBuf,
}

impl CellFile {
    pub fn open(path: &Path) -> Result<(Self, Found), Trouble> {
        // Left by a process that was killed in `replace`. If it cannot be removed, the next `replace` overwrites it.
        let _ = fs::remove_file(path.with_extension("new"));
        let mut payloads = Vec::new();
        match fs::read(path) {
            Ok(bytes) => {
                let rest = bytes.strip_prefix(CELL).ok_or(Trouble::Foreign)?;
                let (sum, payload) = rest.split_first_chunk::<4>().ok_or(Trouble::DamagedCell)?;
                if checksum(0, payload) != u32::from_le_bytes(*sum) {
                    return Err(Trouble::DamagedCell);
                }
                payloads.push(payload.to_vec());
                sync_parent(path)?;
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error.into()),
        }
        Ok((Self { path: path.to_owned() }, Found { payloads, is_torn: false }))
    }

    /// Replaces the value, durably: a crash leaves the old one or the new one.
    pub fn replace(&mut self, payload: &[u8]) -> io::Result<()> {
        let new = self.path.with_extension("new");
        let mut file = File::create(&new)?;
        file.write_all(CELL)?;
        file.write_all(&checksum(0, payload).to_le_bytes())?;
        file.write_all(payload)?;
        file.sync_all()?;
        fs::rename(&new, &self.path)?;
        sync_parent(&self.path)
    }
}

/// Makes a directory and those above it, durably.
pub fn create_directory(path: &Path) -> io::Result<()> {
    if path.is_dir() || path.as_os_str().is_empty() {
        return Ok(());
    }
    if let Some(parent) = path.parent() {
        create_directory(parent)?;
    }
    match fs::create_dir(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        Ok(()) | Err(_) => sync_parent(path),
    }
}

/// Makes durable that the file is there, under its name.
fn sync_parent(path: &Path) -> io::Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // Elsewhere a directory cannot be opened as a file, and a rename need not be synced.
    if cfg!(all(unix, not(delay_portable))) { File::open(parent)?.sync_all() } else { Ok(()) }
}
