use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use domain::Repository;
use frontend_content::{Download, Expected, RawFile, Revision, RevisionError};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use git_store::View;

use crate::api::contents::RefQuery;

/// Downloads a file as git stores it, or a range of it.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/raw/{*path}",
    tag = "repository",
    operation_id = "repoGetRawFile",
    params(
        ("path" = String, Path, description = "The file, or without `ref` also `{ref}/{file}`"),
        RefQuery,
    ),
    responses(
        (status = 200, content_type = "application/octet-stream"),
        (status = 206, content_type = "application/octet-stream"),
        (status = 304),
        (status = 413, description = "The file is too large"),
        (status = 416),
    ),
)]
pub(super) async fn raw(
    State(state): State<Arc<AppState>>,
    Path((_, _, path)): Path<(String, String, String)>,
    Query(query): Query<RefQuery>,
    download: Download,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let file = find_file(&state, &repo, &query.revision, &path).await?;
    download.raw(file)
}

/// Downloads a file or the LFS object that it points to, or a range of it.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/media/{*path}",
    tag = "repository",
    operation_id = "repoGetRawFileOrLFS",
    params(
        ("path" = String, Path, description = "The file, or without `ref` also `{ref}/{file}`"),
        RefQuery,
    ),
    responses(
        (status = 200, content_type = "application/octet-stream"),
        (status = 206, content_type = "application/octet-stream"),
        (status = 304),
        (status = 413, description = "The file is too large"),
        (status = 416),
    ),
)]
pub(super) async fn media(
    State(state): State<Arc<AppState>>,
    Path((_, _, path)): Path<(String, String, String)>,
    Query(query): Query<RefQuery>,
    download: Download,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let file = find_file(&state, &repo, &query.revision, &path).await?;
    download.media(&repo, file).await
}

/// Reads the file at a revision. Without one, `path` is a file of the default branch or, if there
/// is no such file, begins with a revision.
async fn find_file(
    state: &AppState,
    repo: &Repository,
    revision: &str,
    path: &str,
) -> Result<RawFile, ApiError> {
    let view = View::open(&state.git, repo).await?;
    let mut file = match Revision::resolve(&view, revision, Expected::Commit).await {
        Err(RevisionError::NotFound(_)) if revision.is_empty() => None,
        resolved => RawFile::read(&view, resolved?.tip, path).await?,
    };
    if file.is_none() && revision.is_empty() {
        file = match Revision::split(&view, path).await {
            Ok((revision, path)) => RawFile::read(&view, revision.tip, path).await?,
            Err(RevisionError::NotFound(_)) => None,
            Err(error) => return Err(error.into()),
        };
    }
    file.ok_or_else(ApiError::not_found)
}
