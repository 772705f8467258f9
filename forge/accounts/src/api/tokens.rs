use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::permissions::{Means, Reason};
use domain::tokens::{NewToken, ScopeError, Scopes, TokenPermission};
use domain::{User, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, lookup};
use frontend_core::time::parse_rfc3339;
use http::StatusCode;
use serde::Deserialize;
use storage_node_api::Timestamp;
use utoipa::ToSchema;

use crate::api::model::AccessToken;
use crate::token_access::limit;

/// Options for creating an access token.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateAccessTokenOption {
    name: String,
    /// The token's scopes, such as `read:repository` or `all`.
    #[serde(default)]
    scopes: Vec<String>,
    /// Single permissions with their levels, such as `{"contents": "write"}`. They add to `scopes`.
    permissions: Option<BTreeMap<String, String>>,
    /// The only repositories that the token is for, as `owner/name`. By default it is for all.
    repositories: Option<Vec<String>>,
    /// The expiry time in RFC 3339 format; by default the token does not expire.
    expires_at: Option<String>,
}

/// Returns the named account if the viewer may manage its tokens. That needs password
/// authentication, so that a token cannot create further tokens.
async fn token_owner(state: &AppState, viewer: &Viewer, name: &str) -> Result<User, ApiError> {
    let signed_in = viewer
        .signed_in()
        .filter(|signed_in| signed_in.means == Means::Password);
    let Some(signed_in) = signed_in else {
        let message = "access tokens are managed with user name and password, not with a token";
        return Err(ApiError::new(StatusCode::UNAUTHORIZED, message));
    };
    if signed_in.user.name.eq_ignore_ascii_case(name) {
        return Ok(signed_in.user.clone());
    }
    if signed_in.user.is_admin {
        return lookup::user(state, viewer, name).await;
    }
    Err(ApiError::forbidden(Reason::NotPermitted))
}

/// Lists a user's access tokens.
///
/// Needs password authentication.
#[utoipa::path(
    get,
    path = "/users/{name}/tokens",
    tag = "user",
    operation_id = "userGetTokens",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [AccessToken])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let owner = token_owner(&state, &viewer, &name).await?;
    let page = state.forge.tokens.list(owner.id, paging.slice()).await?;
    let items = AccessToken::list(&state, &viewer, &page.items).await?;
    Ok(paging.respond(&items, page.total))
}

/// Creates an access token.
///
/// Needs password authentication.
#[utoipa::path(
    post,
    path = "/users/{name}/tokens",
    tag = "user",
    operation_id = "userCreateToken",
    params(("name" = String, Path, description = "The user name")),
    request_body = CreateAccessTokenOption,
    responses((status = 201, body = AccessToken)),
)]
pub(super) async fn create(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    Body(body): Body<CreateAccessTokenOption>,
) -> Result<(StatusCode, Json<AccessToken>), ApiError> {
    let owner = token_owner(&state, &viewer, &name).await?;
    let mut scopes = parse_scopes(body.scopes, body.permissions)?;
    if let Some(names) = &body.repositories {
        scopes = limit(&state, &viewer, &owner, scopes, names).await?;
    }
    let expires = match body.expires_at.as_deref() {
        None | Some("") => None,
        Some(text) => Some(parse_expiry(text, state.runtime.clock.now())?),
    };
    let new = NewToken {
        name: &body.name,
        scopes,
        expires,
    };
    let (token, secret) = state.forge.tokens.create(owner.id, new).await?;
    Ok((
        StatusCode::CREATED,
        Json(AccessToken::created(&state, &viewer, &token, &secret).await),
    ))
}

/// Parses the fields `scopes` and `permissions`. The level `none` grants nothing.
pub(super) fn parse_scopes(
    mut names: Vec<String>,
    permissions: Option<BTreeMap<String, String>>,
) -> Result<Scopes, ApiError> {
    let invalid =
        |error: ScopeError| ApiError::invalid(format!("invalid field `permissions`: {error}"));
    for (name, level) in permissions.unwrap_or_default() {
        if TokenPermission::parse(&name).is_none() {
            return Err(invalid(ScopeError::UnknownPermission(format!(
                "{name:.64}"
            ))));
        }
        if !level.eq_ignore_ascii_case("none") {
            let scope = format!("{name}:{level}");
            Scopes::parse([scope.as_str()]).map_err(invalid)?;
            names.push(scope);
        }
    }
    let scopes = Scopes::parse(names.iter().map(String::as_str));
    scopes.map_err(|error| ApiError::invalid(format!("invalid field `scopes`: {error}")))
}

/// Parses an RFC 3339 time that must be in the future.
pub(super) fn parse_expiry(text: &str, now: Timestamp) -> Result<Timestamp, ApiError> {
    let time = parse_rfc3339(text).and_then(|(seconds, _)| u64::try_from(seconds).ok());
    let time = time.map(|seconds| Timestamp(seconds.saturating_mul(1000)));
    time.filter(|time| *time > now).ok_or_else(|| {
        ApiError::invalid("expires_at is to be a time to come, such as 2030-01-31T12:00:00Z")
    })
}

/// Revokes an access token.
///
/// Needs password authentication.
#[utoipa::path(
    delete,
    path = "/users/{name}/tokens/{token}",
    tag = "user",
    operation_id = "userDeleteAccessToken",
    params(
        ("name" = String, Path, description = "The user name"),
        ("token" = String, Path, description = "The token's id or name"),
    ),
    responses((status = 204)),
)]
pub(super) async fn revoke(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((name, token)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    let owner = token_owner(&state, &viewer, &name).await?;
    state.forge.tokens.revoke(owner.id, &token).await?;
    Ok(StatusCode::NO_CONTENT)
}
