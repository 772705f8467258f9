//! The REST route of suggested reviewers.

use axum::extract::Path;
use axum::http::request::Parts;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::api::user::User;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use review_pulls::PullsUnit;
use serde::Serialize;
use utoipa::ToSchema;

use crate::Suggestions;

/// An account that could review a pull request.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SuggestedReviewer {
    user: User,
    /// The rank relative to the best suggestion, from 0 to 1.
    score: f64,
    /// Phrases that explain the suggestion.
    reasons: Vec<String>,
}

/// Suggests up to five reviewers from the history of the changed files, the best first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/suggested-reviewers",
    tag = "repository",
    operation_id = "repoListSuggestedReviewers",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 200, body = [SuggestedReviewer])),
)]
pub(crate) async fn suggested_reviewers(
    repo: Repo<Read, PullsUnit>,
    Extension(viewer): Extension<Viewer>,
    Extension(suggestions): Extension<Suggestions>,
    parts: Parts,
    Path((_, _, index)): Path<(String, String, String)>,
) -> Result<Json<Vec<SuggestedReviewer>>, ApiError> {
    let base = BaseUrl::from_parts(&parts);
    let number = index.parse().map_err(|_| ApiError::not_found())?;
    let pull = Box::pin(suggestions.pulls.get(&viewer, &repo, number)).await?;
    let reviewers = suggestions.reviewers(&repo, &pull).await?;
    let models = reviewers.into_iter().map(|it| SuggestedReviewer {
        user: User::of(&it.user, &viewer, &base),
        score: it.score,
        reasons: it.reasons,
    });
    Ok(Json(models.collect()))
}
