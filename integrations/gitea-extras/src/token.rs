//! The access token of the request itself. These routes need no scope.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use domain::limits::TOKENS_PER_ACCOUNT;
use domain::permissions::Means;
use domain::tokens::Token;
use domain::{Slice, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

/// The access token of a request.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CurrentAccessToken {
    id: i64,
    name: String,
    scopes: Vec<String>,
    created_at: String,
    /// It is updated with a delay of some minutes.
    last_used_at: String,
    user: UserMeta,
}

/// The owner of a token.
#[derive(Debug, Serialize, ToSchema)]
struct UserMeta {
    id: i64,
    login: String,
}

/// Returns the request's token and its owner, who under `Sudo` is the administrator.
async fn current<'a>(state: &AppState, viewer: &'a Viewer) -> Result<(Token, &'a User), ApiError> {
    let anonymous = || ApiError::new(StatusCode::UNAUTHORIZED, "sign in with an access token");
    let signed_in = viewer.signed_in().ok_or_else(anonymous)?;
    let owner = signed_in.sudo_by.as_deref().unwrap_or(&signed_in.user);
    let all = Slice {
        limit: u32::try_from(TOKENS_PER_ACCOUNT).unwrap_or(u32::MAX),
        offset: 0,
    };
    let mut tokens = state
        .forge
        .tokens
        .list(owner.id, all)
        .await?
        .items
        .into_iter();
    let token = tokens.find(|token| signed_in.means == Means::Token(token.id));
    let message = "the request was not made with a personal access token";
    Ok((
        token.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, message))?,
        owner,
    ))
}

/// Describes the access token of this request.
#[utoipa::path(
    get,
    path = "/token",
    tag = "miscellaneous",
    operation_id = "getCurrentToken",
    responses(
        (status = 200, body = CurrentAccessToken),
        (status = 404, description = "The request has other credentials"),
    ),
)]
pub(crate) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
) -> Result<Json<CurrentAccessToken>, ApiError> {
    let (token, owner) = current(&state, &viewer).await?;
    Ok(Json(CurrentAccessToken {
        id: token.id.0,
        name: token.name,
        scopes: token.scopes.names(),
        created_at: rfc3339(token.created),
        last_used_at: rfc3339(token.last_used.unwrap_or(token.created)),
        user: UserMeta {
            id: owner.id.0,
            login: owner.name.clone(),
        },
    }))
}

/// Revokes the access token of this request.
#[utoipa::path(
    delete,
    path = "/token",
    tag = "miscellaneous",
    operation_id = "deleteCurrentToken",
    responses((status = 204), (status = 404, description = "The request has other credentials")),
)]
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
) -> Result<StatusCode, ApiError> {
    let (token, owner) = current(&state, &viewer).await?;
    state
        .forge
        .tokens
        .revoke(owner.id, &token.id.0.to_string())
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
