//! Routes for reviews and viewed files.

use axum::Json;
use axum::response::Response;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use tracker_core::Verdict;
use utoipa::ToSchema;

use super::comments::CreatePullReviewComment;
use super::{Context, parse_commit};
use crate::limits::REQUEST_BYTES;
use crate::models::PullReview;
use crate::{Review, ReviewId, ReviewInput, Span};

/// Options for writing a review.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreatePullReviewOptions {
    /// `APPROVED`, `REQUEST_CHANGES` or `COMMENT` submits it. It stays pending with `PENDING` or without one.
    event: Option<String>,
    body: Option<String>,
    /// The head that was reviewed; by default the current one.
    commit_id: Option<String>,
    comments: Option<Vec<CreatePullReviewComment>>,
}

/// Options for submitting a pending review.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct SubmitPullReviewOptions {
    /// `APPROVED`, `REQUEST_CHANGES` or `COMMENT`.
    event: Option<String>,
    body: Option<String>,
    /// The head that was reviewed; by default that of the pending review.
    commit_id: Option<String>,
}

/// Options for dismissing a review.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct DismissPullReviewOptions {
    message: Option<String>,
    /// Whether the reviewer's earlier reviews are covered too.
    priors: Option<bool>,
}

/// A changed file, and whether the caller has viewed it.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct ViewedFile {
    path: String,
    viewed: bool,
    /// The head at which it was viewed; by default the current one.
    commit_id: Option<String>,
}

fn parse_event(event: Option<&str>) -> Result<Option<Verdict>, ApiError> {
    Ok(
        match event.unwrap_or_default().to_ascii_uppercase().as_str() {
            "" | "PENDING" => None,
            "APPROVED" | "APPROVE" => Some(Verdict::Approved),
            "REQUEST_CHANGES" => Some(Verdict::ChangesRequested),
            "COMMENT" => Some(Verdict::Commented),
            _ => {
                return Err(ApiError::invalid(
                    "`event` must be APPROVED, REQUEST_CHANGES, COMMENT or PENDING",
                ));
            }
        },
    )
}

impl Context {
    pub(super) async fn review(&self) -> Result<Review, ApiError> {
        Ok(self
            .reviews
            .get(&self.viewer, &self.repo, &self.pull, ReviewId(self.id))
            .await?)
    }

    /// Returns the request for a review that has the id, if there is one.
    pub(super) async fn request(&self) -> Result<Option<PullReview>, ApiError> {
        let (repo, pull, base) = (&self.repo, &self.pull, &self.base);
        let requests = self.reviews.request_models(repo, pull, base).await?;
        Ok(requests.into_iter().find(|it| it.id == self.id))
    }

    async fn model(&self, review: Review) -> Result<Json<PullReview>, ApiError> {
        let mut models = self
            .reviews
            .models(&self.repo, &self.pull, vec![review], &self.base)
            .await?;
        models.pop().map(Json).ok_or_else(ApiError::not_found)
    }

    async fn save(&self, input: ReviewInput) -> Result<Json<PullReview>, ApiError> {
        let (review, _) = self
            .reviews
            .save(&self.viewer, &self.repo, &self.pull, input)
            .await?;
        self.model(review).await
    }

    async fn set_dismissed(
        &self,
        is_dismissed: bool,
        options: DismissPullReviewOptions,
    ) -> Result<Json<PullReview>, ApiError> {
        let (message, priors) = (
            options.message.unwrap_or_default(),
            options.priors.unwrap_or_default(),
        );
        let scope = (&self.viewer, &self.repo, &self.pull);
        self.model(
            self.reviews
                .set_dismissed(scope, ReviewId(self.id), is_dismissed, &message, priors)
                .await?,
        )
        .await
    }
}

/// Lists the submitted reviews, oldest first, and the caller's pending one.
///
/// An entry follows for each user whose review is awaited.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews",
    tag = "repository",
    operation_id = "repoListPullReviews",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        PageQuery,
    ),
    responses((status = 200, body = [PullReview])),
)]
pub(super) async fn list(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let Context {
        reviews,
        viewer,
        repo,
        pull,
        base,
        ..
    } = &context;
    let slice = paging.slice();
    let page = reviews.list(viewer, repo, pull, slice).await?;
    let requests = reviews.request_models(repo, pull, base).await?;
    let total = page.total + requests.len() as u64;
    let skipped = usize::try_from(slice.offset.saturating_sub(page.total)).unwrap_or(usize::MAX);
    let mut models = reviews.models(repo, pull, page.items, base).await?;
    models.extend(requests.into_iter().skip(skipped));
    models.truncate(slice.limit as usize);
    Ok(paging.respond(&models, total))
}

/// Writes a review. It continues the caller's pending review, if there is one.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews",
    tag = "repository",
    operation_id = "repoCreatePullReview",
    params(("index" = i64, Path, description = "The number of the pull request")),
    request_body = CreatePullReviewOptions,
    responses((status = 200, body = PullReview)),
)]
pub(super) async fn create(
    context: Context,
    Body(options): Body<CreatePullReviewOptions, REQUEST_BYTES>,
) -> Result<Json<PullReview>, ApiError> {
    let comments = options
        .comments
        .into_iter()
        .flatten()
        .map(CreatePullReviewComment::parse);
    let input = ReviewInput {
        verdict: parse_event(options.event.as_deref())?,
        body: options.body.filter(|body| !body.is_empty()),
        commit: parse_commit(options.commit_id)?,
        base: None,
        comments: comments.collect::<Result<_, _>>()?,
    };
    context.save(input).await
}

/// Returns a review.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews/{id}",
    tag = "repository",
    operation_id = "repoGetPullReview",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        ("id" = i64, Path, description = "The id of the review"),
    ),
    responses((status = 200, body = PullReview)),
)]
pub(super) async fn get(context: Context) -> Result<Json<PullReview>, ApiError> {
    match context.request().await? {
        Some(request) => Ok(Json(request)),
        None => context.model(context.review().await?).await,
    }
}

/// Submits a pending review.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews/{id}",
    tag = "repository",
    operation_id = "repoSubmitPullReview",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        ("id" = i64, Path, description = "The id of the review"),
    ),
    request_body = SubmitPullReviewOptions,
    responses((status = 200, body = PullReview)),
)]
pub(super) async fn submit(
    context: Context,
    Body(options): Body<SubmitPullReviewOptions, REQUEST_BYTES>,
) -> Result<Json<PullReview>, ApiError> {
    let id = context.review().await?.id;
    let input = ReviewInput {
        verdict: parse_event(options.event.as_deref())?,
        body: options.body.filter(|body| !body.is_empty()),
        commit: parse_commit(options.commit_id)?,
        ..ReviewInput::default()
    };
    let review = context
        .reviews
        .submit(&context.viewer, &context.repo, &context.pull, id, input);
    context.model(review.await?).await
}

/// Deletes a review with its comments.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews/{id}",
    tag = "repository",
    operation_id = "repoDeletePullReview",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        ("id" = i64, Path, description = "The id of the review"),
    ),
    responses((status = 204, description = "Deleted")),
)]
pub(super) async fn delete(context: Context) -> Result<StatusCode, ApiError> {
    let Context {
        reviews,
        viewer,
        repo,
        pull,
        id,
        ..
    } = &context;
    reviews.delete(viewer, repo, pull, ReviewId(*id)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Dismisses an approval or a request for changes.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews/{id}/dismissals",
    tag = "repository",
    operation_id = "repoDismissPullReview",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        ("id" = i64, Path, description = "The id of the review"),
    ),
    request_body = DismissPullReviewOptions,
    responses((status = 200, body = PullReview)),
)]
pub(super) async fn dismiss(
    context: Context,
    Body(options): Body<DismissPullReviewOptions>,
) -> Result<Json<PullReview>, ApiError> {
    context.set_dismissed(true, options).await
}

/// Undoes the dismissal of a review. The body is optional.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/reviews/{id}/undismissals",
    tag = "repository",
    operation_id = "repoUnDismissPullReview",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        ("id" = i64, Path, description = "The id of the review"),
    ),
    request_body = Option<DismissPullReviewOptions>,
    responses((status = 200, body = PullReview)),
)]
pub(super) async fn undismiss(
    context: Context,
    Body(options): Body<DismissPullReviewOptions>,
) -> Result<Json<PullReview>, ApiError> {
    context.set_dismissed(false, options).await
}

/// Lists the changed files, with whether the caller has viewed them as they are now.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/viewed_files",
    tag = "repository",
    operation_id = "repoListPullViewedFiles",
    params(
        ("index" = i64, Path, description = "The number of the pull request"),
        PageQuery,
    ),
    responses((status = 200, body = [ViewedFile])),
)]
pub(super) async fn viewed_files(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let Context {
        reviews,
        viewer,
        repo,
        pull,
        ..
    } = &context;
    let (files, total) = paging.cut(reviews.file_versions(repo, Span::of(pull)).await?);
    let marks = reviews.viewed_files(viewer, pull).await?;
    let model = |(path, version): (String, String)| ViewedFile {
        viewed: marks.contains(&path, &version),
        commit_id: Some(pull.head().to_string()),
        path,
    };
    Ok(paging.respond(&files.into_iter().map(model).collect::<Vec<_>>(), total))
}

/// Marks a file as viewed until it changes, or removes the mark.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/pulls/{index}/viewed_files",
    tag = "repository",
    operation_id = "repoSetPullViewedFile",
    params(("index" = i64, Path, description = "The number of the pull request")),
    request_body = ViewedFile,
    responses((status = 204, description = "Saved")),
)]
pub(super) async fn set_viewed(
    context: Context,
    Body(file): Body<ViewedFile>,
) -> Result<StatusCode, ApiError> {
    let Context {
        reviews,
        viewer,
        repo,
        pull,
        ..
    } = &context;
    let commit = parse_commit(file.commit_id)?;
    reviews
        .set_viewed(viewer, repo, pull, (&file.path, commit), file.viewed)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
