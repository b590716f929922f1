//! Words the result of a test that has no failure. Start with `statement.rs`.

pub(crate) mod checks;
pub mod statement;
