//! Runs one `#[delay_test]` from start to end. Internal: depend on `delay-test` instead.
//!
//! Read `harness/mod.rs` first: that module takes a test from its settings to its verdict. `replay` minimises and explains a failure.
//!
//! Nothing here runs at every step, so debug builds do not optimise this crate.

pub mod harness;
pub mod replay;

use delay_formats::bug;
