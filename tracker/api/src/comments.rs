//! Comments, the timeline, and the edit history of texts.

use axum::Json;
use axum::extract::Path;
use axum::response::IntoResponse;
use domain::Slice;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, Query};
use frontend_core::limits::PAGE_MAX;
use frontend_core::permission::Read;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use tracker_core::{Comment, CommentDetails, models};
use utoipa::ToSchema;

use crate::context::{ApiResult, Context, Created, Edit, Participate, Target, created, paged};
use crate::input::PeriodQuery;
use crate::limits::UNPAGED_COMMENTS;

pub(crate) fn routes() -> Vec<ApiRoute> {
    let (history, version) = (routes!(history), routes!(delete_version));
    let comment = "/repos/{owner}/{repo}/issues/comments/{comment_id}";
    vec![
        routes!(list_all),
        routes!(list, create),
        routes!(get, edit, delete),
        routes!(edit, delete).alias(
            "/repos/{owner}/{repo}/issues/{index}/comments/{comment_id}",
            &["issueEditCommentDeprecated", "issueDeleteCommentDeprecated"],
        ),
        routes!(timeline),
        history.alias(&format!("{comment}/history"), &["issueListCommentVersions"]),
        version.alias(
            &format!("{comment}/history/{{version}}"),
            &["issueDeleteCommentVersion"],
        ),
        history,
        version,
    ]
}

/// A new comment.
#[derive(Debug, Deserialize, ToSchema)]
struct CreateIssueCommentOption {
    body: String,
}

/// The new text of a comment.
#[derive(Debug, Deserialize, ToSchema)]
struct EditIssueCommentOption {
    body: String,
    /// Refuses the edit with 409 unless the comment has this many edits. Gitea has no such field.
    content_version: Option<u64>,
}

/// One version of an edited text.
#[derive(Debug, Serialize, ToSchema)]
struct ContentVersion {
    /// 0 is the original.
    version: u64,
    body: String,
    user: User,
    created_at: String,
}

#[derive(Deserialize)]
struct Limit {
    limit: Option<u64>,
}

#[derive(Deserialize)]
struct VersionPath {
    version: u64,
}

impl<N, S> Context<N, S> {
    fn comment_model(&self, details: &CommentDetails) -> models::Comment {
        models::Comment::new(details, &self.repo, &self.base)
    }

    async fn describe_comment(&self, comment: Comment) -> ApiResult<Json<models::Comment>> {
        let details = self.tracker.comment_details(vec![comment]).await?;
        let details = details.first().ok_or_else(ApiError::not_found)?;
        Ok(Json(self.comment_model(details)))
    }
}

/// Lists the comments of all issues and pull requests of a repository, oldest first.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/comments", operation_id = "issueGetRepoComments",
    params(PeriodQuery, PageQuery), responses((status = 200, body = [models::Comment])),
)]
async fn list_all(
    cx: Context<Read>,
    Query(query): Query<PeriodQuery>,
    paging: Paging,
) -> ApiResult {
    let page = cx
        .tracker
        .comments(&cx.viewer, &cx.repo, None, query.period()?, paging.slice());
    Ok(paged(&paging, &page.await?, |it| cx.comment_model(it)))
}

/// Lists an issue's comments, oldest first. Without `limit`, a page has 300.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/comments", operation_id = "issueGetComments",
    params(PeriodQuery, PageQuery), responses((status = 200, body = [models::Comment])),
)]
async fn list(
    cx: Target<Read>,
    Query(query): Query<PeriodQuery>,
    Query(Limit { limit }): Query<Limit>,
    paging: Paging,
) -> ApiResult {
    let period = query.period()?;
    let read = |slice| {
        cx.tracker
            .comments(&cx.viewer, &cx.repo, Some(cx.issue()), period, slice)
    };
    if limit.is_some_and(|limit| limit > 0) {
        let page = read(paging.slice()).await?;
        return Ok(paged(&paging, &page, |it| cx.comment_model(it)));
    }
    let skipped = paging.requested_page().unwrap_or(1).saturating_sub(1);
    let start = skipped.min(u32::MAX.into()) * u64::from(UNPAGED_COMMENTS);
    let (mut models, mut total) = (Vec::new(), 0);
    for offset in (start..start + u64::from(UNPAGED_COMMENTS)).step_by(PAGE_MAX as usize) {
        let page = read(Slice {
            limit: PAGE_MAX,
            offset,
        })
        .await?;
        models.extend(page.items.iter().map(|it| cx.comment_model(it)));
        total = page.total;
        if offset + u64::from(PAGE_MAX) >= total {
            break;
        }
    }
    Ok(([("x-total-count", total.to_string())], Json(models)).into_response())
}

/// Adds a comment.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/comments", operation_id = "issueCreateComment",
    request_body = CreateIssueCommentOption, responses((status = 201, body = models::Comment)),
)]
async fn create(
    cx: Target<Participate>,
    Body(input): Body<CreateIssueCommentOption>,
) -> ApiResult<Created<models::Comment>> {
    let comment = cx
        .tracker
        .add_comment(&cx.viewer, &cx.repo, cx.issue(), &input.body, &[]);
    let describe = Box::pin(cx.describe_comment(Box::pin(comment).await?));
    cx.tracker
        .state
        .reads
        .after_write(describe)
        .await
        .map(created)
}

/// Gets a comment.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/comments/{comment_id}", operation_id = "issueGetComment",
    responses((status = 200, body = models::Comment)),
)]
async fn get(cx: Target<Read>) -> ApiResult<Json<models::Comment>> {
    cx.describe_comment(cx.comment()?.clone()).await
}

/// Edits a comment.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/issues/comments/{comment_id}", operation_id = "issueEditComment",
    request_body = EditIssueCommentOption,
    responses((status = 200, body = models::Comment), (status = 409, description = "It was edited meanwhile")),
)]
async fn edit(
    cx: Target<Edit>,
    Body(input): Body<EditIssueCommentOption>,
) -> ApiResult<Json<models::Comment>> {
    let (issue, comment, version) = (cx.issue(), cx.comment()?, input.content_version);
    let edited =
        cx.tracker
            .edit_comment(&cx.viewer, &cx.repo, issue, comment, &input.body, version);
    cx.describe_comment(Box::pin(edited).await?).await
}

/// Deletes a comment.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/comments/{comment_id}", operation_id = "issueDeleteComment",
    responses((status = 204)),
)]
async fn delete(cx: Target<Edit>) -> ApiResult<StatusCode> {
    let (issue, comment) = (cx.issue(), cx.comment()?);
    cx.tracker
        .delete_comment(&cx.viewer, &cx.repo, issue, comment)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists an issue's comments and changes, oldest first. A change of several labels has one item each.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/timeline", operation_id = "issueGetCommentsAndTimeline",
    params(PeriodQuery, PageQuery), responses((status = 200, body = [models::TimelineComment])),
)]
async fn timeline(cx: Target<Read>, Query(query): Query<PeriodQuery>, paging: Paging) -> ApiResult {
    let (issue, period) = (cx.issue(), query.period()?);
    let page = cx
        .tracker
        .timeline(&cx.viewer, &cx.repo, issue, period, paging.slice())
        .await?;
    let model = |entry| models::TimelineComment::of(entry, &cx.repo, issue, &cx.base);
    let models: Vec<_> = page.items.iter().flat_map(model).collect();
    Ok(paging.respond(&models, page.total))
}

/// Lists the versions of an edited body or comment, newest first. Gitea has no such route.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/history", operation_id = "issueListVersions",
    params(PageQuery), responses((status = 200, body = [ContentVersion])),
)]
async fn history(cx: Target<Read>, paging: Paging) -> ApiResult {
    let page = cx
        .tracker
        .history(&cx.viewer, &cx.repo, cx.post(), paging.slice())
        .await?;
    Ok(paged(&paging, &page, |it| ContentVersion {
        version: it.version,
        body: it.body.clone(),
        user: User::owner(&it.editor, &cx.base),
        created_at: rfc3339(it.created),
    }))
}

/// Deletes an earlier version of a body or a comment. Gitea has no such route.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/history/{version}", operation_id = "issueDeleteVersion",
    responses((status = 204)),
)]
async fn delete_version(cx: Target<Edit>, Path(path): Path<VersionPath>) -> ApiResult<StatusCode> {
    cx.tracker
        .delete_version(&cx.viewer, &cx.repo, cx.post(), path.version)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
