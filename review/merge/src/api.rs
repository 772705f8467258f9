//! REST routes: Gitea's for merging, and additions for requirements, reverts and the queue.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::repositories::MergeMethod;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo, Write};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use git_id::RefName;
use http::StatusCode;
use review_pulls::{PullRequest, PullsUnit};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::Result;
use crate::manual::MANUALLY_MERGED;
use crate::{MergeError, MergeOptions, MergeRequest, Merger, Outcome, PendingMerge};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(merge, is_merged, cancel))
        .routes(routes!(requirements))
        .routes(routes!(revert))
        .routes(routes!(queue))
        .merge(crate::stack::api::routes())
}

#[derive(Debug, Deserialize)]
pub(crate) struct PullPath {
    pub(crate) index: u64,
}

/// How to merge a pull request. The older names `MergeTitleField`, `MergeMessageField` and
/// `MergeCommitID` work too.
#[derive(Debug, Deserialize, ToSchema)]
struct MergePullRequestOption {
    /// `merge`, `rebase`, `rebase-merge`, `squash`, `fast-forward-only` or `manually-merged`.
    #[serde(rename = "do")]
    style: String,
    /// The first line of the message of the merge or squash commit.
    #[serde(alias = "MergeTitleField")]
    merge_title_field: Option<String>,
    /// The rest of that message.
    #[serde(alias = "MergeMessageField")]
    merge_message_field: Option<String>,
    /// For `manually-merged`: the commit of the base branch that merged it.
    #[serde(default, alias = "MergeCommitID")]
    merge_commit_id: String,
    /// The expected head commit. Any other head is refused with 409.
    #[serde(default)]
    head_commit_id: String,
    /// Whether to override the branch's rule, if the caller may.
    #[serde(default)]
    force_merge: bool,
    /// Whether to enable auto-merge if it cannot be merged yet.
    #[serde(default)]
    merge_when_checks_succeed: bool,
    /// Whether to delete the head branch; by default as the repository sets.
    delete_branch_after_merge: Option<bool>,
}

/// Whether and how the caller can merge a pull request.
#[derive(Debug, Serialize, ToSchema)]
struct MergeRequirements {
    /// The head that was evaluated.
    head_commit_id: String,
    /// Whether a merge request would merge it, or add it to the merge queue.
    ready: bool,
    /// Whether `force_merge` would override the unmet requirements.
    can_override: bool,
    /// The allowed values of `do`, the default first.
    styles: Vec<String>,
    requirements: Vec<MergeRequirement>,
    /// Whether auto-merge is enabled.
    auto_merge: bool,
    /// Its place in the merge queue, from 1.
    queue_position: Option<usize>,
    next_step: crate::NextStep,
}

/// One condition for merging.
#[derive(Debug, Serialize, ToSchema)]
struct MergeRequirement {
    /// The kind of requirement, such as `approvals` or `statuses`.
    kind: String,
    met: bool,
    message: String,
}

/// A pull request in a merge queue.
#[derive(Debug, Serialize, ToSchema)]
struct MergeQueueEntry {
    position: usize,
    number: u64,
    title: String,
    /// The name of the user who added it.
    queued_by: String,
    queued_at: String,
    style: String,
    /// The branch under test, once it is built.
    head_ref: Option<String>,
    /// The commit to which to report statuses.
    head_sha: Option<String>,
    /// The commit that it was built on.
    base_sha: Option<String>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct QueueQuery {
    /// The base branch; by default the default branch.
    branch: Option<String>,
}

impl MergePullRequestOption {
    /// Returns the request, which has no method for `manually-merged`.
    fn request(&self) -> Result<MergeRequest> {
        let method = MergeMethod::parse(self.style.trim());
        if method.is_none() && !self.style.trim().eq_ignore_ascii_case(MANUALLY_MERGED) {
            let names = MergeMethod::ALL.map(MergeMethod::as_str).join(", ");
            return Err(MergeError::invalid(
                "do",
                format!("must be {names} or {MANUALLY_MERGED}"),
            ));
        }
        let head = Some(self.head_commit_id.trim()).filter(|head| !head.is_empty());
        let head = head.map(str::parse).transpose();
        Ok(MergeRequest {
            options: MergeOptions {
                method,
                title: self.merge_title_field.clone(),
                message: self.merge_message_field.clone(),
                // Go clients send an empty string for an unset field.
                keeps_blank_message: self
                    .merge_message_field
                    .as_ref()
                    .is_some_and(|it| !it.is_empty()),
                delete_branch: self.delete_branch_after_merge,
            },
            head: head
                .map_err(|_| MergeError::invalid("head_commit_id", "must be a full commit id"))?,
            force: crate::OverridePolicy::requested_if(self.force_merge),
            refuses_queue: false,
            replaces_auto_merge: false,
            when_ready: self.merge_when_checks_succeed,
        })
    }
}

/// Merges a pull request, enables its auto-merge, or adds it to the merge queue.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/merge",
    tag = "repository",
    operation_id = "repoMergePullRequest",
    params(("index" = u64, Path, description = "The number of the pull request")),
    request_body = MergePullRequestOption,
    responses(
        (status = 200, description = "It is merged."),
        (status = 201, description = "Auto-merge is enabled, or it is in the merge queue."),
        (status = 405, description = "It is merged already, or a requirement is unmet."),
        (status = 409, description = "The head is another one, or the style does not apply."),
    ),
)]
async fn merge(
    repo: Repo<Write>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
    Body(option): Body<MergePullRequestOption>,
) -> Result<StatusCode, ApiError> {
    let request = option.request()?;
    if request.options.method.is_none() {
        let commit = &option.merge_commit_id;
        Box::pin(merger.mark_merged_with(&viewer, &repo, index, commit, &request)).await?;
        return Ok(StatusCode::OK);
    }
    Ok(match merger.merge(&viewer, &repo, index, request).await? {
        Outcome::Merged(_) => StatusCode::OK,
        Outcome::Scheduled | Outcome::Queued => StatusCode::CREATED,
    })
}

/// Checks whether a pull request is merged.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/merge",
    tag = "repository",
    operation_id = "repoPullRequestIsMerged",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 204, description = "It is merged; otherwise the status is 404.")),
)]
async fn is_merged(
    repo: Repo<Read, PullsUnit>,
    Extension(merger): Extension<Merger>,
    Path(PullPath { index }): Path<PullPath>,
) -> Result<StatusCode, ApiError> {
    let merge = merger
        .pulls()
        .find(&repo, index)
        .await?
        .and_then(|pull| pull.merge);
    merge
        .map(|_| StatusCode::NO_CONTENT)
        .ok_or_else(ApiError::not_found)
}

/// Disables auto-merge, or takes a pull request out of the merge queue.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/pulls/{index}/merge",
    tag = "repository",
    operation_id = "repoCancelScheduledAutoMerge",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 204, description = "It will not be merged.")),
)]
async fn cancel(
    repo: Repo<Write>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
) -> Result<StatusCode, ApiError> {
    Box::pin(merger.cancel(&viewer, &repo, index)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the met and unmet conditions for merging a pull request.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/pulls/{index}/merge/requirements",
    tag = "repository",
    operation_id = "repoGetMergeRequirements",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 200, body = MergeRequirements)),
)]
async fn requirements(
    repo: Repo<Read, PullsUnit>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Path(PullPath { index }): Path<PullPath>,
) -> Result<Json<MergeRequirements>, ApiError> {
    let pull = merger.pulls().get(&viewer, &repo, index).await?;
    let found = merger.requirements(&viewer, &repo, &pull).await?;
    let pending = merger.pending(&repo, &pull).await?;
    let items = found.items.iter().map(|item| MergeRequirement {
        kind: item.kind.as_str().to_owned(),
        met: item.is_met,
        message: item.message.clone(),
    });
    Ok(Json(MergeRequirements {
        next_step: crate::Overview::load(&merger, &viewer, &repo, &[&pull])
            .await?
            .next_step(&pull)
            .await?,
        head_commit_id: found.head.to_string(),
        ready: found.is_ready() && !found.methods.is_empty(),
        can_override: found.may_override,
        styles: found
            .methods
            .iter()
            .map(|method| method.as_str().to_owned())
            .collect(),
        requirements: items.collect(),
        auto_merge: matches!(pending, Some(PendingMerge::Auto { .. })),
        queue_position: match pending {
            Some(PendingMerge::Queued(entry)) => Some(entry.position),
            _ => None,
        },
    }))
}

/// Opens a pull request that undoes a merged one.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/pulls/{index}/revert",
    tag = "repository",
    operation_id = "repoRevertPullRequest",
    params(("index" = u64, Path, description = "The number of the pull request")),
    responses((status = 201, body = PullRequest)),
)]
async fn revert(
    repo: Repo<Write>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(PullPath { index }): Path<PullPath>,
) -> Result<(StatusCode, Json<PullRequest>), ApiError> {
    let pull = Box::pin(merger.revert(&viewer, &repo, index)).await?;
    let model = merger
        .pulls()
        .models(&viewer, &repo, vec![pull], &base)
        .await?
        .pop();
    Ok((
        StatusCode::CREATED,
        Json(model.ok_or_else(ApiError::not_found)?),
    ))
}

/// Lists the merge queue of a branch, next to merge first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/merge_queue",
    tag = "repository",
    operation_id = "repoListMergeQueue",
    params(QueueQuery, PageQuery),
    responses((status = 200, body = [MergeQueueEntry])),
)]
async fn queue(
    repo: Repo<Read, PullsUnit>,
    Extension(merger): Extension<Merger>,
    Extension(viewer): Extension<Viewer>,
    Query(query): Query<QueueQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let refs = merger.view(&repo).await?.snapshot();
    let default = refs.head_target().and_then(RefName::as_branch);
    let branch = query
        .branch
        .as_deref()
        .filter(|branch| !branch.is_empty())
        .or(default);
    let entries = merger
        .queue(&viewer, &repo, branch.unwrap_or_default())
        .await?;
    let actors = Vec::from_iter(entries.iter().map(|entry| entry.actor));
    let accounts = merger.tracker().accounts(actors).await?;
    let models = entries.into_iter().map(|entry| MergeQueueEntry {
        position: entry.position,
        number: entry.number,
        title: entry.title,
        queued_by: accounts.get(entry.actor).name,
        queued_at: frontend_core::time::rfc3339(entry.queued),
        style: entry.method.as_str().to_owned(),
        head_ref: entry
            .group
            .as_ref()
            .map(|group| format!("refs/heads/{}", group.branch)),
        head_sha: entry.group.as_ref().map(|group| group.commit.to_string()),
        base_sha: entry.group.as_ref().map(|group| group.parent.to_string()),
    });
    let (page, total) = paging.cut(models.collect());
    Ok(paging.respond(&page, total))
}
