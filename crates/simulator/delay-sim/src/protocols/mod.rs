//! Readers of the protocols that a test speaks. They keep no state of the execution, and only see bytes.

pub(crate) mod statements;
