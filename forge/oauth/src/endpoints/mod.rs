//! The endpoints that clients call themselves. None of them reads a cookie.

mod caller;
mod device;
mod inspect;
mod register;
mod token;

use std::sync::Arc;

use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json, Router};
use domain::Viewer;
use domain::audit::Actor;
use domain::tokens::{Category, TokenPermission};
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::request::{Area, BaseUrl, Peer, observe, security_headers};
use frontend_core::routing::delete;
use frontend_core::routing::{get, post};
use http::{HeaderValue, Method, StatusCode, header};
use serde_json::{Value, json};

use crate::OauthModule;
use crate::claims::CLAIMS;
use crate::device::GRANT_TYPE;
use crate::error::ProtocolError;
use crate::pages::AUTHORIZE_PATH;
use crate::scope::IDENTITY;

const TOKEN_PATH: &str = "/login/oauth/access_token";
const DEVICE_CODE_PATH: &str = "/login/device/code";
const USERINFO_PATH: &str = "/login/oauth/userinfo";
const REGISTER_PATH: &str = "/login/oauth/register";
const KEYS_PATH: &str = "/login/oauth/keys";
const INTROSPECT_PATH: &str = "/login/oauth/introspect";
const REVOKE_PATH: &str = "/login/oauth/revoke";

pub(crate) fn routes(state: &Arc<AppState>) -> Router<Arc<AppState>> {
    Router::new()
        .route("/.well-known/openid-configuration", get(discovery))
        .route("/.well-known/oauth-authorization-server", get(discovery))
        .route(
            "/.well-known/oauth-protected-resource/mcp",
            get(register::resource),
        )
        .route(REGISTER_PATH, post(register::register))
        .route(KEYS_PATH, get(keys))
        .route(DEVICE_CODE_PATH, post(device::request_code))
        .route(TOKEN_PATH, post(token::exchange))
        .route(
            USERINFO_PATH,
            get(inspect::userinfo).merge(post(inspect::userinfo)),
        )
        .route(INTROSPECT_PATH, post(inspect::introspect))
        .route(
            "/api/v3/applications/{client_id}/token",
            post(inspect::manage).merge(delete(inspect::manage)),
        )
        .route(
            "/api/v3/applications/{client_id}/grant",
            delete(inspect::manage),
        )
        .route(REVOKE_PATH, post(inspect::revoke))
        .layer(from_fn_with_state(Arc::clone(state), admit))
        .layer(from_fn(allow_any_origin))
        .layer(from_fn(security_headers))
        .layer(from_fn_with_state(
            (Arc::clone(state), Area("api")),
            observe,
        ))
}

/// Applies admission control, and gives audit events the client's address.
async fn admit(State(state): State<Arc<AppState>>, request: Request, next: Next) -> Response {
    let peer = Peer::of(request.extensions());
    let cost = Cost::of_request(request.uri().path(), request.body().size_hint().upper());
    let tenant = Tenant::unidentified(peer);
    let actor = Actor::new(&Viewer::Anonymous, Some(peer.0));
    match state.requests.enter(tenant, cost).await {
        Ok(permit) => permit.hold_until_sent(actor.scope(next.run(request)).await),
        Err(error) => ProtocolError::from(error).into_response(),
    }
}

/// Lets clients in a browser read the responses, and forbids caching them.
async fn allow_any_origin(request: Request, next: Next) -> Response {
    let mut response = match *request.method() {
        Method::OPTIONS => StatusCode::NO_CONTENT.into_response(),
        _ => next.run(request).await,
    };
    let headers = [
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (
            header::ACCESS_CONTROL_ALLOW_HEADERS,
            "authorization, content-type",
        ),
        (header::CACHE_CONTROL, "no-store"),
        (header::PRAGMA, "no-cache"),
    ];
    let headers = headers.map(|(name, value)| (name, HeaderValue::from_static(value)));
    response.headers_mut().extend(headers);
    response
}

async fn discovery(Extension(base): Extension<BaseUrl>) -> Json<Value> {
    let url = |path| format!("{}{path}", base.as_str());
    let mut scopes = Vec::from(IDENTITY.map(str::to_owned));
    for category in Category::ALL {
        scopes.push(format!("read:{}", category.name()));
        scopes.extend((category != Category::Admin).then(|| format!("write:{}", category.name())));
    }
    for permission in TokenPermission::ALL {
        let levels = permission.levels().iter();
        scopes.extend(levels.map(|level| format!("{}:{level}", permission.name())));
    }
    let methods = ["client_secret_basic", "client_secret_post", "none"];
    Json(json!({
        "issuer": base.as_str(),
        "authorization_endpoint": url(AUTHORIZE_PATH),
        "token_endpoint": url(TOKEN_PATH),
        "device_authorization_endpoint": url(DEVICE_CODE_PATH),
        "userinfo_endpoint": url(USERINFO_PATH),
        "registration_endpoint": url(REGISTER_PATH),
        "jwks_uri": url(KEYS_PATH),
        "introspection_endpoint": url(INTROSPECT_PATH),
        "revocation_endpoint": url(REVOKE_PATH),
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": ["authorization_code", "refresh_token", GRANT_TYPE],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["RS256"],
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": methods,
        "revocation_endpoint_auth_methods_supported": methods,
        "introspection_endpoint_auth_methods_supported": methods[..2],
        "scopes_supported": scopes,
        "claims_supported": Vec::from_iter(CLAIMS.split(' ')),
        "authorization_response_iss_parameter_supported": true,
        "request_uri_parameter_supported": false,
    }))
}

async fn keys(Extension(module): Extension<OauthModule>) -> Result<Json<Value>, ProtocolError> {
    Ok(Json(module.signer.key_set(&module.state.forge).await?))
}
