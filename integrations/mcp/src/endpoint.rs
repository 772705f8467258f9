//! The HTTP endpoint: recognising MCP requests, authenticating them, and passing them to rmcp.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::auth::{authenticate, presented_token};
use frontend_core::request::{
    Area, BaseUrl, Peer, drain_body, observe, read_body, security_headers,
};
use frontend_core::routing::any;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use rmcp::transport::streamable_http_server::session::never::NeverSessionManager;
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};
use tower::ServiceExt;

use crate::handler::Handler;
use crate::limits::REQUEST_BYTES;

#[derive(Clone)]
struct Endpoint {
    state: Arc<AppState>,
    service: StreamableHttpService<Handler, NeverSessionManager>,
}

pub(crate) fn routes(state: &Arc<AppState>, site: &Router) -> Router {
    // rmcp's list of hosts protects local servers without authentication. Here every request needs a token.
    let config = StreamableHttpServerConfig::default()
        .with_legacy_session_mode(false)
        .with_json_response(true)
        .disable_allowed_hosts();
    let handler = Handler::new(site.clone());
    let endpoint = Endpoint {
        state: Arc::clone(state),
        service: StreamableHttpService::new(move || Ok(handler.clone()), Arc::default(), config),
    };
    let mcp: Router = Router::new()
        .fallback(serve)
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(state), Area("mcp")),
            observe,
        ))
        .with_state(endpoint);
    Router::new()
        .route("/mcp", any(dispatch))
        .with_state((mcp, site.clone()))
}

/// Leaves the requests of browsers to the site, where `/mcp` may be the profile of an account.
async fn dispatch(State((mcp, site)): State<(Router, Router)>, mut request: Request) -> Response {
    request.extensions_mut().remove::<MatchedPath>();
    let routes = if is_mcp(request.headers()) { mcp } else { site };
    let Ok(response) = routes.oneshot(request).await;
    response
}

fn is_mcp(headers: &HeaderMap) -> bool {
    let has = |name, media_type: &str| {
        let mut values = headers
            .get_all(name)
            .iter()
            .filter_map(|value| value.to_str().ok());
        values.any(|value| value.to_ascii_lowercase().contains(media_type))
    };
    has(header::ACCEPT, "text/event-stream")
        || has(header::CONTENT_TYPE, "application/json")
        || headers.contains_key("mcp-protocol-version")
}

async fn serve(State(Endpoint { state, service }): State<Endpoint>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    if let Err(error) = Box::pin(admit(&state, &parts)).await {
        drain_body(&parts.headers, body, &state.runtime).await;
        let mut response = error.into_response();
        if response.status() == StatusCode::UNAUTHORIZED {
            let base = BaseUrl::from_parts(&parts);
            let challenge = format!(
                "Bearer realm=\"DevFlow Code\", resource_metadata=\"{}/.well-known/oauth-protected-resource/mcp\"",
                base.as_str()
            );
            response
                .headers_mut()
                .extend(HeaderValue::try_from(challenge).map(|it| (header::WWW_AUTHENTICATE, it)));
        }
        return response;
    }
    match read_body(body, &state.runtime, REQUEST_BYTES).await {
        Ok(body) => Box::pin(service.handle(Request::from_parts(parts, Body::from(body))))
            .await
            .map(Body::new),
        Err(error) => ApiError::from(error).into_response(),
    }
}

/// Requires a valid token, and refuses the scripts of other sites, as the transport's specification demands.
async fn admit(state: &AppState, parts: &Parts) -> Result<(), ApiError> {
    let (base, origin) = (
        BaseUrl::from_parts(parts),
        parts.headers.get(header::ORIGIN),
    );
    if origin.is_some_and(|origin| {
        !origin
            .as_bytes()
            .eq_ignore_ascii_case(base.origin().as_bytes())
    }) {
        return Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "the Origin header names another site",
        ));
    }
    if presented_token(&parts.headers).is_none() {
        let message = "send an access token as `Authorization: Bearer TOKEN`; create one at /user/settings/applications";
        return Err(ApiError::new(StatusCode::UNAUTHORIZED, message));
    }
    authenticate(state, &parts.headers, Peer::of(&parts.extensions)).await?;
    Ok(())
}
