//! Decides whether a failed execution counts, and names its finding. Start with `set_aside.rs`.

pub(crate) mod finding_names;
mod guards;
mod rechecks;
mod serial;
mod set_aside;
pub(crate) mod trials;
