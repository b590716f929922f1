//! Decides which schedules of an unchanged test the simulator runs, and minimises those that fail.
//!
//! This crate starts no process and reads no clock. It reaches the test only through [`driver::Runner`], which `cargo-delay`
//! implements with a test binary. Internal: use `cargo delay test` instead.
//!
//! Start with `phases.rs`. The modules, from the top down:
//! - [`phases`] searches the test as it is written, and then under each harsher condition. A [`survey::Survey`] collects the results.
//! - `incident_search.rs` runs [`random_incidents`], which come first in a test that allows faults. [`fault_counts`] keeps the tally of all injected faults.
//! - [`races`] makes scenarios of the calls that a test only runs one after another. `serial.rs` judges their outcomes.
//! - [`search`] runs the schedules of one phase, which the [`strategies`] choose. `allowance.rs` says how many those are, and
//!   [`shares`] divides the time.
//! - [`alone`] measures one strategy in place of those searches.
//! - `set_aside.rs` decides whether a failure counts, and [`excuse`] keeps the tally of those that do not.
//! - `naming.rs` names findings, and [`accepted`] holds those that the user has accepted.
//! - [`minimise`] shrinks a failing schedule and confirms that it repeats. [`neighbour`] finds a passing one beside it.
//! - [`incident`] replays a saved schedule, and searches around it after an edit.
//! - `distinct.rs` lets a search go on past the failures that have been reported, which `signature.rs` tells apart.
//! - `shortcuts.rs` confirms what has failed in a fork, on a further core or in the fast build ([`execution::Shortcut`]).
//! - For a test without a failure, `checks.rs` finds the requested checks that did not run, and [`statement`] words the `PASS` or `OPEN`.

pub mod accepted;
mod allowance;
pub mod alone;
pub mod budget;
mod checks;
pub mod contrast;
mod distinct;
pub mod driver;
pub mod excuse;
pub mod execution;
pub mod fault_counts;
mod guards;
pub mod incident;
mod incident_search;
pub mod minimise;
pub mod mismatch;
mod names;
mod naming;
pub mod neighbour;
mod oracle;
mod outcome;
pub mod outside;
pub mod phases;
pub mod races;
pub mod random_incidents;
mod rechecks;
pub mod risk;
pub mod search;
mod seen;
mod serial;
mod set_aside;
pub mod shares;
mod shortcuts;
mod signature;
pub mod statement;
pub mod strategies;
pub mod survey;

#[cfg(test)]
mod tests;
