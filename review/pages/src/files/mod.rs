//! The tab with a pull request's changed files, the forms for reviews, and reviews in the timeline.
//!
//! Forms for comments are pages of their own, which the script loads into the diff. Each carries
//! `back`, the part of the return address that follows the pull request's path.

mod actions;
mod comment;
mod diff;
mod limits;
mod review;
mod tab;
mod threads;
mod toolbar;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use frontend_core::{AppState, Asset};
use frontend_ui::error::PageError;
use git_id::ObjectId;
use http::StatusCode;

use crate::frame::PullPage;

pub(crate) use review::timeline_reviews;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/{{owner}}/{{repo}}/pulls/{{index}}/files{rest}");
    Router::new()
        .route(&path(""), get(tab::show))
        .route(&path("/comment"), get(comment::show).post(comment::save))
        .route(&path("/review"), post(review::submit))
        .route(&path("/change"), post(actions::change))
        .route(&path("/suggestions"), post(actions::apply_suggestions))
        .route(&path("/viewed"), post(actions::set_viewed))
}

pub(crate) fn assets() -> Vec<Asset> {
    vec![
        Asset::style(include_str!("files.css")),
        Asset::script("review-files.js", include_str!("files.js")),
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
