//! What programs can call and what comes of it: against tokio, under faults, with specifications, and when it is misused.

mod durable;
mod exact;
mod faults;
mod liveness;
mod readme_faults;
mod robustness;
mod shared_state;
mod specifications;
mod tokio_compat;
#[path = "../verdicts/mod.rs"]
mod verdicts;
