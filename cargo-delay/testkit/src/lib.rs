//! Functions for ordinary tests that `cargo delay test` explores. This package needs no runtime.
//!
//! - [`race`] runs a few functions at the same time, and compares the outcome with those of the serial orders.
//! - [`directory_contents`] reads all files of a directory, for a race that changes files.
//! - [`operations!`] generates such races from a list of a type's operations.
//! - `RaceLayer` and `ServiceExt`, with the feature `tower`, show `--race-requests` the requests of any tower service.
//! - [`check_command`] kills a closure, fills its disk and races it with a copy, and compares the files that it leaves.
//! - [`crash_test`] cuts the power during a workload, and [`faults`] allows other faults.
//! - The module `linearizability`, with the feature of that name, checks what the clients of a service have seen.
//! - An [`invariant`] checks the values that tasks [`observe`], while the test runs.
//! - [`sometimes!`] demands that some schedule reaches a line.
//!
//! Under plain `cargo test`, all calls run one after another, and no fault happens.

mod command;
mod conditions;
mod controls;
mod crash_test;
mod directory;
#[cfg(feature = "tower")]
mod held;
mod invariants;
#[cfg(feature = "tower")]
mod layer;
#[cfg(feature = "linearizability")]
pub mod linearizability;
#[cfg(feature = "tower")]
mod oneshot;
mod operations;
mod race;
mod scenario;
#[cfg_attr(not(feature = "tower"), expect(dead_code, reason = "some functions are only for the layer"))]
mod simulator;

pub use command::check_command;
pub use controls::{Fault, drift, end_faults, explore_from_here, faults, is_explored, limit_outages, skew};
pub use crash_test::{Progress, crash_test};
pub use directory::{DirectoryContents, directory_contents};
pub use invariants::{Observed, invariant, observe};
#[cfg(feature = "tower")]
pub use layer::{RaceBody, RaceLayer, RaceService};
#[cfg(feature = "tower")]
pub use oneshot::ServiceExt;
pub use operations::Operations;
pub use race::{Callers, Calls, IntoCalls, Race, blocking, cancellable, in_turn, may_fail, race};
pub use scenario::block_on;

/// For this package's macros, and for `delay-tokio`.
#[doc(hidden)]
pub mod __private {
    pub use crate::{
        operations::{Argument, Operation, operations, run_list},
        simulator::call,
    };

    /// The modules that make the calls of a race. The command compiles them into its copies of web frameworks, in edition 2021.
    pub const CALLER_SOURCE: &str = concat!(
        "pub(crate) mod held {\n",
        include_str!("held.rs"),
        "} pub(crate) mod scenario {\n",
        include_str!("scenario.rs"),
        "} pub(crate) mod simulator {\n",
        include_str!("simulator.rs"),
        "}"
    );

    /// The same for the tower layer.
    pub const LAYER_SOURCE: &str = concat!("pub(crate) mod layer {\n", include_str!("layer.rs"), "}");
}
