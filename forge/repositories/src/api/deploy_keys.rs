use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::{KeyId, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::keys::{CreateKeyOption, KeyQuery, list_keys};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Administer, Repo};
use frontend_core::request::BaseUrl;
use http::StatusCode;

use crate::api::model::{DeployKey, describe};
use crate::manage::{add_deploy_key, deploy_key_owner};

/// Lists deploy keys.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/keys",
    tag = "repository",
    operation_id = "repoListKeys",
    params(KeyQuery, PageQuery),
    responses((status = 200, body = [DeployKey])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<KeyQuery>,
    paging: Paging,
    repo: Repo<Administer>,
) -> Result<Response, ApiError> {
    let owner = deploy_key_owner(&repo, &viewer)?;
    let page = list_keys(&state, owner, &paging, &query).await?;
    let repository = describe(&state, &repo, &viewer, &base).await?;
    let ids = Vec::from_iter(page.items.iter().map(|key| key.id.0));
    let pauses = state.forge.automations.pauses(&ids).await?;
    let items: Vec<_> = page
        .items
        .iter()
        .map(|key| {
            DeployKey::new(
                key,
                pauses.get(&key.id.0).copied(),
                &repo.full_name(),
                repository.clone(),
                &base,
            )
        })
        .collect();
    Ok(paging.respond(&items, page.total))
}

/// Gets a deploy key.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/keys/{id}",
    tag = "repository",
    operation_id = "repoGetKey",
    params(("id" = i64, Path, description = "The key id")),
    responses((status = 200, body = DeployKey)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, id)): Path<(String, String, i64)>,
    repo: Repo<Administer>,
) -> Result<Json<DeployKey>, ApiError> {
    let owner = deploy_key_owner(&repo, &viewer)?;
    let key = state.forge.keys.get(owner, KeyId(id)).await?;
    let key = key.ok_or_else(ApiError::not_found)?;
    let repository = describe(&state, &repo, &viewer, &base).await?;
    Ok(Json(DeployKey::new(
        &key,
        state.forge.automations.pause(id).await?,
        &repo.full_name(),
        repository,
        &base,
    )))
}

/// Adds a deploy key.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/keys",
    tag = "repository",
    operation_id = "repoCreateKey",
    request_body = CreateKeyOption,
    responses((status = 201, body = DeployKey)),
)]
pub(super) async fn add(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    Body(body): Body<CreateKeyOption>,
) -> Result<(StatusCode, Json<DeployKey>), ApiError> {
    let key = add_deploy_key(&state, &viewer, &repo, body.new_key()).await?;
    let repository = describe(&state, &repo, &viewer, &base).await?;
    Ok((
        StatusCode::CREATED,
        Json(DeployKey::new(
            &key,
            None,
            &repo.full_name(),
            repository,
            &base,
        )),
    ))
}

/// Removes a deploy key.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/keys/{id}",
    tag = "repository",
    operation_id = "repoDeleteKey",
    params(("id" = i64, Path, description = "The key id")),
    responses((status = 204)),
)]
pub(super) async fn remove(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((_, _, id)): Path<(String, String, i64)>,
    repo: Repo<Administer>,
) -> Result<StatusCode, ApiError> {
    let owner = deploy_key_owner(&repo, &viewer)?;
    state.forge.keys.remove(owner, KeyId(id)).await?;
    Ok(StatusCode::NO_CONTENT)
}
