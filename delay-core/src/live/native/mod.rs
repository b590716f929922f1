//! All of the engine's `unsafe`: stacks for tasks, threads that borrow, and a few looks below the standard library.
//!
//! Miri can neither switch stacks nor make system calls; `CONTRIBUTING.md` has the command for AddressSanitizer.

#![expect(unsafe_code, reason = "each use has its argument beside it")]

#[cfg_attr(
    all(target_os = "linux", target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")),
    path = "linux.rs"
)]
pub(crate) mod platform;
pub(crate) mod scope;
pub(crate) mod stack;
