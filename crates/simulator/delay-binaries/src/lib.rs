//! Reads the files that the compiler has produced: their sections, symbols and source lines. Start with `code_map.rs`, which
//! tells whose code each function is. `names.rs` turns addresses into source lines.
//!
//! A test binary can have hundreds of thousands of symbols. This code is a crate of its own so that it can be optimised while
//! `cargo-delay` is not. Generic functions are compiled with their caller, so work that grows with the size of a file must not be generic.
//!
//! Internal: use `cargo delay test` instead.

pub mod code_map;
pub mod constants;
pub mod files;
pub mod hooks;
pub mod loading;
pub mod names;
pub mod own_code;
pub mod sometimes;
pub mod sources;
pub mod statics;
mod symbols;
pub mod unsafe_code;
