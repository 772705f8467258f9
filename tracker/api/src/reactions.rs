//! The reactions to bodies and comments.

use axum::Json;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::Read;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use http::StatusCode;
use serde::Deserialize;
use tracker_core::models;
use utoipa::ToSchema;

use crate::context::{ApiResult, Participate, Target, paged};

pub(crate) fn routes() -> Vec<ApiRoute> {
    let route = routes!(list, add, remove);
    let path = "/repos/{owner}/{repo}/issues/comments/{comment_id}/reactions";
    let ids = [
        "issueGetCommentReactions",
        "issuePostCommentReaction",
        "issueDeleteCommentReaction",
    ];
    vec![route.alias(path, &ids), route]
}

/// A reaction.
#[derive(Debug, Deserialize, ToSchema)]
struct EditReactionOption {
    /// `+1`, `-1`, `laugh`, `hooray`, `confused`, `heart`, `rocket` or `eyes`.
    content: String,
}

/// Lists the reactions to a body or a comment.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/reactions", operation_id = "issueGetIssueReactions",
    params(PageQuery), responses((status = 200, body = [models::Reaction])),
)]
async fn list(cx: Target<Read>, paging: Paging) -> ApiResult {
    let page = cx
        .tracker
        .reactions(&cx.viewer, &cx.repo, cx.post(), paging.slice())
        .await?;
    Ok(paged(&paging, &page, |it| {
        models::Reaction::new(it, &cx.base)
    }))
}

/// Adds your reaction.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/reactions", operation_id = "issuePostIssueReaction",
    request_body = EditReactionOption,
    responses(
        (status = 200, body = models::Reaction, description = "You had already added it"),
        (status = 201, body = models::Reaction),
    ),
)]
async fn add(
    cx: Target<Participate>,
    Body(input): Body<EditReactionOption>,
) -> ApiResult<(StatusCode, Json<models::Reaction>)> {
    let added = cx
        .tracker
        .react(&cx.viewer, &cx.repo, cx.post(), &input.content, true);
    let (reaction, is_new) = added.await?;
    let status = if is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok((status, Json(models::Reaction::new(&reaction, &cx.base))))
}

/// Removes your reaction.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/reactions", operation_id = "issueDeleteIssueReaction",
    request_body = EditReactionOption, responses((status = 204)),
)]
async fn remove(
    cx: Target<Participate>,
    Body(input): Body<EditReactionOption>,
) -> ApiResult<StatusCode> {
    cx.tracker
        .react(&cx.viewer, &cx.repo, cx.post(), &input.content, false)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
