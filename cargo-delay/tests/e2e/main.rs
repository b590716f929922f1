//! The command end to end: the real `cargo-delay` on real packages that depend on this workspace.
//!
//! The packages are made from the sources in `fixtures/`, `../unchanged/` and `../watched/`, which are no modules of this crate.
//! The packages share one target directory, so that their dependencies are built once.
//! Nothing is downloaded: the lock file is this workspace's. The first run builds for a minute or two.
#![expect(clippy::unwrap_used, reason = "in a test a panic is a failure, as it should be")]

mod command;
mod model;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod simulator;
mod support;
