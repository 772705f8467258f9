//! REST routes for reviews and coverage reports.

use std::sync::Arc;

use axum::extract::{FromRequest, FromRequestParts, Path, Request, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::permissions::Reason;
use domain::{Repository, Viewer};
use frontend_content::resolve_commit;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Repo, Statuses, Write};
use frontend_core::request::{BaseUrl, read_body};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use git_store::View;
use http::StatusCode;
use review_pulls::{Pull, PullsUnit};
use serde::Serialize;
use tracker_core::{Kind, authorize_participant};
use utoipa::ToSchema;

use crate::coverage::CoverageUpload;
use crate::limits::REPORT_BYTES;
use crate::{Analyzer, Review, ReviewRequest, Status};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(get, create))
        .routes(routes!(upload_coverage))
}

type Parameters = Path<(String, String, String)>;

/// The automated review of a pull request.
#[derive(Debug, Serialize, ToSchema)]
struct AiReview {
    #[serde(flatten)]
    #[schema(inline)]
    review: Review,
    related: Vec<RelatedIssue>,
}

/// A pull request or an issue about the same files or subject.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AiReviewRelated)]
struct RelatedIssue {
    number: u64,
    title: String,
    html_url: String,
    reason: String,
}

/// The response to a request for a review.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = AiReviewQueued)]
struct Queued {
    status: Status,
}

impl Analyzer {
    async fn pull(
        &self,
        viewer: &Viewer,
        repo: &Repository,
        index: &str,
    ) -> Result<Pull, ApiError> {
        let number = index.parse().map_err(|_| ApiError::not_found())?;
        Ok(Box::pin(self.reviews.pulls.get(viewer, repo, number)).await?)
    }
}

/// Gets the automated review of a pull request, with one page of its open findings.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/ai-review",
    tag = "repository",
    operation_id = "repoGetPullAiReview",
    params(("index" = u64, Path, description = "The number of the pull request"), PageQuery),
    responses((status = 200, body = AiReview)),
)]
async fn get(
    repo: Repo<Read, PullsUnit>,
    Extension(analyzer): Extension<Analyzer>,
    Extension(viewer): Extension<Viewer>,
    Path((_, _, index)): Parameters,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let pull = analyzer.pull(&viewer, &repo, &index).await?;
    let review = Box::pin(analyzer.review(&repo, &pull, paging.slice())).await?;
    let related = analyzer.suggestions.related(&viewer, &repo, &pull).await?;
    let related = related.into_iter().map(|it| RelatedIssue {
        number: it.issue.number,
        html_url: format!("{}{}", base.as_str(), it.issue.path(&repo)),
        title: it.issue.title,
        reason: it.reason,
    });
    let (total, related) = (review.total_count, related.collect());
    Ok(paging.respond(&AiReview { review, related }, total))
}

/// Reviews a pull request again, as a writer or as its author.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/ai-review",
    tag = "repository",
    operation_id = "repoCreatePullAiReview",
    params(("index" = u64, Path, description = "The number of the pull request")),
    request_body = Option<ReviewRequest>,
    responses((status = 202, body = Queued)),
)]
async fn create(
    repo: Repo<Read, PullsUnit>,
    Extension(analyzer): Extension<Analyzer>,
    Extension(viewer): Extension<Viewer>,
    Path((_, _, index)): Parameters,
    request: Request,
) -> Result<(StatusCode, Json<Queued>), ApiError> {
    authorize_participant(&viewer, &repo, Kind::Pull)?;
    let pull = analyzer.pull(&viewer, &repo, &index).await?;
    if !pull.issue.permissions(&viewer, &repo).edit {
        return Err(ApiError::forbidden(Reason::NotPermitted));
    }
    let Body(choices) =
        Body::<ReviewRequest>::from_request(request, &analyzer.findings.state).await?;
    analyzer.request(&viewer, &repo, &pull, choices).await?;
    let status = Status::Queued;
    Ok((StatusCode::ACCEPTED, Json(Queued { status })))
}

/// Adds an lcov or Cobertura report to a commit. The test merge of a pull request counts as its head.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/commits/{sha}/coverage",
    tag = "repository",
    operation_id = "repoUploadCoverage",
    params(("sha" = String, Path, description = "A commit, branch or tag")),
    request_body(content = String, content_type = "text/plain"),
    responses((status = 201, body = CoverageUpload)),
)]
async fn upload_coverage(
    repo: Repo<Read>,
    State(state): State<Arc<AppState>>,
    Extension(analyzer): Extension<Analyzer>,
    Extension(viewer): Extension<Viewer>,
    Path((_, _, revision)): Parameters,
    request: Request,
) -> Result<(StatusCode, Json<CoverageUpload>), ApiError> {
    let ((mut parts, body), job) = (request.into_parts(), viewer.user().and_then(|it| it.job));
    if !job.is_some_and(|it| {
        it.may_set_statuses && it.repository == repo.key && repo.archived.is_none()
    }) {
        Repo::<Write, Statuses>::from_request_parts(&mut parts, &state).await?;
    }
    let report = read_body(body, &state.runtime, REPORT_BYTES).await?;
    let view = View::open(&state.git, &repo).await?;
    let commit = resolve_commit(&view, &revision).await?;
    let upload = Box::pin(analyzer.add_coverage(&repo, &view, commit, report)).await?;
    Ok((StatusCode::CREATED, Json(upload)))
}
