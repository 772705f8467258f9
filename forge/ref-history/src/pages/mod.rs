//! The Activity page and its actions.

mod actions;
mod context;
mod list;
mod row;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::{get, post};

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/{owner}/{repo}/activity", get(list::show))
        .route("/{owner}/{repo}/activity/restore", post(actions::restore))
        .route("/{owner}/{repo}/activity/undo", post(actions::undo))
}

/// Returns the name of a branch, or the full name of another ref, as the filter takes it.
fn short_name(full: &str) -> &str {
    let branch = full.strip_prefix("refs/heads/");
    branch.filter(|it| !it.starts_with("refs/")).unwrap_or(full)
}
