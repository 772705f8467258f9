use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use domain::Repository;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use git_store::View;

use crate::content::{Download, RawFile};
use crate::pages::downloadable::DownloadableRepo;
use crate::pages::location::Location;

/// `GET /{owner}/{repo}/raw/{kind}/{ref}/{path}`: downloads a file as git stores it.
pub(super) async fn raw(
    State(state): State<Arc<AppState>>,
    Path((_, _, rest)): Path<(String, String, String)>,
    repo: DownloadableRepo,
    download: Download,
) -> Result<Response, ApiError> {
    download.raw(find_file(&state, &repo, &rest).await?)
}

/// `GET /{owner}/{repo}/media/{kind}/{ref}/{path}`: downloads a file or its LFS object.
pub(super) async fn media(
    State(state): State<Arc<AppState>>,
    Path((_, _, rest)): Path<(String, String, String)>,
    repo: DownloadableRepo,
    download: Download,
) -> Result<Response, ApiError> {
    let file = find_file(&state, &repo, &rest).await?;
    download.media(&repo, file).await
}

async fn find_file(state: &AppState, repo: &Repository, rest: &str) -> Result<RawFile, ApiError> {
    let view = View::open(&state.git, repo).await?;
    let location = Location::find(&view, rest).await?;
    let file = RawFile::read(&view, location.tip, &location.path).await?;
    file.ok_or_else(ApiError::not_found)
}
