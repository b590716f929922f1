//! Searches that run randomly drawn executions, called *samples*. Read `random.rs` first, the simplest, then `ss.rs`, which puts a few
//! delays at random steps. `parallel.rs` spreads the samples over threads.

pub(crate) mod baselines;
pub(crate) mod guided;
pub(crate) mod incident;
pub(crate) mod parallel;
pub(crate) mod random;
pub(crate) mod ss;
pub(crate) mod swarm;
