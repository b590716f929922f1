//! The tests of a run: which tests the built binaries hold, and which of them the command line selects.

pub(crate) mod discover;
pub(crate) mod filter;
pub(crate) mod job;
pub(crate) mod partition;
pub(crate) mod trace_header;
