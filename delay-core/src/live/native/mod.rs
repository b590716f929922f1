//! All of the engine's `unsafe`: stacks for tasks, and a few looks below the standard library.
//!
//! This module knows nothing of the rest of the engine, and calls it through [`hooks::Handler`] alone.
//!
//! Miri can neither switch stacks nor make system calls; `CONTRIBUTING.md` has the command for AddressSanitizer.
#![expect(unsafe_code, reason = "each use has its argument beside it")]

pub mod hooks;
#[cfg_attr(can_interrupt, path = "linux/mod.rs")]
pub mod platform;
pub mod stack;
pub mod streams;
