//! How the command ends: its exit codes, and the errors that stop it early.

pub(crate) mod code;
pub(crate) mod error;
