//! Searches that visit states or executions systematically.
//!
//! Reading order: `turns.rs` (how SES starts, pauses and ends), `ses.rs` (strata), `worker.rs` (Figure 5 of the paper), `trail.rs`, `walk.rs`.

mod audit;
pub mod cache;
pub mod concolic;
mod divide;
pub(crate) mod dpor;
mod frontier;
mod halt;
pub(crate) mod hybrid;
mod paths;
pub(crate) mod pb;
mod resume;
mod round;
mod ses;
mod trail;
pub(crate) mod turns;
pub mod visited;
mod walk;
pub(crate) mod window;
mod worker;
