//! Futures as they are handed to tokio.
//!
//! Each `spawn` is compiled for both sides, and tokio's is over a hundred functions for each type of future: up to half of a test's code,
//! which no test runs. So a debug build gives tokio a box. A release build gives it the future.

#[cfg(debug_assertions)]
use std::pin::Pin;

#[cfg(debug_assertions)]
pub(super) fn sendable<F: Future + Send + 'static>(future: F) -> Pin<Box<dyn Future<Output = F::Output> + Send>> {
    Box::pin(future)
}

#[cfg(debug_assertions)]
pub(super) fn local<F: Future + 'static>(future: F) -> Pin<Box<dyn Future<Output = F::Output>>> {
    Box::pin(future)
}

#[cfg(not(debug_assertions))]
pub(super) use std::convert::{identity as local, identity as sendable};
