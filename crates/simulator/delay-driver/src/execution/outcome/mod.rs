//! Parses what the calls of a generated race have returned into typed values, which `oracle/` compares. Start with `observed.rs`.

mod messages;
pub(crate) mod observed;
pub(crate) mod operations;
pub(crate) mod values;
