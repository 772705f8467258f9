use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::keys::{Key, KeyOwner};
use domain::{Action, KeyId, Repository as Row, Viewer};
use http::StatusCode;

use crate::api::model::{DeployKey, Repository, describe};
use frontend_accounts::api::keys::{CreateKey, Wanted, listed};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::Paging;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::BaseUrl;

/// The repository of a path, whose keys only its administrators see and change.
async fn administered(
    state: &AppState,
    viewer: &Viewer,
    owner: &str,
    name: &str,
) -> Result<(Row, KeyOwner), ApiError> {
    let row = lookup::repository(state, viewer, Action::Administer, owner, name).await?;
    let by = viewer.account().ok_or_else(ApiError::not_found)?;
    let owner = KeyOwner::Repository {
        repository: row.key,
        by,
    };
    Ok((row, owner))
}

fn shape(key: &Key, row: &Row, repository: Repository, base: &BaseUrl) -> DeployKey {
    DeployKey::of(key, &row.full_name(), repository, base)
}

/// `GET /repos/{owner}/{name}/keys`.
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name)): Path<(String, String)>,
    Query(wanted): Query<Wanted>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (row, owner) = administered(&state, &viewer, &owner, &name).await?;
    let page = listed(&state, owner, &paging, &wanted).await?;
    let repository = describe(&state, &row, &viewer, &base).await?;
    let items: Vec<_> = page
        .items
        .iter()
        .map(|key| shape(key, &row, repository.clone(), &base))
        .collect();
    Ok(paging.answer(&items, page.total))
}

/// `GET /repos/{owner}/{name}/keys/{id}`.
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name, id)): Path<(String, String, i64)>,
) -> Result<Json<DeployKey>, ApiError> {
    let (row, owner) = administered(&state, &viewer, &owner, &name).await?;
    let found = state.forge.keys.get(owner, KeyId(id)).await?;
    let key = found.ok_or_else(ApiError::not_found)?;
    let repository = describe(&state, &row, &viewer, &base).await?;
    Ok(Json(shape(&key, &row, repository, &base)))
}

/// `POST /repos/{owner}/{name}/keys`.
pub(super) async fn add(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name)): Path<(String, String)>,
    Body(asked): Body<CreateKey>,
) -> Result<(StatusCode, Json<DeployKey>), ApiError> {
    let (row, owner) = administered(&state, &viewer, &owner, &name).await?;
    let someone = viewer.signed_in();
    if someone.is_some_and(|someone| someone.scopes.public_only()) {
        let message = "the key would go on when the repository is private, which this token does not reach: use one without \"public-only\"";
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    let key = state.forge.keys.add(owner, asked.new_key()).await?;
    let repository = describe(&state, &row, &viewer, &base).await?;
    Ok((
        StatusCode::CREATED,
        Json(shape(&key, &row, repository, &base)),
    ))
}

/// `DELETE /repos/{owner}/{name}/keys/{id}`.
pub(super) async fn remove(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((owner, name, id)): Path<(String, String, i64)>,
) -> Result<StatusCode, ApiError> {
    let (_, owner) = administered(&state, &viewer, &owner, &name).await?;
    state.forge.keys.remove(owner, KeyId(id)).await?;
    Ok(StatusCode::NO_CONTENT)
}
