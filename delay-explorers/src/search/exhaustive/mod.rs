//! Searches that visit states or executions systematically. The main one is SES, *stratified exhaustive search*: it visits all states
//! within a bound on delays, and then raises the bound.
//!
//! Read `turns.rs` first (how SES starts, pauses and ends), then `ses.rs` (one bound after another) and `worker.rs` (the depth-first
//! search of one thread, Figure 5 of the FSE 2015 paper). `trail.rs` keeps a worker's path, and `walk.rs` moves along it.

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
