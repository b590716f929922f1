//! Searches that draw executions at random.

pub(crate) mod baselines;
pub(crate) mod guided;
pub(crate) mod incident;
pub(crate) mod parallel;
pub(crate) mod random;
pub(crate) mod ss;
pub(crate) mod swarm;
