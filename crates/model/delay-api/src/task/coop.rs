//! tokio's cooperative budget. Mirrors `tokio::task::coop`.

use delay_core::live::context;
use std::{
    pin::Pin,
    task::{Context, Poll},
};
pub use tokio::task::coop::*;

/// Spends a part of the budget, and yields if there is none left.
#[track_caller]
pub fn consume_budget() -> impl Future<Output = ()> {
    let turn = super::yield_now();
    async move {
        match context::with(|context| context.polling.spend()) {
            Some(true) => {}
            Some(false) => turn.await,
            None => tokio::task::coop::consume_budget().await,
        }
    }
}

/// Lets a future take all that is ready, however much that is.
pub fn unconstrained<F>(inner: F) -> Unconstrained<F> {
    Unconstrained { inner: tokio::task::coop::unconstrained(inner) }
}

pin_project_lite::pin_project! {
    /// Future of [`unconstrained`].
    #[must_use = "futures do nothing unless awaited"]
    pub struct Unconstrained<F> {
        #[pin]
        inner: tokio::task::coop::Unconstrained<F>,
    }
}

impl<F: Future> Future for Unconstrained<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        without_budget(|| self.project().inner.poll(cx))
    }
}

/// Polls futures that neither spend the budget nor wait for it. In tokio these are `Notified` and all that is built on it alone.
pub(crate) fn without_budget<R>(poll: impl FnOnce() -> R) -> R {
    let set = |to| context::with(|context| std::mem::replace(&mut context.polling.is_unconstrained, to));
    let before = set(true);
    let polled = poll();
    set(before == Some(true));
    polled
}
