//! The simulator: runs an ordinary test binary under one schedule at a time, and controls its threads, tasks, clocks and I/O.
//! `ARCHITECTURE.md` describes the layers and a run. Start with `wire/schedule.rs`, and then read `scheduler/mod.rs`.
//!
//! `cargo delay test` builds this crate as a shared library and links it into each test binary. There it preloads itself, and
//! receives every atomic operation, the calls of libc that wait or reach outside, and tokio's tasks.
//! cargo-delay and its driver use only the public modules and [`SOURCES`].

pub mod access;
pub mod http;
pub mod places;
pub mod procfs;
pub mod scenario;
mod text;
pub mod wire;
pub mod words;

// The safe layers. The unit tests compile these.
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
mod catalogue;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
mod devices;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
mod history;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, unused_imports, reason = "the unsafe layers are left out"))]
mod kernel;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
mod memory;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
mod protocols;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
mod report;
#[cfg(all(any(feature = "simulator", test), target_os = "linux"))]
#[cfg_attr(not(feature = "simulator"), expect(dead_code, reason = "the unsafe layers are left out"))]
mod scheduler;

// The unsafe layers. The unit tests leave them out, because their functions would replace those of libc in the test process.
#[cfg(all(feature = "simulator", target_os = "linux"))]
#[expect(invalid_runtime_symbol_definitions, reason = "`open` takes its variadic mode as a fixed argument")]
#[expect(suspicious_runtime_symbol_definitions, reason = "`exit` is declared with `()`, although it never returns")]
mod calls;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod hooks;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod loader;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod machine;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod real;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod server;
#[cfg(all(feature = "simulator", target_os = "linux"))]
mod turns;

/// The paths below `src` and the texts of this crate, as `build.rs` has found them.
#[cfg(feature = "sources")]
pub const SOURCES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/sources.rs"));
