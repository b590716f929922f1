//! Seeing that the connection to another endpoint broke.

use super::{Address, Endpoint, Side};
use delay_formats::site::Site;
use std::{
    future::poll_fn,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio_util::sync::CancellationToken;

impl<M> Endpoint<M> {
    /// Completes once the connection to `peer` has broken: its node crashed, or a partition came between the two.
    /// A partial partition breaks the connection even if it cuts only one direction.
    ///
    /// The future watches from this call, not from its first poll, and also completes if the peer is back by then. So call this
    /// method before sending a request. A connection that is broken already counts; one that was never made does not. Messages
    /// that the peer sent before may still arrive. A message that is lost by `faults(drop = ..)`, or a dropped endpoint, breaks
    /// nothing.
    ///
    /// # Panics
    /// If the address belongs to another network.
    #[track_caller]
    pub fn disconnected(&self, peer: Address) -> impl Future<Output = ()> + Send + use<M> {
        let side = match &self.network.inner.side {
            Side::Controlled(network) => Side::Controlled(network.watch(peer, Site::caller())),
            Side::Tokio(deployed) => Side::Tokio(deployed.connection(peer).token().clone()),
        };
        async move {
            match &mut { side } {
                Side::Controlled(watching) => poll_fn(|cx| watching.poll(cx)).await,
                Side::Tokio(token) => token.cancelled().await,
            }
        }
    }
}

/// The latest connection to a deployed endpoint or node.
#[derive(Clone, Default)]
pub(super) struct Connection(Arc<Mutex<CancellationToken>>);

impl Connection {
    fn token(&self) -> MutexGuard<'_, CancellationToken> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn open(&self) {
        let mut token = self.token();
        if token.is_cancelled() {
            *token = CancellationToken::new();
        }
    }

    pub(super) fn close(&self) {
        self.token().cancel();
    }
}
