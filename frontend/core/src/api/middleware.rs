use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use domain::{Access, Viewer};
use http::{HeaderValue, StatusCode, header};
use hyper::body::Body as _;

use crate::AppState;
use crate::admission::{Cost, Tenant};
use crate::api::ApiError;
use crate::auth::authenticate;
use crate::request::{Area, Peer, drain_body, observe, security_headers};

/// Wraps REST routes in authentication, admission control, metrics and JSON fallbacks.
pub fn with_middleware(
    routes: Router<Arc<AppState>>,
    state: &Arc<AppState>,
) -> Router<Arc<AppState>> {
    routes
        .fallback(|| async { ApiError::not_found() })
        .method_not_allowed_fallback(|| async {
            ApiError::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "this route does not take this method",
            )
        })
        .layer(from_fn_with_state(Arc::clone(state), identify))
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(state), Area("api")),
            observe,
        ))
}

/// Authenticates the request and stores its [`Viewer`] in the extensions.
async fn identify(
    State(state): State<Arc<AppState>>,
    mut request: Request,
    next: Next,
) -> Response {
    let peer = Peer::of(request.extensions());
    let mut response = match authenticate(&state, request.headers(), peer).await {
        // Every change needs an account, so anonymous request bodies are never parsed.
        Ok(Viewer::Anonymous) if !request.method().is_safe() => {
            let (parts, body) = request.into_parts();
            drain_body(&parts.headers, body, &state.runtime).await;
            ApiError::require(Access::SignIn).into_response()
        }
        Ok(viewer) => {
            let cost = Cost::of_request(request.uri().path(), request.body().size_hint().upper());
            let tenant = Tenant::of(&viewer, peer).named(request.headers());
            match state.requests.enter(tenant, cost).await {
                Ok(permit) => {
                    request.extensions_mut().insert(viewer);
                    permit.hold_until_sent(next.run(request).await)
                }
                Err(error) => {
                    let (parts, body) = request.into_parts();
                    drain_body(&parts.headers, body, &state.runtime).await;
                    ApiError::from(error).into_response()
                }
            }
        }
        Err(error) => {
            let (parts, body) = request.into_parts();
            drain_body(&parts.headers, body, &state.runtime).await;
            ApiError::from(error).into_response()
        }
    };
    // Responses depend on the viewer, so they must not be cached.
    let control = HeaderValue::from_static("private, no-store");
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, control);
    response
}
