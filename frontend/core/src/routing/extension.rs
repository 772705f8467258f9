//! The layer that passes a value to handlers.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::extract::Request;
use axum::response::Response;
use axum::routing::Route;
use axum::routing::future::RouteFuture;
use http::Extensions;
use tower::{Layer, Service};

type Insert = dyn Fn(&mut Extensions) + Send + Sync;

/// Returns a layer that gives each request a clone of `value`, which handlers extract as `Extension<T>`.
pub fn extension<T: Clone + Send + Sync + 'static>(value: T) -> ExtensionLayer {
    let insert: Box<Insert> = Box::new(move |extensions| {
        extensions.insert(value.clone());
    });
    ExtensionLayer(insert.into())
}

/// The layer that [`extension`] returns.
#[derive(Clone)]
pub struct ExtensionLayer(Arc<Insert>);

impl Layer<Route> for ExtensionLayer {
    type Service = ExtensionService;

    fn layer(&self, route: Route) -> ExtensionService {
        let insert = Arc::clone(&self.0);
        ExtensionService { insert, route }
    }
}

/// A route behind an [`ExtensionLayer`].
#[derive(Clone)]
pub struct ExtensionService {
    insert: Arc<Insert>,
    route: Route,
}

impl Service<Request> for ExtensionService {
    type Response = Response;
    type Error = Infallible;
    type Future = RouteFuture<Infallible>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<Request>::poll_ready(&mut self.route, context)
    }

    fn call(&mut self, mut request: Request) -> Self::Future {
        (self.insert)(request.extensions_mut());
        self.route.call(request)
    }
}
