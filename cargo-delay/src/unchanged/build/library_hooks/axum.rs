//! Not part of this crate: in the copy of axum, it passes the requests of every `Router` through a `RaceLayer`.

use super::layer::{RaceBody, RaceLayer};
use crate::{
    Router,
    body::Body,
    routing::{Route, future::RouteFuture},
};
use http::Request;
use std::convert::Infallible;
use tower_layer::Layer;
use tower_service::Service;

impl Router {
    pub(crate) fn __delay_call(&self, request: Request<Body>) -> RouteFuture<Infallible> {
        let mut router = self.clone();
        let inner = move |request: Request<RaceBody<Body>>| router.call_with_state(request.map(Body::new), ());
        Route::new(RaceLayer.layer(tower::service_fn(inner))).call(request)
    }
}
