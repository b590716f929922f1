//! A file that is written at the end of a run, and whose place is checked at the start.
//!
//! Invariants: the file holds all of its text or what it held before; no temporary file exists in between, for a kill to leave.

use crate::exit::error::Error;
use delay_formats::trace::temporary::beside;
use std::{
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// A path that could be written to.
#[derive(Debug)]
pub(crate) struct Saving {
    path: PathBuf,
}

impl Saving {
    /// Makes sure that a file can be written to `path`.
    pub(crate) fn begin(path: &Path) -> Result<Self, Error> {
        let unusable = |error| Error::File { path: path.to_owned(), error };
        if path.is_dir() {
            return Err(unusable(io::Error::other("it is a directory, name a file")));
        }
        // The rename at the end would replace a pipe or a device.
        if path.exists() && !path.is_file() {
            return Err(unusable(io::Error::other("it is not a regular file")));
        }
        beside(path).map_err(unusable)?;
        Ok(Self { path: path.to_owned() })
    }

    /// Writes the file.
    pub(crate) fn finish(self, text: &str) -> Result<(), Error> {
        let written = beside(&self.path).and_then(|mut file| {
            file.write_all(text.as_bytes())?;
            file.as_file().sync_all()?;
            file.persist(&self.path)?;
            Ok(())
        });
        written.map_err(|error| Error::File { path: self.path, error })
    }
}
