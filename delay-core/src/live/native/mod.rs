//! All of the engine's `unsafe` code: a stack for each poll, so that a task can pause anywhere, and hooks that see what a task does below
//! the standard library. Read `stack.rs` first, then `hooks.rs`.
//!
//! This module knows nothing of the rest of the engine, and calls the engine only through [`hooks::Handler`].
//!
//! Miri can neither switch stacks nor make system calls; `CONTRIBUTING.md` has the command for AddressSanitizer.
#![expect(unsafe_code, reason = "each use has its argument beside it")]

pub mod hooks;
#[cfg_attr(can_interrupt, path = "linux/mod.rs")]
pub mod platform;
pub mod stack;
pub mod streams;
