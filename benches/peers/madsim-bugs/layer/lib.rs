//! madsim under the names of `delay`, as far as the clusters with a safety bug use them.
//!
//! Tasks, nodes, timers and random numbers are madsim's. Channels, locks and `select!` are tokio's, as in madsim-tokio.
//! `faults` says what goes wrong in a run, and `net` and `storage` say why they replace madsim's simulators.

mod faults;
mod input;
pub mod monitor;
pub mod net;
mod node;
mod run;
pub mod storage;

pub use faults::{Checker, Faults, Limits, Time};
pub use input::{Sym, assume, input};
pub use monitor::invariant;
pub use run::Outcome;
pub use std::collections;
pub use tokio::{select, sync};

pub mod prelude {
    pub use crate::{
        Faults,
        monitor::{Monitor, announce, observe},
        net::Payload,
        node::Node,
        sometimes, task, time,
    };
}

pub mod task {
    pub use crate::node::{spawn, spawn_named};
}

pub mod time {
    pub use madsim::time::{Duration, Instant, error::Elapsed, interval, sleep, sleep_until, timeout};

    pub fn timeout_at<F: Future>(deadline: Instant, future: F) -> impl Future<Output = Result<F::Output, Elapsed>> {
        timeout(deadline.saturating_duration_since(Instant::now()), future)
    }
}

/// Does nothing: neither side of the comparison is guided.
#[macro_export]
macro_rules! sometimes {
    ($condition:expr, $name:literal) => {
        let _ = $condition;
    };
}
