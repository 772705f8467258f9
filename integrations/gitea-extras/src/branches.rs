//! Moving and renaming a branch.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use domain::Unit;
use frontend_content::resolve_commit;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Repo, Write};
use frontend_core::{AppState, Committer};
use git_id::{ObjectId, RefName};
use git_services::Services;
use git_store::{CommitWriteError, CommitWriter, RefUpdate, View};
use http::StatusCode;
use review_merge::rename_branch;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::GiteaModule;

/// The commit to which a branch moves.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct UpdateBranchRepoOption {
    /// The new commit, or any revision.
    new_commit_id: String,
    /// The commit at which the branch must be.
    #[serde(default)]
    old_commit_id: String,
    /// Whether the branch may lose commits.
    #[serde(default)]
    force: bool,
}

/// The new name of a branch.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct RenameBranchRepoOption {
    name: String,
}

/// Returns the full name and the tip of a branch.
fn find(view: &View, branch: &str) -> Result<(RefName, ObjectId), CommitWriteError> {
    let name = RefName::branch(branch).ok();
    let entry = name.and_then(|name| view.refs().get(&name));
    let found = entry.map(|entry| (entry.name.clone(), entry.id));
    let name = branch.to_owned();
    found.ok_or(CommitWriteError::BranchNotFound { name })
}

async fn resolve_field(view: &View, field: &str, text: &str) -> Result<ObjectId, ApiError> {
    let invalid = || ApiError::invalid(format!("invalid field `{field}`: {text:?} is no commit"));
    if text.is_empty() {
        return Err(invalid());
    }
    match resolve_commit(view, text).await {
        Err(error) if error.status() == StatusCode::NOT_FOUND => Err(invalid()),
        result => result,
    }
}

/// Moves a branch, unless it has left the commit `old`.
async fn swap(
    writer: &CommitWriter,
    (name, old): (RefName, ObjectId),
    new: Option<ObjectId>,
) -> Result<(), CommitWriteError> {
    let write = writer.write(move |context| {
        let (name, old) = (name.clone(), Some(old));
        match context.refs.get(&name).map(|entry| entry.id) == old {
            true => Ok(RefUpdate { name, old, new }),
            false => Err(CommitWriteError::Busy { name }),
        }
    });
    write.await.map(drop)
}

/// Moves a branch to another commit, under the same checks as a push.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/branches/{*branch}",
    tag = "repository",
    operation_id = "repoUpdateBranch",
    params(("branch" = String, Path, description = "The branch name")),
    request_body = UpdateBranchRepoOption,
    responses((status = 204), (status = 409, description = "The branch moved meanwhile")),
)]
pub(crate) async fn update(
    State(state): State<Arc<AppState>>,
    committer: Committer,
    Path((_, _, branch)): Path<(String, String, String)>,
    repo: Repo<Write>,
    Body(body): Body<UpdateBranchRepoOption>,
) -> Result<StatusCode, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let (name, old) = find(&view, &branch)?;
    let expected = &body.old_commit_id;
    if !expected.is_empty() && resolve_field(&view, "old_commit_id", expected).await? != old {
        let message = format!("invalid field `old_commit_id`: the branch is at {old}");
        return Err(ApiError::invalid(message));
    }
    let new = resolve_field(&view, "new_commit_id", &body.new_commit_id).await?;
    if new == old {
        return Ok(StatusCode::NO_CONTENT);
    }
    let bases = view.run(move |services| services.merge_bases(&old, &new));
    if !body.force && !bases.await?.contains(&old) {
        let message = "the branch would lose commits; set `force` to move it anyway";
        return Err(ApiError::invalid(message));
    }
    let writer = committer.writer(&state, repo.into_inner(), Unit::Code);
    swap(&writer, (name, old), Some(new)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Renames a branch.
///
/// Its unmerged pull requests and a protection rule of its name follow it, and the default branch
/// stays the default.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/branches/{*branch}",
    tag = "repository",
    operation_id = "repoRenameBranch",
    params(("branch" = String, Path, description = "The branch name")),
    request_body = RenameBranchRepoOption,
    responses((status = 204), (status = 409, description = "The branch moved meanwhile")),
)]
pub(crate) async fn rename(
    Extension(module): Extension<GiteaModule>,
    committer: Committer,
    Path((_, _, old)): Path<(String, String, String)>,
    repo: Repo<Write>,
    Body(RenameBranchRepoOption { name: new }): Body<RenameBranchRepoOption>,
) -> Result<StatusCode, ApiError> {
    rename_branch(
        &module.pulls,
        &module.protection,
        &committer,
        &repo,
        old,
        new,
    )
    .await?;
    Ok(StatusCode::NO_CONTENT)
}
