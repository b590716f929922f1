//! Runs one test: reads its settings, replays its pins, searches, and then confirms, saves, minimises and reports a failure. Read
//! `test/mod.rs` first, then `plan/mod.rs` for the search and `session.rs` for what happens to a finding.
//!
//! This is the outermost layer of the model, so code here may print, allocate and fail. Nothing below it knows that a command
//! line tool exists. `tests/tidy/arrows.txt` lists the layers of this folder.
//!
//! Invariants: a test that is reported as passed has replayed its pins, and its coverage statement is true; a failure is saved
//! before it is minimised.

mod backtrace;
mod body;
mod bound;
mod checker;
mod checkpoint;
mod config;
mod confinement;
pub mod conformance;
mod digest;
pub mod failure;
mod fits;
mod inspect;
mod measure;
mod observe;
#[cfg(feature = "test-hooks")]
mod own_tests;
mod places;
mod plan;
mod quiet;
mod report;
mod schedule;
mod sentences;
mod session;
mod settings_text;
mod setup;
mod stepper;
mod test;
mod unconfined;
mod warn;
mod why;

pub use body::{Erased, Outcome};
pub use bound::BeyondBound;
pub use checker::Checker;
pub use config::{Expect, Flavor, Inconclusive};
pub use measure::Measured;
pub use observe::observe;
pub use plan::pin::{PinStatus, Tried};
pub use report::Report;
pub use session::Failure;
pub use setup::OwnExplorer;
pub use test::{Pin, Test, run};
