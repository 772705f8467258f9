use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::permissions::{authorize_browsing, authorize_unit};
use domain::repositories::Filter;
use domain::tokens::Category;
use domain::{Action, RepositoryKey, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::browsing;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, lookup};
use frontend_core::permission::{Administer, AnyUnit, Deletion, Own, Read, Repo};
use frontend_core::request::BaseUrl;
use http::StatusCode;

use crate::api::model::{Repository, describe, describe_all};
use crate::api::repository_options::EditRepoOption;
use crate::manage;

/// Lists the repositories that the signed-in user owns or was granted.
#[utoipa::path(
    get,
    path = "/user/repos",
    tag = "user",
    operation_id = "userCurrentListRepos",
    params(PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn list_own(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let user = browsing(&viewer, Category::Repository)?;
    let filter = Filter {
        granted_to: Some(user.id),
        ..Filter::default()
    };
    list(&state, &viewer, &base, &filter, &paging).await
}

/// Lists a user's repositories.
#[utoipa::path(
    get,
    path = "/users/{name}/repos",
    tag = "user",
    operation_id = "userListRepos",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn list_of_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let namespace = lookup::namespace(&state, &viewer, &name).await?;
    let filter = Filter {
        owner: Some(namespace.owner.id),
        ..Filter::default()
    };
    list(&state, &viewer, &base, &filter, &paging).await
}

/// Requires the repository read scope of a signed-in viewer. Anonymous viewers need none.
pub(super) fn require_list_scope(viewer: &Viewer) -> Result<(), ApiError> {
    ApiError::require(authorize_browsing(viewer, Category::Repository))
}

/// Responds with a page of the matching repositories that the viewer may see.
pub(super) async fn list(
    state: &AppState,
    viewer: &Viewer,
    base: &BaseUrl,
    filter: &Filter<'_>,
    paging: &Paging,
) -> Result<Response, ApiError> {
    require_list_scope(viewer)?;
    let page = state
        .forge
        .repositories
        .list(viewer, filter, paging.slice())
        .await?;
    let items = describe_all(state, &page.items, viewer, base).await?;
    Ok(paging.respond(&items, page.total))
}

/// Gets a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}",
    tag = "repository",
    operation_id = "repoGet",
    responses((status = 200, body = Repository)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Read, AnyUnit>,
) -> Result<Json<Repository>, ApiError> {
    Ok(Json(describe(&state, &repo, &viewer, &base).await?))
}

/// Gets a repository by its id.
#[utoipa::path(
    get,
    path = "/repositories/{id}",
    tag = "repository",
    operation_id = "repoGetByID",
    params(("id" = i64, Path, description = "The repository id")),
    responses((status = 200, body = Repository)),
)]
pub(super) async fn get_by_id(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(id): Path<i64>,
) -> Result<Json<Repository>, ApiError> {
    let keys = [RepositoryKey(id)];
    let found = state.forge.repositories.visible(&viewer, &keys).await?;
    let repo = found.first().ok_or_else(ApiError::not_found)?;
    ApiError::require(authorize_unit(&viewer, Action::Read, None, Some(repo)))?;
    Ok(Json(describe(&state, repo, &viewer, &base).await?))
}

/// Changes a repository's settings.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}",
    tag = "repository",
    operation_id = "repoEdit",
    request_body = EditRepoOption,
    responses((status = 200, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn edit(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Administer>,
    Body(body): Body<EditRepoOption>,
) -> Result<Json<Repository>, ApiError> {
    let repo = manage::edit(&state, &viewer, &repo, body.to_edit(&repo)?).await?;
    Ok(Json(describe(&state, &repo, &viewer, &base).await?))
}

/// Deletes a repository.
///
/// It can be restored until the undelete window ends.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}",
    tag = "repository",
    operation_id = "repoDelete",
    responses((status = 204)),
)]
pub(super) async fn delete(
    State(state): State<Arc<AppState>>,
    repo: Repo<Own, Deletion>,
) -> Result<StatusCode, ApiError> {
    let window = state.config.undelete_window();
    let repositories = &state.forge.repositories;
    repositories.remove_by_policy(&repo, window).await?;
    Ok(StatusCode::NO_CONTENT)
}
