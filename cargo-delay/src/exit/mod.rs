//! How the command ends: its exit codes, and the errors that stop the command early. Start with `code.rs`.

pub(crate) mod code;
pub(crate) mod error;
