//! Searches that visit states or executions systematically.
//!
//! Reading order: `ses.rs` (strata), `worker.rs` (Figure 5 of the paper), `trail.rs`, `walk.rs`.

mod audit;
pub mod cache;
pub mod concolic;
mod divide;
pub(crate) mod dpor;
mod frontier;
mod halt;
pub(crate) mod hybrid;
mod paths;
mod resume;
pub(crate) mod round;
pub(crate) mod ses;
mod trail;
pub mod visited;
mod walk;
mod worker;
