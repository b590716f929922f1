//! Keeps the body of a `#[delay_test]` from changing the user's files. The body runs thousands of times, on several threads, and is
//! dropped halfway, so even a test that restores what it changes would lose files. Read `linux/mod.rs` first.
//!
//! Invariant: only the thread of a session is confined, and with it the threads and processes that it starts. The test's own thread
//! never is, so libtest, other tests and `Checker` are not affected.

#[cfg_attr(all(target_os = "linux", not(delay_portable)), path = "linux/mod.rs")]
mod platform;

use delay_formats::{settings_file::shows_refused_change, trace::TestName, verdict::Violation};
pub(super) use platform::Confinement;
use std::path::Path;

/// The test that is to be confined.
#[cfg_attr(not(all(target_os = "linux", not(delay_portable))), expect(dead_code, reason = "no test is confined"))]
pub(super) struct Confined<'a> {
    pub(super) name: &'a TestName,
    /// The directory of its package.
    pub(super) package: &'a Path,
    pub(super) target: &'a Path,
    /// No other test runs in this process.
    pub(super) is_alone: bool,
    pub(super) warn: &'a dyn Fn(String),
}

/// Whether the message of a failure shows an error that the confinement may have caused.
pub(super) fn may_have_caused(violation: &Violation) -> bool {
    shows_refused_change(&violation.to_string())
}
