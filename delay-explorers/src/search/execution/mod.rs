//! Runs, records and repeats single executions for the searches. Read `run.rs` first, which runs one schedule, then `cursor.rs`, which
//! lists the choices of a state in the explorer's order.

pub mod cursor;
pub mod driven;
pub(crate) mod places;
pub mod restarts;
pub mod run;
pub(crate) mod run_on;
