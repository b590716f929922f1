//! Lends the cores for which the run has no test to the tests that are still running.
//!
//! Each idle core is a file in the run's temporary directory. A test has a process of its own, and claims a core by locking its file.

use std::{
    fs::{self, File},
    ops::Range,
    path::Path,
};

const DIRECTORY: &str = "idle-cores";

/// A core that no other test can claim until this is dropped.
pub(crate) struct Core {
    _lock: File,
}

/// Says that the `cores` with these numbers stay idle for the rest of the run. An error only costs speed.
pub(crate) fn offer(scratch: &Path, cores: Range<usize>) {
    let directory = scratch.join(DIRECTORY);
    let _ = fs::create_dir(&directory);
    cores.for_each(|core| _ = File::create_new(directory.join(core.to_string())));
}

/// Takes back the offers of an earlier round.
pub(super) fn withdraw_all(scratch: &Path) {
    let _ = fs::remove_dir_all(scratch.join(DIRECTORY));
}

pub(crate) fn claim(scratch: &Path) -> Option<Core> {
    let mut files = fs::read_dir(scratch.join(DIRECTORY)).ok()?.filter_map(|entry| File::open(entry.ok()?.path()).ok());
    files.find(|file| file.try_lock().is_ok()).map(|file| Core { _lock: file })
}
