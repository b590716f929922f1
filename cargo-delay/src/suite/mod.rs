//! Finds the tests in the built binaries, and keeps those that the command line selects. Start with `discover.rs`.

pub(crate) mod discover;
pub(crate) mod filter;
pub(crate) mod job;
pub(crate) mod partition;
pub(crate) mod trace_header;
