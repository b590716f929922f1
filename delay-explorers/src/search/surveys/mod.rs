//! Runs a few executions, separately from the search, to learn where the search must be able to interrupt a task.
//!
//! At first a task runs from one await to the next in one step. A *split* ends such a step earlier
//! (`delay-core/src/world/assume/splits.rs`). A *survey* is a few random executions that show which splits a program needs, and which it
//! must not get. Read `scout.rs` first, which runs surveys, then `retrace.rs`, which reproduces a finding after splits were added.

pub mod retrace;
pub mod scout;
mod script;
