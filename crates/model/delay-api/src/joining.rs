//! tokio's `join!` and `try_join!`, with the user's line for each wait. tokio polls the futures from a file of its own, so a report
//! could not tell where the task waits.

use crate::task::JoinHandle;
// Exported macros live at the root of their crate.
pub use crate::{delay_join as join, delay_try_join as try_join};
use delay_core::live::{context, narrate::Await};
use delay_formats::site::Site;
use std::{
    pin::Pin,
    task::{Context, Poll},
};

/// Waits for all of several futures in one task, and returns their outputs, like tokio's `join!`.
#[macro_export]
macro_rules! delay_join {
    (@with $join:ident biased; $($future:expr),* $(,)?) => {
        $crate::select::tokio::$join!(biased; $($crate::delay_join!(@branch $future)),*)
    };
    (@with $join:ident $($future:expr),* $(,)?) => {
        $crate::select::tokio::$join!($($crate::delay_join!(@branch $future)),*)
    };
    // A method of the type wins over that of a trait, which is how a macro can tell one type from all others.
    (@branch $future:expr) => {
        $crate::joining::Branch::new($future).classified_by(|branch| {
            #[allow(unused_imports, reason = "a handle has its own method")]
            use $crate::joining::AnyBranch as _;
            branch.is_handle()
        })
    };
    ($($futures:tt)*) => { $crate::delay_join!(@with join $($futures)*) };
}

/// Waits for all of several futures in one task, or for the first that returns an error, like tokio's `try_join!`.
#[macro_export]
macro_rules! delay_try_join {
    ($($futures:tt)*) => { $crate::delay_join!(@with try_join $($futures)*) };
}

pin_project_lite::pin_project! {
    /// One future of a `join!`.
    #[doc(hidden)]
    #[derive(Debug)]
    pub struct Branch<F> {
        #[pin]
        future: F,
        site: Site,
        is_handle: bool,
    }
}

/// Gives `is_handle` to the branches that are not the handle of a task.
#[doc(hidden)]
pub trait AnyBranch {
    /// Whether the future is the handle of a task.
    fn is_handle(&self) -> bool {
        false
    }
}

impl<F> AnyBranch for Branch<F> {}

impl<T> Branch<JoinHandle<T>> {
    /// Whether the future is the handle of a task.
    pub fn is_handle(&self) -> bool {
        true
    }
}

impl<F> Branch<F> {
    /// The branch of the macro that calls this function.
    #[track_caller]
    pub fn new(future: impl IntoFuture<IntoFuture = F>) -> Self {
        Self { future: future.into_future(), site: Site::caller(), is_handle: false }
    }

    /// Records whether the future is a handle. Only the macro knows its type.
    #[must_use]
    pub fn classified_by(self, is_handle: impl FnOnce(&Self) -> bool) -> Self {
        Self { is_handle: is_handle(&self), ..self }
    }
}

impl<F: Future> Future for Branch<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        let _await = Await::at(*this.site);
        let mark = |is_polled| this.is_handle.then(|| context::with(|it| it.polling.is_joining_handle = is_polled));
        mark(true);
        let output = this.future.poll(cx);
        mark(false);
        output
    }
}
