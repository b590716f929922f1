//! Live execution: polls the program's real futures, on one thread, in the order that the search and the World decide.
//!
//! Read `run/mod.rs` first, which has the executor, [`Live`]. Then read `task/mod.rs` for the side that a task sees.
//!
//! | layer | job |
//! |---|---|
//! | `native` | the platform: stacks, signals, libc and the compiler's hooks. It knows nothing of the engine. |
//! | `task` | what the code of a task sees while it is polled: its [`context`], and the ops that it performs there |
//! | `memory` | std's locks, atomics and waits as further ops |
//! | `run` | [`Live`], which polls the tasks step by step, and what searches and reports ask of it |
//!
//! Each layer uses only those before it. Other crates use the names below.
//!
//! The search has a thread of its own, from which the program cannot reach the caller's runtime. A raw `tokio::spawn`
//! therefore fails with a hint instead of escaping the search.

mod memory;
pub mod native;
mod run;
mod task;

pub use memory::{guards, is_watched, statics, symbol_bytes};
pub use native::streams;
pub use run::{
    Footprint, GaveUp, Live, Options, Status, has_body_timed_out, has_ever_returned, has_restarted_timer, last_access,
    learnt_bytes, mechanism, milestone, monitor_explanation, objector, relies_on_waker, take_paths_to_conditions,
    withhold,
};
pub use task::{
    body::{Body, BodyFuture, Effort, Make},
    context::{self, Unwound},
    event, handle, inputs, leaf, monitors, narrate, observed, panics, point, prints, showing, sometimes, spin, traced,
};
