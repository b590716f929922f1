//! The file of a checkpoint.
//!
//! `magic (8) | version (4) | bytes that follow (8) | their checksum (4) | front | fingerprints`. Numbers are little endian. The front
//! is postcard, after its length (8); the fingerprints are two lists of words (8), each after its length (8).
//!
//! Invariants: the version is looked at before anything but the magic; nothing of a file is used before all of it was read, and its length and checksum
//! were right; a change of anything here or of `Saved` is a new version. A file is written beside the old one and then takes its place.

use super::{Assumptions, Subject};
use crate::harness::unconfined::Unconfined;
use crc32c::{Crc32cReader, Crc32cWriter};
use delay_explorers::search::saved::{Position, Saved};
use delay_formats::{
    settings::{Premises, splits::Splits},
    trace::temporary,
};
use serde::{Deserialize, Serialize};
use std::{
    borrow::Cow,
    env, fs, io,
    io::{BufReader, BufWriter, Read, Seek, SeekFrom, Write},
    path::Path,
};

const MAGIC: [u8; 8] = *b"\xdd\x02dlysav";
const VERSION: u32 = 10;
const HEADER_BYTES: u64 = 8 + 4 + 8 + 4;
const CUT_SHORT: &str = "its end is missing";

/// What a checkpoint is of.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Head {
    pub(super) subject: Subject,
    pub(super) binary: Digest,
}

/// What tells test binaries apart, and a checkpoint from a damaged one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Digest {
    bytes: u64,
    pub(super) checksum: u32,
}

impl Digest {
    /// Of the running binary.
    pub(super) fn own() -> io::Result<Self> {
        Self::of(fs::File::open(env::current_exe()?)?)
    }

    fn of(from: impl Read) -> io::Result<Self> {
        let mut from = Crc32cReader::new(from);
        Ok(Self { bytes: io::copy(&mut from, &mut io::sink())?, checksum: from.crc32c() })
    }
}

/// A checkpoint without the words of its fingerprints.
#[derive(Serialize, Deserialize)]
struct Front<'s> {
    head: Head,
    premises: Premises,
    splits: Vec<u32>,
    saved: Cow<'s, Saved>,
}

/// Saves a search. The calling thread only fills the file, so it may be confined.
pub(super) fn save(
    files: &Unconfined,
    path: &Path,
    head: &Head,
    assumptions: &Assumptions,
    saved: &Saved,
) -> io::Result<()> {
    let Assumptions { premises, splits } = *assumptions;
    let front = Front { head: head.clone(), premises, splits: splits.to_words(), saved: Cow::Borrowed(saved) };
    let front = postcard::to_vec(&front).map_err(io::Error::other)?;
    let (beside, path) = (path.to_owned(), path.to_owned());
    let mut file = files.run(move || temporary::beside(&beside))?;
    let filled = fill(file.as_file_mut(), &front, saved);
    // After an error, dropping the file removes it.
    files.run(move || filled.and_then(|()| file.persist(path).map(drop).map_err(|failed| failed.error)))
}

fn fill(file: &mut fs::File, front: &[u8], saved: &Saved) -> io::Result<()> {
    file.write_all(&[0; HEADER_BYTES as usize])?;
    let mut out = BufWriter::new(Crc32cWriter::new(&mut *file));
    out.write_all(&(front.len() as u64).to_le_bytes())?;
    out.write_all(front)?;
    if let Saved::Exhaustive(Position { visited, .. }) = saved {
        for words in [&visited.states, &visited.pairs] {
            [words.len() as u64].iter().chain(words).try_for_each(|word| out.write_all(&word.to_le_bytes()))?;
        }
    }
    let checksum = out.into_inner()?.crc32c();
    let bytes = file.stream_position()? - HEADER_BYTES;
    file.rewind()?;
    file.write_all(&MAGIC)?;
    file.write_all(&VERSION.to_le_bytes())?;
    file.write_all(&bytes.to_le_bytes())?;
    file.write_all(&checksum.to_le_bytes())?;
    // The contents must be on disk before the file gets its name.
    file.sync_all()
}

/// Reads a checkpoint: what it is of, what it took for granted, and how far it had come.
pub(super) fn load(path: &Path) -> Result<(Head, Assumptions, Saved), String> {
    read(path).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => error.to_string(),
        _ => format!("it cannot be read: {error}"),
    })
}

fn read(path: &Path) -> io::Result<(Head, Assumptions, Saved)> {
    let mut from = BufReader::new(fs::File::open(path)?);
    verify(&mut from)?;
    from.seek(SeekFrom::Start(HEADER_BYTES))?;
    let length = read_word(&mut from)?;
    let Front { head, premises, splits, saved } =
        postcard::from_bytes(&read_up_to(&mut from, length)?).map_err(|_| damaged())?;
    let mut saved = saved.into_owned();
    if let Saved::Exhaustive(Position { visited, .. }) = &mut saved {
        for words in [&mut visited.states, &mut visited.pairs] {
            *words = (0..read_word(&mut from)?).map(|_| read_word(&mut from)).collect::<io::Result<_>>()?;
        }
    }
    let splits = Splits::from_words(&splits).ok_or_else(damaged)?;
    Ok((head, Assumptions { premises, splits }, saved))
}

/// Reads a whole file, and compares it with its header.
fn verify(from: &mut impl Read) -> io::Result<()> {
    let header = read_up_to(from, HEADER_BYTES)?;
    if !header.starts_with(&MAGIC) {
        return Err(invalid("it is not a saved search"));
    }
    if header.len() < HEADER_BYTES as usize {
        return Err(invalid(CUT_SHORT));
    }
    let word = |at: usize| u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]]);
    if word(8) != VERSION {
        let writer = if word(8) > VERSION { "a newer" } else { "another" };
        return Err(invalid(&format!(
            "it was written by {writer} delay: version {}; this one reads {VERSION}",
            word(8)
        )));
    }
    let bytes = u64::from(word(12)) | u64::from(word(16)) << 32;
    match Digest::of(from)? {
        found if found.bytes < bytes => Err(invalid(CUT_SHORT)),
        found if found == (Digest { bytes, checksum: word(20) }) => Ok(()),
        _ => Err(damaged()),
    }
}

/// A length that is wrong costs no memory.
fn read_up_to(from: &mut impl Read, length: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    from.take(length).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn read_word(from: &mut impl Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    from.read_exact(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

/// The error for a file that can be read, and is no checkpoint of this version.
fn invalid(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

fn damaged() -> io::Error {
    invalid("it is damaged: its checksum or its structure is wrong")
}
