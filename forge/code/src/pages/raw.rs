use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use frontend_code_ui::Location;
use frontend_content::{Download, RawFile, TreeNode};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::Downloadable;
use frontend_ui::CrossLinks;
use git_store::View;

/// `GET /{owner}/{repo}/raw/{kind}/{ref}/{path}`: downloads a file as git stores it.
pub(super) async fn raw(
    State(state): State<Arc<AppState>>,
    Path((_, _, rest)): Path<(String, String, String)>,
    repo: Downloadable,
    download: Download,
    links: Option<Extension<CrossLinks>>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let links = links.unwrap_or_default();
    let (Location { tip, path, .. }, _) =
        Location::follow(&view, &repo, &rest, links.source()).await?;
    let file = RawFile::read(&view, tip, &path).await?;
    download.raw(file.ok_or_else(ApiError::not_found)?)
}

/// `GET /{owner}/{repo}/media/{kind}/{ref}/{path}`: downloads a file or its LFS object, following
/// symbolic links that stay in the repository.
pub(super) async fn media(
    State(state): State<Arc<AppState>>,
    Path((_, _, rest)): Path<(String, String, String)>,
    repo: Downloadable,
    download: Download,
    links: Option<Extension<CrossLinks>>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let links = links.unwrap_or_default();
    let (Location { tip, path, .. }, _) =
        Location::follow(&view, &repo, &rest, links.source()).await?;
    let file = match RawFile::read_with(&view, tip, &path, TreeNode::follow).await? {
        None => RawFile::read(&view, tip, &path).await?,
        found => found,
    };
    download
        .media(&repo, file.ok_or_else(ApiError::not_found)?)
        .await
}
