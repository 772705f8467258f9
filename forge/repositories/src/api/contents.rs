use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use frontend_content::{Contents, ContentsDetails, PathContents, RepoUrls, read_path};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use git_store::View;
use serde::Deserialize;

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct RefQuery {
    /// The branch, tag or commit; by default the default branch.
    #[serde(rename = "ref", default)]
    pub(super) revision: String,
}

/// Lists the root directory, which is empty in an empty repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/contents",
    tag = "repository",
    operation_id = "repoGetContentsList",
    params(RefQuery),
    responses((status = 200, body = [Contents])),
)]
pub(super) async fn root(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<RefQuery>,
    repo: Repo<Read>,
) -> Result<Json<PathContents>, ApiError> {
    read_contents(&state, &base, &repo, "", &query).await
}

/// Gets a file with its content, or lists a directory.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/contents/{*path}",
    tag = "repository",
    operation_id = "repoGetContents",
    params(("path" = String, Path, description = "The file or directory"), RefQuery),
    responses((status = 200, body = PathContents)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, path)): Path<(String, String, String)>,
    Query(query): Query<RefQuery>,
    repo: Repo<Read>,
) -> Result<Json<PathContents>, ApiError> {
    read_contents(&state, &base, &repo, &path, &query).await
}

async fn read_contents(
    state: &AppState,
    base: &BaseUrl,
    repo: &Repo<Read>,
    path: &str,
    query: &RefQuery,
) -> Result<Json<PathContents>, ApiError> {
    let view = View::open(&state.git, repo).await?;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = read_path(
        &view,
        urls,
        &query.revision,
        path,
        ContentsDetails::STANDARD,
    );
    read.await?.map(Json).ok_or_else(ApiError::not_found)
}
