use std::slice;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use frontend_content::{Commit, CommitDetails, RepoUrls, attribute_commits};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Repo, Write};
use git_services::MergeStyle;
use git_store::View;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::changes::{BranchMerge, merge_branch};

/// Options for merging into a branch.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct MergeBranchOption {
    /// The branch to merge into.
    base: String,
    /// The branch, tag or commit to merge.
    head: String,
    #[serde(default)]
    commit_message: String,
    /// `merge` (the default), `squash`, `rebase`, `rebase-merge` or `fast-forward-only`, as for
    /// Gitea's pull requests.
    #[serde(default)]
    style: String,
}

fn parse_style(name: &str) -> Result<MergeStyle, ApiError> {
    Ok(match name {
        "" | "merge" => MergeStyle::Merge,
        "squash" => MergeStyle::Squash,
        "rebase" => MergeStyle::Rebase,
        "rebase-merge" => MergeStyle::RebaseMerge,
        "fast-forward-only" => MergeStyle::FastForward,
        other => {
            let known = "merge, squash, rebase, rebase-merge, fast-forward-only";
            return Err(ApiError::invalid(format!(
                "style {other:?} is none of {known}"
            )));
        }
    })
}

/// Merges a branch, tag or commit into a branch.
///
/// The route follows GitHub's API.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/merges",
    tag = "repository",
    operation_id = "repoMergeBranch",
    request_body = MergeBranchOption,
    responses(
        (status = 201, body = Commit),
        (status = 204, description = "There is nothing to merge"),
        (status = 409, description = "The branches conflict"),
    ),
)]
pub(crate) async fn merge(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    Body(body): Body<MergeBranchOption>,
) -> Result<Response, ApiError> {
    let writer = caller.writer(&state, repo);
    let merge = BranchMerge {
        style: parse_style(&body.style)?,
        base: body.base,
        head: body.head,
        message: body.commit_message,
    };
    let Some(tip) = merge_branch(&state, &writer, merge).await? else {
        return Ok(StatusCode::NO_CONTENT.into_response());
    };
    let urls = RepoUrls::new(caller.base.as_str(), &writer.repository.full_name());
    let view = View::open(&state.git, &writer.repository).await?;
    let read =
        view.run(move |services| Commit::read(services, &tip, &urls, CommitDetails::default()));
    let mut commit = read.await?.ok_or_else(ApiError::not_found)?;
    attribute_commits(
        &state,
        &caller.viewer,
        &caller.base,
        slice::from_mut(&mut commit),
    )
    .await?;
    Ok((StatusCode::CREATED, Json(commit)).into_response())
}
