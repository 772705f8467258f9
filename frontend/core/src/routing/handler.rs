//! Routes for one method. Combine those of a path with `merge`.

use std::sync::Arc;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use axum::routing::{MethodFilter, MethodRouter};
use runtime::BoxFuture;

/// The future that axum makes of every `async fn` with extractors.
pub type ResponseFuture = BoxFuture<'static, Response>;

type Call<S> = dyn Fn(Request, S) -> ResponseFuture + Send + Sync;

/// A handler without its type.
#[derive(Clone)]
pub(super) struct BoxedHandler<S>(Arc<Call<S>>);

impl<S: Clone + Send + Sync + 'static> BoxedHandler<S> {
    pub(super) fn new<T>(handler: impl Handler<T, S, Future = ResponseFuture>) -> Self {
        let call: Box<Call<S>> =
            Box::new(move |request, state| handler.clone().call(request, state));
        Self(call.into())
    }

    pub(super) fn on(self, method: MethodFilter) -> MethodRouter<S> {
        axum::routing::on(method, self)
    }
}

impl<S: Clone + Send + Sync + 'static> Handler<(), S> for BoxedHandler<S> {
    type Future = ResponseFuture;

    fn call(self, request: Request, state: S) -> ResponseFuture {
        self.0(request, state)
    }
}

macro_rules! methods {
    ($($name:ident $method:ident),*) => {$(
        #[doc = concat!("Routes ", stringify!($method), " requests to a handler.")]
        pub fn $name<T, S: Clone + Send + Sync + 'static>(
            handler: impl Handler<T, S, Future = ResponseFuture>,
        ) -> MethodRouter<S> {
            BoxedHandler::new(handler).on(MethodFilter::$method)
        }
    )*};
}

methods!(get GET, head HEAD, post POST, put PUT, patch PATCH, delete DELETE);

/// Routes requests of every method to a handler.
pub fn any<T, S: Clone + Send + Sync + 'static>(
    handler: impl Handler<T, S, Future = ResponseFuture>,
) -> MethodRouter<S> {
    axum::routing::any(BoxedHandler::new(handler))
}
