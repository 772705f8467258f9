//! Routes that set and remove avatars.

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use domain::Viewer;
use domain::avatars::AvatarHolder;
use domain::tokens::{Category, Level};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::signed_in;
use frontend_core::permission::{Administer, Org, Owners, Repo};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::limits::AVATAR_JSON_BYTES;

/// A new avatar.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct UpdateAvatarOption {
    /// A PNG, JPEG, GIF or WebP image in Base64.
    image: String,
}

type Upload = Body<UpdateAvatarOption, AVATAR_JSON_BYTES>;

async fn set(
    state: &AppState,
    holder: AvatarHolder<'_>,
    Body(body): Upload,
) -> Result<StatusCode, ApiError> {
    // A data URL, line breaks and missing padding are tolerated.
    let text = body.image.rsplit(";base64,").next().unwrap_or_default();
    let text: String = text.split_ascii_whitespace().collect();
    let image = STANDARD_NO_PAD.decode(text.trim_end_matches('='));
    let image = image.map_err(|_| ApiError::invalid("invalid field `image`: expected Base64"))?;
    state.forge.set_avatar(holder, image.into()).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn remove(state: &AppState, holder: AvatarHolder<'_>) -> Result<StatusCode, ApiError> {
    state.forge.remove_avatar(holder).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Sets the signed-in user's avatar.
#[utoipa::path(
    post,
    path = "/user/avatar",
    tag = "user",
    operation_id = "userUpdateAvatar",
    request_body = UpdateAvatarOption,
    responses((status = 204)),
)]
pub(super) async fn set_for_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    upload: Upload,
) -> Result<StatusCode, ApiError> {
    let user = signed_in(&viewer, Level::Write, Category::User)?;
    set(&state, AvatarHolder::Account(&user.into()), upload).await
}

/// Removes the signed-in user's avatar.
#[utoipa::path(
    delete,
    path = "/user/avatar",
    tag = "user",
    operation_id = "userDeleteAvatar",
    responses((status = 204)),
)]
pub(super) async fn remove_for_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
) -> Result<StatusCode, ApiError> {
    let user = signed_in(&viewer, Level::Write, Category::User)?;
    remove(&state, AvatarHolder::Account(&user.into())).await
}

/// Sets an organization's avatar.
#[utoipa::path(
    post,
    path = "/orgs/{org}/avatar",
    tag = "organization",
    operation_id = "orgUpdateAvatar",
    request_body = UpdateAvatarOption,
    responses((status = 204)),
)]
pub(super) async fn set_for_organization(
    State(state): State<Arc<AppState>>,
    org: Org<Owners>,
    upload: Upload,
) -> Result<StatusCode, ApiError> {
    set(&state, AvatarHolder::Account(&org.owner), upload).await
}

/// Removes an organization's avatar.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/avatar",
    tag = "organization",
    operation_id = "orgDeleteAvatar",
    responses((status = 204)),
)]
pub(super) async fn remove_for_organization(
    State(state): State<Arc<AppState>>,
    org: Org<Owners>,
) -> Result<StatusCode, ApiError> {
    remove(&state, AvatarHolder::Account(&org.owner)).await
}

/// Sets a repository's avatar.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/avatar",
    tag = "repository",
    operation_id = "repoUpdateAvatar",
    request_body = UpdateAvatarOption,
    responses((status = 204)),
)]
pub(super) async fn set_for_repository(
    State(state): State<Arc<AppState>>,
    repo: Repo<Administer>,
    upload: Upload,
) -> Result<StatusCode, ApiError> {
    set(&state, AvatarHolder::Repository(&repo), upload).await
}

/// Removes a repository's avatar.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/avatar",
    tag = "repository",
    operation_id = "repoDeleteAvatar",
    responses((status = 204)),
)]
pub(super) async fn remove_for_repository(
    State(state): State<Arc<AppState>>,
    repo: Repo<Administer>,
) -> Result<StatusCode, ApiError> {
    remove(&state, AvatarHolder::Repository(&repo)).await
}
