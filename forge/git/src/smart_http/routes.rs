use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;
use frontend_core::request::{Area, observe};
use frontend_core::routing::{get, post};

use crate::GitState;
use crate::smart_http::advertisement::info_refs;
use crate::smart_http::dumb::get_file;
use crate::smart_http::packs::get_pack;
use crate::smart_http::service::{fetch, push};

/// Returns git's routes below a repository, with or without `.git`.
pub(crate) fn routes(state: &Arc<GitState>) -> Router<Arc<GitState>> {
    Router::new()
        .route("/{owner}/{name}/info/refs", get(info_refs))
        .route("/{owner}/{name}/git-upload-pack", post(fetch))
        .route("/{owner}/{name}/git-receive-pack", post(push))
        .route("/{owner}/{name}/git-packs/{file}", get(get_pack))
        .route("/{owner}/{name}/HEAD", get(get_file))
        .route("/{owner}/{name}/objects/{*path}", get(get_file))
        .route_layer(from_fn_with_state(
            (Arc::clone(&state.app), Area("git")),
            observe,
        ))
}
