//! The tab with a pull request's changed files, the forms for reviews, and reviews in the timeline.
//!
//! Without scripts, forms for comments are pages of their own. With them, the diff is rendered once:
//! its remaining lines, forms and changed threads arrive as fragments, which the scripts put in place.

mod actions;
mod comment;
mod diff;
mod file;
mod limits;
mod pending;
mod query;
mod review;
mod tab;
mod threads;
mod toolbar;
mod tree;
mod updates;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, Asset};
use frontend_ui::error::PageError;
use git_id::ObjectId;
use http::StatusCode;

use crate::frame::PullPage;

pub(crate) use pending::pending_notice;
pub(crate) use review::timeline_reviews;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/pulls/{{index}}/files{rest}");
    Router::new()
        .route(&path(""), get(tab::show))
        .route(
            &path("/comment"),
            get(comment::show).merge(post(comment::save)),
        )
        .route(
            &path("/review"),
            get(review::show).merge(post(review::submit)),
        )
        .route(&path("/lines"), get(file::lines))
        .route(&path("/threads"), get(updates::show))
        .route(
            "/{owner}/{repo}/pulls/{index}/commits/{sha}",
            get(query::show_commit),
        )
        .route(&path("/change"), post(actions::change))
        .route(&path("/suggestions"), post(actions::apply_suggestions))
        .route(&path("/viewed"), post(actions::set_viewed))
}

pub(crate) fn assets() -> Vec<Asset> {
    vec![
        Asset::style(include_str!("files.css")),
        Asset::script("review-files.js", include_str!("review-files.js")),
        Asset::script("review-forms.js", include_str!("review-forms.js")),
        Asset::script("review-lines.js", include_str!("review-lines.js")),
        Asset::script("review-threads.js", include_str!("review-threads.js")),
        Asset::script("review-tree.js", include_str!("review-tree.js")),
    ]
}

/// Returns the address that `back` names, which is always a page of the pull request.
fn back_url(page: &PullPage, back: &str) -> String {
    page.url(if back.starts_with("/files") { back } else { "" })
}

/// Parses a commit id in a form or a query, where it may be empty.
fn parse_commit(text: &str) -> Result<Option<ObjectId>, PageError> {
    let parsed = (!text.is_empty()).then(|| text.parse()).transpose();
    parsed.map_err(|_| {
        PageError::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            format!("{text:?} is not the full id of a commit."),
        )
    })
}
