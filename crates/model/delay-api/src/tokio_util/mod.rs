//! The types of the crate `tokio-util` that the search has to control, such as `CancellationToken` and `TaskTracker`. They are
//! built on `delay`'s types, with tokio-util's names and signatures.
//!
//! Inside a controlled execution tokio-util's own types would be shared memory, whose contents would not be part of the state.
//! Outside one, a cancellation token and a task tracker are tokio-util's own.

// Read `cancellation.rs` first, as a typical type.

mod abort_on_drop;
mod cancellation;
pub mod future;
mod poll_semaphore;
mod poll_sender;
mod task_tracker;

/// Cancellation, and channels and semaphores for hand-written futures. Mirrors `tokio_util::sync`.
pub mod sync {
    pub use super::{
        cancellation::{
            CancellationToken, DropGuard, DropGuardRef, WaitForCancellationFuture, WaitForCancellationFutureOwned,
        },
        poll_semaphore::PollSemaphore,
        poll_sender::{PollSendError, PollSender},
    };
    // `ReusableBoxFuture` needs no control: it holds a future, and nothing that another task could see.
    pub use ::tokio_util::sync::ReusableBoxFuture;
}

/// Tasks that are waited for, or aborted, together. Mirrors `tokio_util::task`.
pub mod task {
    pub use super::{
        abort_on_drop::{AbortOnDrop, AbortOnDropHandle},
        task_tracker::TaskTracker,
    };

    /// Types around [`TaskTracker`].
    pub mod task_tracker {
        pub use crate::tokio_util::task_tracker::{
            TaskTracker, TaskTrackerToken, TaskTrackerWaitFuture, TrackedFuture,
        };
    }
}

/// Futures with a limit in time. Mirrors `tokio_util::time`.
pub mod time {
    pub use super::future::FutureExt;
}
