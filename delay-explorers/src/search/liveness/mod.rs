//! Finds failures of executions that go on for ever. Read `dead_end.rs` first, for hangs during which other tasks keep running.
//! `lasso/mod.rs` finds loops in which a monitor waits for ever, and `hang.rs` finds a test body that returns in no schedule.

pub mod dead_end;
pub(crate) mod detector;
pub mod ending;
pub mod hang;
pub(crate) mod lasso;
mod timing;
