use std::sync::Arc;

use axum::Router;
use axum::body::{Body, HttpBody as _};
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use domain::audit::Actor;
use domain::{Access, Viewer};
use futures_util::{StreamExt, stream};
use http::{HeaderValue, StatusCode, header};
use tokio::sync::Mutex;

use crate::AppState;
use crate::admission::{Cost, Permit, Tenant};
use crate::api::{ApiError, caller};
use crate::backpressure::is_held_api_request;
use crate::limits::{FILES_JSON_BYTES, JSON_BYTES};
use crate::request::{Area, BodyStream, Peer, drain_body, observe, security_headers};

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
        .layer(map_response(rejection_as_json))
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
    let viewer = match request.extensions_mut().remove() {
        Some(super::SignedViewer(viewer)) => Ok(viewer),
        None => caller::viewer(&state, request.uri(), request.headers(), peer).await,
    };
    let tenant =
        Tenant::of(viewer.as_ref().unwrap_or(&Viewer::Anonymous), peer).named(request.headers());
    let rate = match request.uri().path() {
        "/rate_limit" => Ok(state.rate_limits.status(tenant)),
        _ => state.rate_limits.count(tenant),
    };
    let admitted = match (viewer, rate) {
        (Err(error), _) => Err(error),
        (_, Err(limited)) => Err(limited.into()),
        (Ok(viewer), Ok(status)) => {
            request.extensions_mut().insert(status);
            admit(&state, &viewer, tenant, &mut request)
                .await
                .map(|permit| (viewer, permit))
        }
    };
    let mut response = match admitted {
        Ok((viewer, permit)) => {
            let actor = Actor::new(&viewer, Some(peer.0));
            request.extensions_mut().insert(viewer);
            permit.hold_until_sent(actor.scope(run_and_drain(&state, request, next)).await)
        }
        Err(error) => {
            let (parts, body) = request.into_parts();
            drain_body(&parts.headers, body, &state.runtime).await;
            error.into_response()
        }
    };
    match rate {
        Ok(status) => status.set_headers(response.headers_mut()),
        Err(limited) => limited.set_headers(response.headers_mut()),
    }
    // Responses depend on the viewer, so they are not cached unless the handler allows it.
    let control = HeaderValue::from_static("private, no-store");
    response
        .headers_mut()
        .entry(header::CACHE_CONTROL)
        .or_insert(control);
    response
}

async fn admit(
    state: &AppState,
    viewer: &Viewer,
    tenant: Tenant,
    request: &mut Request,
) -> Result<Permit, ApiError> {
    // Every change needs an account, so its body is not parsed for an anonymous client.
    // Clients ask for the version before they send credentials.
    let is_closed = state.must_sign_in(viewer) && request.uri().path() != "/version";
    let is_app = request.extensions().get::<domain::apps::App>().is_some();
    if !is_app && (is_closed || (*viewer == Viewer::Anonymous && is_change(request))) {
        ApiError::require(Access::SignIn)?;
    }
    let is_deletion = state.space.note_deletion(request);
    if is_held_api_request(request) {
        if !is_deletion {
            state.space.check()?;
        }
        state.wait_for_backlog(viewer).await?;
    }
    let cost = Cost::of_request(request.uri().path(), request.body().size_hint().upper());
    Ok(state.requests.enter(tenant, cost).await?)
}

/// Returns whether a request may change something. Rendering a text takes POST, but does not.
fn is_change(request: &Request) -> bool {
    let only_renders = ["/markdown", "/markdown/raw", "/markup"].contains(&request.uri().path());
    !request.method().is_safe() && !only_renders
}

/// Converts the plain-text rejections of axum's extractors, such as an id that is not a number.
async fn rejection_as_json(response: Response) -> Response {
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let is_text = content_type.is_some_and(|value| value.as_bytes().starts_with(b"text/plain"));
    if response.status() != StatusCode::BAD_REQUEST || !is_text {
        return response;
    }
    let text = axum::body::to_bytes(response.into_body(), JSON_BYTES).await;
    let text = text.unwrap_or_default();
    ApiError::new(StatusCode::BAD_REQUEST, String::from_utf8_lossy(&text)).into_response()
}

/// Runs the handler. If an extractor rejects the request before its body is read, discards the
/// body: closing a connection with unread data resets it, and the client would lose the response.
async fn run_and_drain(state: &AppState, request: Request, next: Next) -> Response {
    // A client that sent `Expect` waits for the response before it sends the body.
    if request.method().is_safe() || request.headers().contains_key(header::EXPECT) {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let unread = Arc::new(Mutex::new(Some(body)));
    let shared = Arc::clone(&unread);
    let on_first_read = async move {
        let body = shared.lock().await.take();
        body.unwrap_or_default().into_data_stream()
    };
    let body = Body::from_stream(stream::once(on_first_read).flatten());
    let response = next.run(Request::from_parts(parts, body)).await;
    let unread = unread.lock().await.take();
    if let Some(body) = unread.filter(|_| !response.status().is_success()) {
        let mut body = BodyStream::new(body, state.runtime.clone());
        let mut drained = 0;
        while drained <= FILES_JSON_BYTES
            && let Some(Ok(chunk)) = body.next().await
        {
            drained += chunk.len();
        }
    }
    response
}
