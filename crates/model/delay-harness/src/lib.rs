//! Runs one test of `delay` from start to end. Internal: depend on `delay-test` instead.
//!
//! Nothing here runs at every step, so debug builds do not optimise it.

pub mod harness;
pub mod replay;

use delay_formats::bug;
