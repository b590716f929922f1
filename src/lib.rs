//! `delay` finds the bugs of async protocols that only appear under rare message orders and failures.
//!
//! Protocol code uses the modules here in place of tokio's: names and signatures are the same. Inside a `#[delay_test]` every
//! task, message, choice and timer is controlled, and schedules are searched. Each run of the test is a *controlled execution*.
//! Outside one, the same code runs on tokio.
//!
//! This test usually passes on tokio. `delay` finds the schedule in which the worker reads before the value is sent:
//!
//! ```rust,test_harness
//! use delay::{delay_test, sync::watch, task};
//!
//! // Without `expect`, the test fails and prints that schedule.
//! #[delay_test(expect = "fail")]
//! async fn configures_too_late() {
//!     let (config, current) = watch::channel(0);
//!     let worker = task::spawn(async move { *current.borrow() });
//!     config.send(1).ok();
//!     assert_eq!(worker.await.unwrap(), 1);
//! }
//! ```
//!
//! Run it with `cargo test` or `cargo delay test`. The [`guide`] goes on from there, and shows how to explore
//! [the tests you have](guide::tokio_tests) without changing them.
//!
//! Some items are tokio's or tokio-stream's own, and keep the examples of those crates. In such an example, write `delay::` for
//! `tokio::`, and `delay::tokio_stream::` for `tokio_stream::`.
//!
//! Without the default feature `controlled` the search is left out, and channels, locks and timers are tokio's own.
//!
//! A build without that feature differs in these ways:
//!
//! - `#[delay_test]` and `Checker` do not compile. `Payload`s, task names, `checkpoint`, `observe`, `sometimes!` and invariants
//!   compile and cost nothing.
//! - Monitors work in production as usual. `cargo delay check` needs the feature, because it finds observers through
//!   tests. Without it, `#[delay::observer]` does nothing, and is a compile error under `#[cfg(test)]`.
//! - The types of `delay::{sync, task, time}` are tokio's, so you can pass them to other crates. Only the items that
//!   spawn (`task::spawn`, `spawn_blocking`, `JoinSet`, `TaskTracker` and its token, `JoinSetStream`) wrap tokio's, so
//!   that a task belongs to its parent's node. A task from `tokio::spawn` belongs to no node.
//! - `task::Id::rank` is missing, and so are the names of futures that tokio leaves unnamed, such as `mpsc::Recv`.
#![warn(missing_docs)]

// Not `std`: beside `use delay::*` that name would make each `use std::..` ambiguous.
pub use delay_api::{
    checkpoint::{checkpoint, checkpoint_with},
    choose::{choose, fair_choose, fair_flip, flip},
    collections, inbox,
    invariant::{invariant, observe},
    join, linearizability,
    monitor::announce,
    net, node,
    payload::Payload,
    pin,
    random::{DelayRng, rng},
    record, select,
    sometimes::sometimes,
    std as stdlib, storage, sync,
    task::spawn,
    task_local, time, tokio_stream, tokio_util, try_join,
};
// rustdoc would name these modules `self` if they were exported as `task::{self, spawn}`. The attribute keeps rustfmt from merging them.
#[doc(inline)]
pub use delay_api::{invariant, monitor, task};
pub use delay_formats::settings::fault::{Faults, Time};
#[cfg(feature = "controlled")]
pub use delay_formats::{
    coverage::Coverage,
    settings::{
        Algorithm, Algorithm as Mode, Cache, End, Execution, Fingerprints, Granularity, Inputs, Panics, Reduction,
        Waiting,
    },
    trace::Trace,
    verdict::{Stop, Unsupported},
};
#[cfg(feature = "controlled")]
pub use delay_harness::harness::Checker;
#[cfg(feature = "controlled")]
pub use delay_harness::harness::{
    BeyondBound, Expect, Failure, Flavor, Inconclusive, Measured, Outcome, Report, conformance,
};
pub use delay_macros::{delay_test, observer, test};

/// Writing an explorer of your own.
///
/// Implement `Explorer`, and write `#[delay_test(explorer = MyExplorer::default())]` or call `Checker::check_with`. The search
/// clones and hashes your explorer, so the explorer must contain everything that decides the order, including any random generator.
/// Test it with `check_soundness`, which checks that repeated delays lead to every task that can run. If they do not, the search
/// misses executions.
///
/// By default, the search prefers running a task to injecting a fault. While your `Explorer::environment` returns
/// `Some(Process::FAULTS)`, it injects faults first, and nodes crash in the order of their names.
/// `examples/protocols/tests/protocols/crash_neighbours.rs` uses this to crash two servers as soon as a replication protocol has
/// finished its set-up.
#[cfg(feature = "controlled")]
pub mod explorer {
    pub use delay_core::{
        explorer::{Event, Explorer},
        ids::Process,
        soundness::{Unsound, check as check_soundness},
    };
}

#[cfg(feature = "inputs")]
pub use symbolic::{Sym, assume, input};

/// Inputs that stand for all their values: see [the guide](guide::symbolic_inputs).
#[cfg(feature = "inputs")]
pub mod symbolic {
    pub use delay_api::symbolic::*;
    pub use delay_macros::Input;
}

mod receive;
pub mod sans_io;

#[cfg(feature = "controlled")]
#[doc(hidden)]
#[path = "private.rs"]
pub mod __private;

/// What most tests and protocols need: `use delay::prelude::*;`.
pub mod prelude {
    pub use crate::{
        Faults, Payload, Time, announce, choose, delay_test, flip, inbox::Inbox, monitor::Monitor, net, node::Node,
        observe, receive, sometimes, sync, task, time,
    };
}

#[cfg(feature = "controlled")]
pub mod guide;

/// Compiles the README's programs.
#[cfg(all(doctest, feature = "controlled"))]
#[doc = include_str!("../README.md")]
pub mod readme {}
