//! Reads what the calls of an execution have returned into typed values, which the oracle compares.

mod messages;
pub(crate) mod observed;
pub(crate) mod operations;
pub(crate) mod values;
