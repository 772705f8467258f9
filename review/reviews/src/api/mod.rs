//! REST routes for reviews: Gitea's, and additions for comments, suggestions and viewed files.

mod comments;
mod reviews;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo, path_parameters};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use git_id::ObjectId;
use http::request::Parts;
use review_pulls::{Pull, PullsUnit};
use serde::Deserialize;
use tracker_core::{Kind, authorize_participant};

use crate::{CommentId, ReviewError, Reviews};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(reviews::list, reviews::create))
        .routes(routes!(reviews::get, reviews::submit, reviews::delete))
        .routes(routes!(reviews::dismiss))
        .routes(routes!(reviews::undismiss))
        .routes(routes!(reviews::viewed_files, reviews::set_viewed))
        .routes(routes!(comments::of_review))
        .routes(routes!(comments::list, comments::create))
        .routes(routes!(comments::reply))
        .routes(routes!(comments::get, comments::edit, comments::delete))
        .routes(routes!(comments::resolve))
        .routes(routes!(comments::unresolve))
        .routes(routes!(comments::apply_suggestions))
}

/// A request about the pull request `index`, or about the one that has the comment `id`. Only
/// participants get one with a method that changes something.
struct Context {
    reviews: Reviews,
    viewer: Viewer,
    repo: Repository,
    pull: Pull,
    base: BaseUrl,
    /// The path parameter `id`, or 0.
    id: i64,
}

#[derive(Deserialize)]
struct Parameters {
    index: Option<String>,
    id: Option<String>,
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repo = Repo::<Read, PullsUnit>::from_request_parts(parts, state)
            .await?
            .into_inner();
        let viewer: Viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        if !parts.method.is_safe() {
            authorize_participant(&viewer, &repo, Kind::Pull)?;
        }
        let mut reviews: Reviews = parts
            .extensions
            .get()
            .cloned()
            .ok_or_else(ApiError::not_found)?;
        let base = BaseUrl::from_parts(parts);
        reviews.pulls.tracker = reviews.pulls.tracker.with_base(&base);
        let Parameters { index, id } = path_parameters(parts).await?;
        let id = id
            .map_or(Ok(0), |id| id.parse())
            .map_err(|_| ApiError::not_found())?;
        let number = match index {
            Some(index) => index.parse().map_err(|_| ApiError::not_found())?,
            None => reviews.pull_of_comment(&repo, CommentId(id)).await?,
        };
        let pull = Box::pin(reviews.pulls.get(&viewer, &repo, number)).await?;
        Ok(Self {
            reviews,
            viewer,
            repo,
            pull,
            base,
            id,
        })
    }
}

/// Parses the field `commit_id`, which clients leave empty for the head.
fn parse_commit(text: Option<String>) -> Result<Option<ObjectId>, ReviewError> {
    let parsed = text
        .filter(|text| !text.is_empty())
        .map(|text| text.parse())
        .transpose();
    parsed.map_err(|_| {
        ReviewError::invalid("commit_id", "`commit_id` must be the full id of a commit")
    })
}
