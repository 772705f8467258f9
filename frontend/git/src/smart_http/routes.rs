use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::{get, post};

use crate::GitState;
use crate::smart_http::advertisement::info_refs;
use crate::smart_http::dumb::file;
use crate::smart_http::packs::stored;
use crate::smart_http::service::{fetch, push};
use frontend_core::request::{Area, observe};

/// The routes below a repository that git uses, with or without `.git`.
pub(crate) fn routes(state: &Arc<GitState>) -> Router<Arc<GitState>> {
    Router::new()
        .route("/{owner}/{name}/info/refs", get(info_refs))
        .route("/{owner}/{name}/git-upload-pack", post(fetch))
        .route("/{owner}/{name}/git-receive-pack", post(push))
        .route("/{owner}/{name}/git-packs/{file}", get(stored))
        .route("/{owner}/{name}/HEAD", get(file))
        .route("/{owner}/{name}/objects/{*path}", get(file))
        .route_layer(from_fn_with_state(
            (Arc::clone(&state.app), Area("git")),
            observe,
        ))
}
