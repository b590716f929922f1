//! The items that the expansions of the macros call. They are not public API, and may change with any release.

use delay_api::record::Observer;
use delay_core::explorer::Explorer;
pub use delay_explorers::known_explorer;
pub use delay_formats::protocol::Record;
pub use delay_harness::harness::Pin;
use delay_harness::harness::{self, Erased, Outcome, Test};
pub use insta;
use std::{future::Future, hint::black_box};

/// Runs a test with an explorer chosen by name.
pub fn run<const N: usize, F, Fut>(
    meta: &'static Record<N>,
    record: &str,
    manifest_dir: &str,
    checker: crate::Checker,
    pin: impl Fn(&Pin<'_>) + Sync,
    body: F,
) where
    F: Fn() -> Fut + Send + Sync,
    Fut: Future,
    Fut::Output: Outcome,
{
    // Keeps the link-section record of a test that is linked in.
    black_box(meta);
    let test = Test { record, manifest_dir, own_explorer: None };
    harness::run(&test, &checker, &pin, &Erased(&body));
}

/// Runs a test with an explorer of the user's own.
pub fn run_with<const N: usize, E, F, Fut>(
    meta: &'static Record<N>,
    record: &str,
    manifest_dir: &str,
    checker: crate::Checker,
    pin: impl Fn(&Pin<'_>) + Sync,
    make: impl Fn(u64) -> E + Sync,
    body: F,
) where
    E: Explorer,
    F: Fn() -> Fut + Send + Sync,
    Fut: Future,
    Fut::Output: Outcome,
{
    black_box(meta);
    let test = Test { record, manifest_dir, own_explorer: Some(&make) };
    harness::run(&test, &checker, &pin, &Erased(&body));
}

/// Checks recordings, if cargo-delay asks for it.
pub fn observe<const N: usize>(meta: &'static Record<N>, record: &str, make: fn() -> Observer) {
    black_box(meta);
    harness::observe(record, make);
}
