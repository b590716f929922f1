//! A `oneshot` that passes its request through a [`RaceLayer`].

use crate::layer::{RaceBody, RaceLayer};
use bytes::Bytes;
use http::{Request, Response};
use http_body::Body;
use std::{
    future,
    pin::Pin,
    task::{Context, Poll},
};
use tower_layer::Layer as _;
use tower_service::Service;

/// Import this in place of `tower::ServiceExt`, and `--race-requests` races the requests of every `oneshot` in the file.
///
/// axum's `Router` does not need it. The service gets the body of a request in one piece, and without trailers.
pub trait ServiceExt: Clone + Send + 'static {
    /// Waits until the service is ready, and calls it.
    fn oneshot<B, R>(
        self,
        request: Request<B>,
    ) -> impl Future<Output = Result<Response<RaceBody<R>>, Self::Error>> + Send
    where
        Self: Service<Request<B>, Response = Response<R>, Future: Send>,
        B: Body<Data = Bytes, Error: Send> + TryFrom<Vec<u8>> + Send + 'static,
        R: Body<Data = Bytes, Error: Send> + Send + 'static,
    {
        async { RaceLayer.layer(WithOwnBody(self)).call(request).await }
    }
}

impl<S: Clone + Send + 'static> ServiceExt for S {}

/// Gives a service the type of body that the test has sent.
#[derive(Clone)]
struct WithOwnBody<S>(S);

impl<S, B> Service<Request<RaceBody<B>>> for WithOwnBody<S>
where
    S: Service<Request<B>, Future: Send> + Clone + Send + 'static,
    B: Body<Data = Bytes, Error: Send> + TryFrom<Vec<u8>> + Send + 'static,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<S::Response, S::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<RaceBody<B>>) -> Self::Future {
        let (mut service, (head, body)) = (self.0.clone(), request.into_parts());
        Box::pin(async move {
            let body = body.into_original().await.expect("a body can be made from its own bytes");
            future::poll_fn(|context| service.poll_ready(context)).await?;
            service.call(Request::from_parts(head, body)).await
        })
    }
}
