//! Pages of a wiki, at Gitea's addresses: the parameter `action` selects what to do with a page.

mod edit;
mod lists;
mod merge;
mod raw;
mod render;
mod view;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::handler::Handler;
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::visitor::Visitor;
use serde::Deserialize;

/// The page that an address names; empty for the wiki's start.
#[derive(Debug, Deserialize)]
struct PagePath {
    #[serde(default)]
    page: String,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            "/{owner}/{repo}/wiki",
            get(dispatch).merge(post(edit::submit)),
        )
        .route(
            "/{owner}/{repo}/wiki/{*page}",
            get(dispatch).merge(post(edit::submit)),
        )
        .route("/{owner}/{repo}/wiki/raw/{*path}", get(raw::download))
}

/// Passes a request to the handler of its action, whose extractors check the permission.
async fn dispatch(
    State(state): State<Arc<AppState>>,
    visitor: Visitor,
    Path(PagePath { page }): Path<PagePath>,
    request: Request,
) -> Response {
    let action = visitor.query("action").unwrap_or_default();
    match (action.as_str(), page.as_str()) {
        ("_pages", _) | (_, "_pages") => lists::pages.call(request, state).await,
        ("_new", _) | (_, "_new") => edit::show_new.call(request, state).await,
        ("_edit", _) => edit::show.call(request, state).await,
        ("_revision", _) => lists::history.call(request, state).await,
        _ => view::show.call(request, state).await,
    }
}
