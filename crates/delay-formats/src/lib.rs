//! The data types that the parts of `delay` share: settings, results, and their formats on disk and between processes.
//!
//! This crate holds no engine, so the command and deployed programs can depend on it. Internal: depend on `delay-test` instead.
//!
//! Read `event/mod.rs` first (what happens in an execution), then `verdict/mod.rs` (how it fails) and `trace/mod.rs` (how it is
//! saved).
//!
//! Debug builds do not optimise this crate. What the engine calls at every step is `#[inline]`, and so compiled with the engine.

#[cfg(feature = "results")]
pub mod coverage;
pub mod event;
pub mod hash;
pub mod limits;
pub mod linearizability;
pub mod memory;
pub mod numbers;
#[cfg(feature = "results")]
pub mod overrides;
#[macro_use]
pub mod panics;
pub mod profile;
#[cfg(feature = "results")]
pub mod protocol;
#[cfg(feature = "deployed")]
pub mod recording;
#[cfg(feature = "results")]
pub mod report;
pub mod settings;
#[cfg(feature = "settings-file")]
pub mod settings_file;
pub mod shape;
pub mod shrink;
pub mod site;
#[cfg(feature = "deployed")]
pub mod store;
#[cfg(feature = "results")]
pub mod symptom;
#[cfg(feature = "results")]
pub mod trace;
#[cfg(feature = "results")]
pub mod verdict;
#[cfg(feature = "results")]
pub mod watched;
#[cfg(feature = "results")]
pub mod wording;
