//! The words in which tests are configured, and which traces and reports repeat.

mod algorithm;
mod error;
mod execution;
pub mod fault;
mod search;
pub(crate) mod shard;
pub mod splits;
mod words;

pub use algorithm::{Algorithm, Mode};
pub use error::{ConfigError, either};
pub use execution::{Clocks, End, Fates, Granularity, Inputs, Panics, Premises, Waiting};
pub use search::{Cache, Delta, Execution, Fingerprints, Limits, Plan, Reduction, Settings};
pub use shard::Shard;
pub use words::{Delivery, Keeps};
