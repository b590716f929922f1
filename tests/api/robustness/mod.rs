//! Programs that do not behave: endless ones, uncontrolled ones, ones that panic where it hurts. Each must come to an
//! end, with a verdict that says what happened.

mod alike;
mod beginning;
mod causes;
mod edited;
mod endless;
mod ends;
mod explanations;
#[cfg(target_os = "linux")]
mod limits;
mod long_reports;
mod many;
mod memory;
mod orders;
mod panics;
mod pinned;
mod progress;
mod reports;
mod uncontrolled;
mod unseen;
mod withdrawn;
