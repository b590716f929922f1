//! All of tokio, and the module [`delay`] for tests with several hosts, crashes and other faults.
//!
//! With `tokio = { package = "delay-tokio", .. }` in a manifest, `cargo delay test` explores the package's ordinary tests, even beside `#[delay_test]`s.
//! Every other build gets tokio's own types and code.

pub mod delay;
#[cfg(feature = "rt-multi-thread")]
mod start;

pub use delay_testkit::sometimes;
pub use tokio::*;
