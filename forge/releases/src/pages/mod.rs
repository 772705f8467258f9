//! Pages for releases, at Gitea's addresses.

mod download;
mod edit;
mod feed;
mod form;
mod view;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::{get, post};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/releases{rest}");
    Router::new()
        .route(&path(""), get(view::list))
        .route(&path(".atom"), get(feed::show))
        .route(&path("/latest"), get(view::latest))
        .route(&path("/tag/{*tag}"), get(view::show))
        .route(
            &path("/new"),
            get(edit::show_new).merge(post(edit::submit_new)),
        )
        .route(
            &path("/edit/{*tag}"),
            get(edit::show).merge(post(edit::submit)),
        )
        .route(&path("/delete/{*tag}"), post(edit::delete))
        .route(&path("/download/{*file}"), get(download::download))
        .route(&path("/latest/download/{file}"), get(download::download))
}
