//! The API that protocol code calls: tasks, channels, locks and timers with tokio's paths and signatures, plus what tokio lacks,
//! such as networks, nodes and monitors. Internal: depend on `delay-test` instead.
//!
//! This crate holds the handles and the user's values, while `delay-core/src/world/` defines what each operation does. Inside a
//! *controlled execution*, which is one run of a test under the search, a handle's operations go to the World. Outside one, the
//! same types run on tokio. Read `backend.rs` first, which has that choice, then `sync/oneshot.rs` as a typical type.
//!
//! Without the feature `controlled` there is no choice: the files in `plain/` replace the controlled code, and the types of
//! `sync`, `task`, `time`, `tokio_util` and `tokio_stream` are tokio's own. This file replaces whole modules. A module that both
//! builds share in part keeps its controlled half in `controlled.rs`, and replaces that file at its own top.
//!
//! No feature removes the engine, because cargo unifies features across a build. Such a feature would break
//! `--all-features`, and the tests of every crate that is built together with a deployed one. With a feature that adds
//! code, the worst case is an unused engine.

#[cfg_attr(not(feature = "controlled"), path = "plain/backend.rs")]
pub(crate) mod backend;
pub mod checkpoint;
pub mod choose;
pub mod collections;
pub mod inbox;
#[cfg_attr(not(feature = "controlled"), path = "plain/invariant.rs")]
pub mod invariant;
#[cfg(feature = "controlled")]
pub mod joining;
pub mod linearizability;
pub mod monitor;
pub mod net;
pub mod node;
#[cfg(feature = "controlled")]
pub(crate) mod owned;
#[cfg_attr(not(feature = "controlled"), path = "plain/payload.rs")]
pub mod payload;
#[cfg(feature = "controlled")]
pub mod race;
pub mod random;
pub mod record;
// Whoever exports the macro `select!` also exports this module, which holds only the macro's internals.
#[cfg(feature = "controlled")]
#[doc(hidden)]
pub mod select;
pub mod sometimes;
#[cfg_attr(not(feature = "controlled"), path = "plain/std.rs")]
pub mod std;
pub mod storage;
#[cfg(feature = "inputs")]
pub mod symbolic;
#[cfg_attr(not(feature = "controlled"), path = "plain/sync.rs")]
pub mod sync;
#[cfg_attr(not(feature = "controlled"), path = "plain/task.rs")]
pub mod task;
#[cfg_attr(not(feature = "controlled"), path = "plain/time.rs")]
pub mod time;
#[cfg_attr(not(feature = "controlled"), path = "plain/tokio_stream.rs")]
pub mod tokio_stream;
#[cfg_attr(not(feature = "controlled"), path = "plain/tokio_util.rs")]
pub mod tokio_util;

use delay_formats::bug;
#[cfg(feature = "controlled")]
pub use joining::{join, try_join};
#[cfg(feature = "controlled")]
pub use select::select;
#[cfg(not(feature = "controlled"))]
pub use tokio::{join, select, try_join};
// `pin!` and `task_local!` need no control.
pub use tokio::{pin, task_local};
