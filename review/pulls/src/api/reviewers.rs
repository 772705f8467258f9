//! Routes for requested reviewers and code owners.

use axum::{Extension, Json};
use frontend_core::api::json::Body;
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::time::rfc3339;
use git_id::{ObjectId, RefName};
use git_store::View;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use tracker_core::Reviewer;
use utoipa::ToSchema;

use crate::api::{Context, InPull};
use crate::{Pulls, ReviewerTeam};

/// The users and teams to ask for a review, by name.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct PullReviewRequestOptions {
    reviewers: Vec<String>,
    team_reviewers: Vec<String>,
}

/// A request for a review, in the form of a review.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReviewRequest {
    user: Option<User>,
    team: Option<ReviewerTeam>,
    /// Always `REQUEST_REVIEW`.
    state: &'static str,
    submitted_at: String,
    pull_request_url: String,
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct RefQuery {
    /// A branch, a tag or a full commit id; by default the default branch.
    r#ref: String,
}

/// The errors of a CODEOWNERS file.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct CodeownersErrors {
    errors: Vec<CodeownersError>,
}

/// An error in one line of a CODEOWNERS file.
#[derive(Debug, Serialize, ToSchema)]
struct CodeownersError {
    path: String,
    line: usize,
    column: usize,
    /// `Invalid pattern`, `Invalid owner`, `Unknown owner` or `Unreadable file`.
    kind: &'static str,
    /// The text of the line.
    source: String,
    suggestion: String,
    message: String,
}

/// Requests reviews from users and teams.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/requested_reviewers",
    tag = "repository",
    operation_id = "repoCreatePullReviewRequests",
    params(("index" = u64, Path, description = "The number of the pull request")),
    request_body = PullReviewRequestOptions,
    responses((status = 201, body = [ReviewRequest])),
)]
pub(super) async fn request(
    InPull(context, pull): InPull,
    Body(body): Body<PullReviewRequestOptions>,
) -> Result<(StatusCode, Json<Vec<ReviewRequest>>), ApiError> {
    let Context {
        pulls,
        viewer,
        repo,
        base,
    } = &context;
    let reviewers = pulls
        .request_reviews(viewer, repo, &pull, &body.reviewers, &body.team_reviewers)
        .await?;
    let (mut users, mut teams) = (Vec::new(), Vec::new());
    for reviewer in reviewers {
        match reviewer {
            Reviewer::User(id) => users.push(id),
            Reviewer::Team(id) => teams.push(id),
        }
    }
    let accounts = pulls.tracker.accounts(users.clone()).await?;
    let models = pulls.team_models(repo, &teams).await?;
    let users = users
        .into_iter()
        .map(|id| (Some(User::owner(&accounts.get(id), base)), None));
    let teams = teams.iter().map(|id| (None, models.get(id).cloned()));
    let requests = users.chain(teams).map(|(user, team)| ReviewRequest {
        user,
        team,
        state: "REQUEST_REVIEW",
        submitted_at: rfc3339(pulls.db().now()),
        pull_request_url: format!("{}{}", base.as_str(), pull.path(repo)),
    });
    Ok((StatusCode::CREATED, Json(requests.collect())))
}

/// Withdraws requests for reviews.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/pulls/{index}/requested_reviewers",
    tag = "repository",
    operation_id = "repoDeletePullReviewRequests",
    params(("index" = u64, Path, description = "The number of the pull request")),
    request_body = PullReviewRequestOptions,
    responses((status = 204)),
)]
pub(super) async fn remove(
    InPull(context, pull): InPull,
    Body(body): Body<PullReviewRequestOptions>,
) -> Result<StatusCode, ApiError> {
    let Context {
        pulls,
        viewer,
        repo,
        ..
    } = &context;
    pulls
        .remove_review_requests(viewer, repo, &pull, &body.reviewers, &body.team_reviewers)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the errors of the CODEOWNERS file, as on GitHub.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/codeowners/errors",
    tag = "repository",
    operation_id = "repoListCodeownersErrors",
    params(RefQuery),
    responses((status = 200, body = CodeownersErrors)),
)]
pub(super) async fn codeowners_errors(
    repo: Repo<Read>,
    Extension(pulls): Extension<Pulls>,
    Query(query): Query<RefQuery>,
) -> Result<Json<CodeownersErrors>, ApiError> {
    let view = View::open(&pulls.state().git, &repo).await?;
    let named = ["refs/heads/", "refs/tags/", ""]
        .into_iter()
        .find_map(|prefix| {
            view.refs()
                .get(&RefName::new(&format!("{prefix}{}", query.r#ref)).ok()?)
        });
    let commit = match query.r#ref.as_str() {
        "" => view.refs().head_id(),
        text => named
            .map(|entry| entry.peeled.unwrap_or(entry.id))
            .or(text.parse::<ObjectId>().ok()),
    };
    let commit = commit.filter(|commit| commit.as_bytes().len() == repo.hash.len_bytes());
    let found = pulls
        .codeowners_errors(&repo, commit.ok_or_else(ApiError::not_found)?)
        .await?;
    let (path, errors) = found.ok_or_else(ApiError::not_found)?;
    let errors = errors.into_iter().map(|error| CodeownersError {
        message: format!(
            "{} on line {}: {}",
            error.kind, error.line, error.suggestion
        ),
        path: path.clone(),
        line: error.line,
        column: error.column,
        kind: error.kind,
        source: error.source,
        suggestion: error.suggestion,
    });
    Ok(Json(CodeownersErrors {
        errors: errors.collect(),
    }))
}
