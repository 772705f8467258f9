//! Listing, restoring and purging deleted repositories. Gitea has no such routes. Only the owner
//! and administrators see a deleted repository.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::repositories::RemovedRepository;
use domain::tokens::Category;
use domain::{AccountId, RepositoryKey, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::browsing;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::{Repository, describe};

/// A deleted repository.
#[derive(Debug, Serialize, ToSchema)]
struct DeletedRepository {
    id: i64,
    owner: String,
    name: String,
    full_name: String,
    private: bool,
    deleted_at: String,
    purged_after: String,
}

impl DeletedRepository {
    fn new(removed: &RemovedRepository) -> Self {
        let repository = &removed.repository;
        Self {
            id: repository.key.0,
            owner: repository.owner.name.clone(),
            name: repository.name.clone(),
            full_name: repository.full_name(),
            private: repository.is_private(),
            deleted_at: rfc3339(removed.removed),
            purged_after: rfc3339(removed.until),
        }
    }
}

/// Options for restoring a repository.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct RestoreRepoOption {
    /// The name to restore it under; by default its old name.
    name: Option<String>,
}

/// Lists the deleted repositories of the signed-in user and of the organizations that they own.
#[utoipa::path(
    get,
    path = "/user/deleted/repos",
    tag = "user",
    operation_id = "userCurrentListDeletedRepos",
    params(PageQuery),
    responses((status = 200, body = [DeletedRepository])),
)]
pub(super) async fn list_own(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let user = browsing(&viewer, Category::Repository)?;
    list(&state, &viewer, Some(user.id), &paging).await
}

/// Lists the deleted repositories of all users.
#[utoipa::path(
    get,
    path = "/admin/deleted/repos",
    tag = "admin",
    operation_id = "adminListDeletedRepos",
    params(PageQuery),
    responses((status = 200, body = [DeletedRepository])),
)]
pub(super) async fn list_all(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    paging: Paging,
    _: SiteAdmin,
) -> Result<Response, ApiError> {
    list(&state, &viewer, None, &paging).await
}

async fn list(
    state: &AppState,
    viewer: &Viewer,
    owner: Option<AccountId>,
    paging: &Paging,
) -> Result<Response, ApiError> {
    let repositories = &state.forge.repositories;
    let page = repositories
        .list_removed(viewer, owner, paging.slice())
        .await?;
    let items: Vec<DeletedRepository> = page.items.iter().map(DeletedRepository::new).collect();
    Ok(paging.respond(&items, page.total))
}

/// Restores a deleted repository.
#[utoipa::path(
    post,
    path = "/deleted/repos/{id}/restore",
    tag = "repository",
    operation_id = "repoRestore",
    params(("id" = i64, Path, description = "The repository id")),
    request_body = RestoreRepoOption,
    responses((status = 200, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn restore(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(id): Path<i64>,
    Body(body): Body<RestoreRepoOption>,
) -> Result<Json<Repository>, ApiError> {
    let removed = find(&state, &viewer, id).await?;
    let (quotas, old) = (&state.forge.quotas, &removed.repository);
    quotas.charge_repository(&old.owner, old).await?;
    let repositories = &state.forge.repositories;
    let repo = repositories.restore(&removed, body.name.as_deref()).await?;
    Ok(Json(describe(&state, &repo, &viewer, &base).await?))
}

/// Purges a deleted repository now. This cannot be undone.
#[utoipa::path(
    delete,
    path = "/deleted/repos/{id}",
    tag = "repository",
    operation_id = "repoPurge",
    params(("id" = i64, Path, description = "The repository id")),
    responses((status = 204)),
)]
pub(super) async fn purge(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    let removed = find(&state, &viewer, id).await?;
    state.forge.repositories.purge(&removed).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Finds a deleted repository that the viewer owns.
async fn find(state: &AppState, viewer: &Viewer, id: i64) -> Result<RemovedRepository, ApiError> {
    let removed = state
        .forge
        .repositories
        .removed_as(viewer, RepositoryKey(id));
    let removed = removed.await?.ok_or_else(ApiError::not_found)?;
    ApiError::require(removed.authorize(viewer))?;
    Ok(removed)
}
