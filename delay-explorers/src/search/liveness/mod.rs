//! Failures of executions that go on for ever: fair loops, dead ends, and a body that never returns.

pub mod dead_end;
pub(crate) mod detector;
pub mod ending;
pub mod hang;
pub(crate) mod lasso;
mod timing;
