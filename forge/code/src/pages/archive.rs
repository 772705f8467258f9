use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use domain::Viewer;
use frontend_content::{ArchiveRequest, stream_archive};
use frontend_core::AppState;
use frontend_core::permission::Downloadable;
use frontend_core::request::Peer;
use frontend_ui::error::PageError;
use git_store::View;
use http::Extensions;

/// `GET /{owner}/{repo}/archive/{ref}.{format}`: downloads an archive.
pub(super) async fn download(
    State(state): State<Arc<AppState>>,
    Path((_, _, name)): Path<(String, String, String)>,
    repo: Downloadable,
    Extension(viewer): Extension<Viewer>,
    extensions: Extensions,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let request = ArchiveRequest::resolve(&view, &name, Vec::new()).await?;
    let peer = Peer::of(&extensions);
    Ok(stream_archive(&state, &view, &repo, &viewer, peer, request).await?)
}
