use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::Peer;
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use git_store::View;
use http::Extensions;

use crate::content::{ArchiveRequest, stream_archive};

/// `GET /{owner}/{repo}/archive/{ref}.{format}`: downloads an archive.
pub(super) async fn download(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, name)): Path<(String, String, String)>,
    extensions: Extensions,
    repo: Repo<Read>,
) -> Result<Response, PageError> {
    let view = View::open(&state.git, &repo).await?;
    let request =
        ArchiveRequest::parse(&view, &name, Vec::new()).ok_or_else(PageError::not_found)?;
    let peer = Peer::of(&extensions);
    Ok(stream_archive(&state, &view, &repo, &visitor.viewer, peer, request).await?)
}
