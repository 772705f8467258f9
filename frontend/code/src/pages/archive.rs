use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use http::Extensions;

use crate::content::{Asked, archive};
use crate::pages::lookup::repository;
use frontend_core::AppState;
use frontend_core::request::Peer;
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use git_store::View;

/// `GET /{owner}/{name}/archive/{ref}.{format}`.
pub(super) async fn download(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((owner, name, asked)): Path<(String, String, String)>,
    extensions: Extensions,
) -> Result<Response, PageError> {
    let row = repository(&state, &visitor, &owner, &name).await?;
    let view = View::open(&state.git, &row).await?;
    let asked = Asked::parse(&view, &asked, Vec::new()).ok_or_else(PageError::not_found)?;
    let peer = Peer::of(&extensions);
    Ok(archive(&state, &view, &row, &visitor.viewer, peer, asked).await?)
}
