//! Parsers for the protocols that a test speaks with real servers: PostgreSQL and Redis. Start with `statements/mod.rs`.
//! The parsers only see bytes, and keep no state of the execution.

pub(crate) mod statements;
