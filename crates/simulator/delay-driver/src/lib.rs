//! Decides which schedules of an unchanged test the simulator runs, and minimises those that fail.
//!
//! This crate starts no process and reads no clock. It reaches the test only through [`driver::Runner`], which `cargo-delay`
//! implements with a test binary. Internal: use `cargo delay test` instead.
//!
//! Start with [`phases`]. Each module uses only those below it in this list:
//! - [`result`] words the `PASS` or `OPEN` of a test without a failure.
//! - [`phases`] runs all searches of a test: with random incidents, as it is written, and then under each harsher condition.
//! - [`suite`] divides further work among the tests of a run.
//! - [`pairs`] chooses the tests that share something, and runs them together.
//! - [`races`] makes scenarios of the calls that a test only runs one after another, and tries its commands.
//! - [`pins`] replays a saved schedule, and searches around it after an edit.
//! - `judge` decides whether a failed execution counts, and names its finding.
//! - [`survey`] runs the default schedule, and collects what the searches find.
//! - [`search`] runs the schedules that the strategies choose, and minimises one that fails.
//! - [`driver`] runs single schedules within a budget, and holds what all searches of a test share.
//! - `oracle` compares the outcome of racing calls with those of their serial orders, and the files after a trial with those of clean runs.
//! - [`risk`] lists the harsher conditions, and [`need`] what a test may have to be granted.
//! - [`execution`] holds what the simulator reports about one schedule.

pub mod driver;
pub mod execution;
mod judge;
pub mod need;
mod oracle;
pub mod pairs;
pub mod phases;
pub mod pins;
pub mod races;
pub mod result;
pub mod risk;
pub mod search;
pub mod suite;
pub mod survey;

#[cfg(test)]
mod tests;
