use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use frontend_core::AppState;

use crate::pages::{archive, blame, commit, commits, edit, raw, refs, repository, search};

/// Returns the module's pages.
pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/{repo}", get(repository::overview))
        .route("/{owner}/{repo}/src/{*rest}", get(repository::source))
        .route("/{owner}/{repo}/raw/{*rest}", get(raw::raw))
        .route("/{owner}/{repo}/media/{*rest}", get(raw::media))
        .route("/{owner}/{repo}/archive/{*archive}", get(archive::download))
        .route("/{owner}/{repo}/blame/{*rest}", get(blame::show))
        .route("/{owner}/{repo}/commit/{*id}", get(commit::show))
        .route("/{owner}/{repo}/commits/{*rest}", get(commits::list))
        .route("/{owner}/{repo}/search/{*rest}", get(search::show))
        .route(
            "/{owner}/{repo}/edit/branch/{*rest}",
            get(edit::show).post(edit::submit),
        )
        .route("/{owner}/{repo}/branches", get(refs::branches))
        .route("/{owner}/{repo}/tags", get(refs::tags))
}
