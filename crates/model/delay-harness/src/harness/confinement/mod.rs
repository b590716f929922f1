//! Keeps the body of a `#[delay_test]` from changing the user's files. The body runs thousands of times, on several threads, and is
//! dropped halfway, so even a test that restores what it changes would lose files. Read `linux/mod.rs` first.
//!
//! Invariant: only the thread of a session is confined, and with it the threads and processes that it starts. The test's own thread
//! never is, so libtest, other tests and `Checker` are not affected.

#[cfg_attr(all(target_os = "linux", not(delay_portable)), path = "linux/mod.rs")]
mod platform;

use delay_formats::{trace::TestName, verdict::Violation};
pub(super) use platform::Confinement;
use std::path::Path;

/// How std and the C library word `EACCES`, and `EXDEV`, with which Landlock can refuse a rename or a link.
const REFUSALS: [&str; 6] =
    ["permissiondenied", "permission denied", "os error 13)", "crossesdevices", "cross-device link", "os error 18)"];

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
    let message = violation.to_string().to_lowercase();
    REFUSALS.iter().any(|refusal| message.contains(refusal))
}
