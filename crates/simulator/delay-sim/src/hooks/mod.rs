//! The entry points that instrumented code calls: LLVM's hooks for atomic operations and plain accesses, the hooks in tokio, and the
//! functions behind `delay-testkit`. Start with `atomics.rs`, and then read `tokio.rs`.
//!
//! The callers are compiled by the same toolchain against the signatures here. Outside a simulation, each function does nothing
//! but the atomic operation that it stands for.
#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]

mod atomics;
mod commands;
mod controls;
mod libraries;
mod plain;
mod races;
mod script;
mod slice;
mod timers;
mod tokio;
mod tsan;

use atomics::{on_atomic, on_atomic_in_std, on_compiler_fence, on_fence};
