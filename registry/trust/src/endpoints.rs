//! The exchange at the addresses that the clients of PyPI and of npm use. Both are at the root of the host.

use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use domain::Viewer;
use domain::audit::Actor;
use frontend_core::AppState;
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::error::{ToFailure, public_message, set_retry_after};
use frontend_core::request::{Area, Peer, observe, read_body, security_headers};
use frontend_core::routing::{get, post};
use http::{StatusCode, header};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::TrustModule;
use crate::error::{Result, TrustError, invalid};
use crate::exchange::Wanted;

const BODY_BYTES: usize = 32 << 10;

#[derive(Deserialize)]
struct TokenBody {
    token: String,
    owner: Option<String>,
}

pub(crate) fn routes(module: &TrustModule) -> Router<Arc<AppState>> {
    Router::new()
        .route("/_/oidc/audience", get(audience))
        .route("/_/oidc/mint-token", post(mint))
        .route("/_/oidc/burn-token", post(burn))
        .route("/-/npm/v1/oidc/token/exchange/package/{*name}", post(npm))
        .with_state(module.clone())
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(&module.registry.state), Area("packages")),
            observe,
        ))
}

/// npm prints `message`, and PyPI's clients print `errors`.
fn refusal(error: &dyn ToFailure) -> Response {
    let message = public_message(error);
    let body = json!({"message": message, "errors": [{"code": "invalid-publisher", "description": message}]});
    let mut response = (error.status(), Json(body)).into_response();
    set_retry_after(&mut response);
    response
}

async fn audience(State(module): State<TrustModule>) -> Json<Value> {
    Json(json!({"audience": module.audience()}))
}

async fn mint(State(module): State<TrustModule>, request: Request) -> Response {
    let peer = Peer::of(request.extensions());
    let body = match read_token(&module, request).await {
        Ok(body) => body,
        Err(error) => return refusal(&error),
    };
    let wanted = body.owner.as_deref().map_or(Wanted::Any, Wanted::Owner);
    respond(&module, peer, &body.token, wanted).await
}

/// As on PyPI, the response does not show whether the token was valid.
async fn burn(State(module): State<TrustModule>, request: Request) -> Response {
    let peer = Peer::of(request.extensions());
    let burned = async {
        let body = read_token(&module, request).await?;
        let _permit = admit(&module, peer).await?;
        module.burn(body.token.trim()).await
    };
    match Box::pin(burned).await {
        Ok(()) => (StatusCode::ACCEPTED, Json(json!({"message": "Accepted"}))).into_response(),
        Err(error) => refusal(&error),
    }
}

async fn read_token(module: &TrustModule, request: Request) -> Result<TokenBody> {
    let bytes = read_body(
        request.into_body(),
        &module.registry.state.runtime,
        BODY_BYTES,
    )
    .await?;
    serde_json::from_slice(&bytes)
        .map_err(|_| invalid("token", "send a JSON object with the token in this field"))
}

async fn npm(
    State(module): State<TrustModule>,
    Path(name): Path<String>,
    request: Request,
) -> Response {
    let (parts, _) = request.into_parts();
    let token = parts
        .headers
        .get(header::AUTHORIZATION)
        .and_then(|it| it.to_str().ok()?.strip_prefix("Bearer "));
    let Some(token) = token else {
        return refusal(&TrustError::NoIdToken);
    };
    respond(
        &module,
        Peer::of(&parts.extensions),
        token,
        Wanted::Npm(&name),
    )
    .await
}

async fn admit(module: &TrustModule, peer: Peer) -> Result<Permit> {
    let tenant = Tenant::of(&Viewer::Anonymous, peer).fetching();
    Ok(module
        .registry
        .state
        .requests
        .enter(tenant, Cost::ONE)
        .await?)
}

async fn respond(module: &TrustModule, peer: Peer, token: &str, wanted: Wanted<'_>) -> Response {
    let exchange = async {
        let _permit = admit(module, peer).await?;
        module.exchange(token.trim(), wanted).await
    };
    match Actor::new(&Viewer::Anonymous, Some(peer.0))
        .scope(Box::pin(exchange))
        .await
    {
        Ok((secret, expires)) => {
            let body =
                json!({"success": true, "token": secret.reveal(), "expires": expires.seconds()});
            ([(header::CACHE_CONTROL, "no-store")], Json(body)).into_response()
        }
        Err(error) => refusal(&error),
    }
}
