//! REST routes of stacks and versions.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::repositories::MergeMethod;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Repo, Write};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use review_pulls::PullsUnit;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::PullPath;
use crate::{MergeOptions, Merger, NextStep, Overview};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(show))
        .routes(routes!(merge))
        .routes(routes!(restack))
        .routes(routes!(versions))
}

/// A pull request of a stack.
#[derive(Serialize, ToSchema)]
struct StackEntry {
    number: u64,
    title: String,
    base_branch: String,
    head_branch: String,
    head_commit_id: String,
    next_step: NextStep,
}

/// The choices for all merges of a stack.
#[derive(Deserialize, ToSchema)]
struct MergeStackOption {
    /// The merge method; by default the repository's.
    #[serde(rename = "do")]
    #[schema(value_type = Option<String>)]
    method: Option<MergeMethod>,
    /// The expected heads, the lowest first.
    #[serde(default)]
    head_commit_ids: Vec<String>,
    delete_branch_after_merge: Option<bool>,
}

/// One head that a pull request has had.
#[derive(Serialize, ToSchema)]
struct PullVersion {
    number: u64,
    head_commit_id: String,
    merge_base: String,
    forced: bool,
    created_at: String,
}

/// Lists a pull request with those below and above it, the lowest first.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/pulls/{index}/stack", tag = "repository", operation_id = "repoGetPullStack",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 200, body = [StackEntry])),
)]
async fn show(
    repo: Repo<Read, PullsUnit>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
) -> Result<Json<Vec<StackEntry>>, ApiError> {
    let pull = merger.pulls().get(&viewer, &repo, index).await?;
    let (stack, mut entries) = (merger.stack(&repo, &pull).await?, Vec::new());
    let overview = Overview::load(&merger, &viewer, &repo, &stack.around(&pull)).await?;
    for it in stack.around(&pull) {
        entries.push(StackEntry {
            number: it.number(),
            title: it.issue.title.clone(),
            base_branch: it.base_branch.clone(),
            head_branch: it.head_branch.clone(),
            head_commit_id: it.head().to_string(),
            next_step: overview.next_step(it).await?,
        });
    }
    Ok(Json(entries))
}

/// Merges a pull request after all those below it, each as soon as it meets the rules.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/pulls/{index}/merge/stack", tag = "repository", operation_id = "repoMergePullStack",
    params(("index" = u64, Path, description = "The number of the pull request")),
    request_body = MergeStackOption, responses((status = 202)),
)]
async fn merge(
    repo: Repo<Write>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
    Body(option): Body<MergeStackOption>,
) -> Result<StatusCode, ApiError> {
    let options = MergeOptions {
        method: option.method,
        delete_branch: option.delete_branch_after_merge,
        ..MergeOptions::default()
    };
    merger
        .merge_stack(&viewer, &repo, index, options, &option.head_commit_ids)
        .await?;
    Ok(StatusCode::ACCEPTED)
}

/// Rebases a pull request whose move onto a new base has stopped, with those above it.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/pulls/{index}/restack", tag = "repository", operation_id = "repoRestackPull",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 202)),
)]
async fn restack(
    repo: Repo<Write>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
) -> Result<StatusCode, ApiError> {
    merger.restack(&viewer, &repo, index).await?;
    Ok(StatusCode::ACCEPTED)
}

/// Lists the versions of a pull request, newest first.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/pulls/{index}/versions", tag = "repository", operation_id = "repoListPullVersions",
    params(("index" = u64, Path, description = "The number of the pull request"), PageQuery),
    responses((status = 200, body = [PullVersion])),
)]
async fn versions(
    repo: Repo<Read, PullsUnit>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let pull = merger.pulls().get(&viewer, &repo, index).await?;
    let page = merger.pulls().revisions(&pull, paging.slice()).await?;
    let models = page.items.iter().map(|it| PullVersion {
        number: it.number,
        head_commit_id: it.head.to_string(),
        merge_base: it.merge_base.to_string(),
        forced: it.is_forced,
        created_at: frontend_core::time::rfc3339(it.created),
    });
    Ok(paging.respond(&Vec::from_iter(models), page.total))
}
