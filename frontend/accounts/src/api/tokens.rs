use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::permissions::Means;
use domain::tokens::{NewToken, Scopes};
use domain::{User, Viewer};
use http::StatusCode;
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::api::model::AccessToken;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::Paging;
use frontend_core::api::{ApiError, lookup};
use frontend_core::time::parse_rfc3339;

/// What a token is to be.
#[derive(Debug, Deserialize)]
pub(super) struct CreateAccessToken {
    name: String,
    #[serde(default)]
    scopes: Vec<String>,
    expires_at: Option<String>,
}

/// The account whose tokens these are. Only who gives the password may touch
/// them: a token must not make further tokens.
async fn owner(state: &AppState, viewer: &Viewer, name: &str) -> Result<User, ApiError> {
    let someone = viewer
        .signed_in()
        .filter(|someone| someone.means == Means::Password);
    let Some(someone) = someone else {
        let message = "access tokens are managed with user name and password, not with a token";
        return Err(ApiError::new(StatusCode::UNAUTHORIZED, message));
    };
    if someone.user.name.eq_ignore_ascii_case(name) {
        return Ok(someone.user.clone());
    }
    if someone.user.is_admin {
        return lookup::user(state, name).await;
    }
    Err(ApiError::forbidden(
        domain::permissions::Reason::NotPermitted,
    ))
}

/// `GET /users/{name}/tokens`.
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let owner = owner(&state, &viewer, &name).await?;
    let page = state.forge.tokens.list(owner.id, paging.slice()).await?;
    let items: Vec<_> = page
        .items
        .iter()
        .map(|token| AccessToken::of(token, None))
        .collect();
    Ok(paging.answer(&items, page.total))
}

/// `POST /users/{name}/tokens`.
pub(super) async fn create(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    Body(asked): Body<CreateAccessToken>,
) -> Result<(StatusCode, Json<AccessToken>), ApiError> {
    let owner = owner(&state, &viewer, &name).await?;
    let scopes = Scopes::parse(asked.scopes.iter().map(String::as_str));
    let scopes = scopes.map_err(|error| ApiError::invalid(error.to_string()))?;
    let expires = match asked.expires_at.as_deref() {
        None | Some("") => None,
        Some(text) => Some(later(text, state.runtime.clock.now())?),
    };
    let new = NewToken {
        name: &asked.name,
        scopes,
        expires,
    };
    let (token, secret) = state.forge.tokens.create(owner.id, new).await?;
    Ok((
        StatusCode::CREATED,
        Json(AccessToken::of(&token, Some(&secret))),
    ))
}

/// A time that is still to come.
fn later(text: &str, now: Timestamp) -> Result<Timestamp, ApiError> {
    let time = parse_rfc3339(text).and_then(|(seconds, _)| u64::try_from(seconds).ok());
    let time = time.map(|seconds| Timestamp(seconds.saturating_mul(1000)));
    time.filter(|time| *time > now).ok_or_else(|| {
        ApiError::invalid("expires_at is to be a time to come, such as 2030-01-31T12:00:00Z")
    })
}

/// `DELETE /users/{name}/tokens/{token}`, by id or name.
pub(super) async fn revoke(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((name, token)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    let owner = owner(&state, &viewer, &name).await?;
    state.forge.tokens.revoke(owner.id, &token).await?;
    Ok(StatusCode::NO_CONTENT)
}
