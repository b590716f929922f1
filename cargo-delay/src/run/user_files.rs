//! Undoes what the schedules of an unchanged test have changed in the user's files, and names what could not be undone.
//!
//! The process that explores a test undoes each schedule. The runner undoes the schedules of such a process that it has killed.

use delay_sim::journal::{self, Leftover};
use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
};

/// The file of a test that has one line for each leftover.
const WARNINGS: &str = "warnings";

/// How many leftovers of one test are named.
const NAMED_MAX: usize = 5;

/// The directory with the journals of one test.
pub(crate) struct Journals(PathBuf);

/// The journal of one process of a test binary.
pub(crate) struct Journal(pub(crate) PathBuf);

impl Journals {
    /// `explorer` is the id of the process that explores the test. All paths have one length, so that executions have the same addresses.
    pub(crate) fn of(scratch: &Path, explorer: u32) -> Self {
        Self(scratch.join(format!("journals/{explorer:010}")))
    }

    pub(crate) fn journal(&self, name: impl AsRef<OsStr>) -> Journal {
        Journal(self.0.join(name.as_ref()))
    }

    /// The journals that the test has not undone, because it was killed.
    pub(super) fn abandoned(&self) -> Vec<Journal> {
        let paths = fs::read_dir(&self.0).into_iter().flatten().flatten().map(|entry| entry.path());
        paths.filter(|path| path.is_dir()).map(Journal).collect()
    }

    /// Removes the directory of a test that has ended, and returns the warnings about its leftovers.
    pub(super) fn close(self) -> Vec<String> {
        let text = fs::read_to_string(self.0.join(WARNINGS)).unwrap_or_default();
        // A later test may get the same process id.
        _ = fs::remove_dir_all(&self.0);
        let lines: BTreeSet<&str> = text.lines().collect();
        let more = lines.len().checked_sub(NAMED_MAX).filter(|more| *more > 0);
        let named = lines.into_iter().take(NAMED_MAX).map(str::to_owned);
        named.chain(more.map(|more| format!("{more} more changes could not be undone"))).collect()
    }
}

impl Journal {
    /// Undoes the changes to the paths that `is_undone` selects, and keeps the others.
    pub(crate) fn undo(&self, is_undone: impl Fn(&Path) -> bool) {
        for Leftover { path, reason, .. } in journal::undo(&self.0, is_undone) {
            let warning = format!("a schedule has changed {}, which could not be undone: {reason}", path.display());
            let file = File::options().create(true).append(true).open(self.0.with_file_name(WARNINGS));
            if file.and_then(|mut file| file.write_all((warning.replace('\n', " ") + "\n").as_bytes())).is_err() {
                eprintln!("warning: {warning}");
            }
        }
    }
}
