//! Single executions: the choices of a state in the explorer's order, and ways to run, record and repeat a schedule.

pub mod cursor;
pub mod driven;
pub(crate) mod places;
pub mod restarts;
pub mod run;
pub(crate) mod run_on;
