//! The journal of what one execution changes in the user's files, which are all files outside the test's own `TMPDIR`.
//!
//! The simulator writes the journal (`record.rs`), and cargo-delay undoes the changes (`undo.rs`). So an execution can be undone even
//! if its process was killed. A journal is a directory with a log, and a copy of each file from before its first change.
//!
//! Invariant: a path is restored only while it is as the execution has left it. Otherwise another process has written there.

#[cfg(unix)]
mod log;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
pub(crate) mod record;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
#[cfg(unix)]
mod undo;

use std::path::{Path, PathBuf};
#[cfg(unix)]
pub use undo::undo;

/// Names the journal's directory for the simulator.
pub const JOURNAL_ENV: &str = "CARGO_DELAY_SIM_JOURNAL";

/// A path whose change could not be undone.
#[derive(Debug, PartialEq, Eq)]
pub struct Leftover {
    /// The canonical path.
    pub path: PathBuf,
    /// Why it could not be undone.
    pub reason: String,
    /// The path is a file that existed before and that another process writes too, such as a log. That seldom breaks a later test.
    pub is_shared_file: bool,
}

/// The file that lists the leftovers of all tests of a run, each path with a zero byte after it.
///
/// The path of a `journal` is `RUN/TEST/JOURNAL`, and the file is `RUN/leftovers`.
pub fn leftovers_file(journal: &Path) -> PathBuf {
    journal.ancestors().nth(2).unwrap_or(journal).join("leftovers")
}

/// The simulator does not run on this system, so no journal exists.
#[cfg(not(unix))]
pub fn undo(_journal: &Path, _is_undone: impl Fn(&Path) -> bool) -> Vec<Leftover> {
    Vec::new()
}
