//! Gives a test another temporary directory if the usual one contains the user's files, and so is not writable.
#![expect(unsafe_code, reason = "only the environment can name the temporary directory")]

use super::Confined;
use std::env;
use tempfile::TempDir;

/// Creates a directory, and sets `TMPDIR` to it. `None` if other tests share the process, and with it the variable.
pub(super) fn create(test: &Confined<'_>) -> Option<TempDir> {
    let directory = test.is_alone.then(|| TempDir::with_prefix("delay-"))?.ok()?;
    // SAFETY: no other test runs in this process, the body has not begun, and libtest's thread only waits for this one.
    unsafe { env::set_var("TMPDIR", directory.path()) };
    Some(directory)
}
