//! The types of a test's settings, which traces and reports also use. Read `search.rs` first (how to search), then `execution.rs`
//! (how one execution runs) and `fault.rs` (which faults may happen).

mod algorithm;
mod error;
mod execution;
pub mod fault;
mod search;
pub(crate) mod shard;
pub mod splits;
mod words;

pub use algorithm::{Algorithm, Family};
pub use error::{ConfigError, either};
pub use execution::{Clocks, End, Fates, Granularity, Inputs, Panics, Premises, Waiting};
pub use search::{Cache, Delta, Execution, Fingerprints, Limits, Plan, Reduction, Settings};
pub use shard::Shard;
pub use words::{Delivery, Keeps};
