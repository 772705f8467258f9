use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Repo, Write};
use git_id::{ObjectId, RefName};
use git_pack::Kind;
use git_serve::RefSnapshot;
use git_store::{CommitWriteError, RefUpdate};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::branches::load;
use crate::api::changes::caller::Caller;
use crate::api::model::Branch;
use crate::content::branch_name;

/// Options for creating a branch.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct CreateBranchRepoOption {
    new_branch_name: String,
    /// The starting point, if `old_ref_name` is empty.
    #[serde(default)]
    old_branch_name: String,
    /// The branch, tag or commit to start from; by default the default branch.
    #[serde(default)]
    old_ref_name: String,
}

/// Creates a branch.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/branches",
    tag = "repository",
    operation_id = "repoCreateBranch",
    request_body = CreateBranchRepoOption,
    responses((status = 201, body = Branch), (status = 409, description = "The branch exists")),
)]
pub(crate) async fn create(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    Body(body): Body<CreateBranchRepoOption>,
) -> Result<(StatusCode, Json<Branch>), ApiError> {
    let writer = caller.writer(&state, repo);
    let from = [body.old_ref_name, body.old_branch_name];
    let from = from.into_iter().find(|name| !name.is_empty());
    let new_name = body.new_branch_name.clone();
    let write = writer.write(move |context| {
        let name = branch_name(&new_name)?;
        if context.refs.get(&name).is_some() {
            return Err(CommitWriteError::BranchExists {
                name: new_name.clone(),
            });
        }
        let start = resolve_start(context.refs, from.as_deref());
        let objects = context.draft.objects();
        let header = match &start {
            Some(start) => objects.header(start)?,
            None => None,
        };
        let is_commit = header.is_some_and(|header| header.kind == Kind::Commit);
        if !is_commit {
            return Err(CommitWriteError::BranchNotFound {
                name: from.clone().unwrap_or_default(),
            });
        }
        Ok(RefUpdate {
            name,
            old: None,
            new: start,
        })
    });
    write.await?;
    let name = &body.new_branch_name;
    let branch = load(
        &state,
        &caller.viewer,
        &caller.base,
        &writer.repository,
        name,
    )
    .await?;
    Ok((StatusCode::CREATED, Json(branch)))
}

/// Resolves a branch, tag, full ref name or object id. Without a name, returns the tip of the
/// default branch.
pub(super) fn resolve_start(refs: &RefSnapshot, name: Option<&str>) -> Option<ObjectId> {
    let Some(name) = name else {
        return refs.head_id();
    };
    let names = [
        RefName::branch(name),
        RefName::tag(name),
        RefName::new(name),
    ];
    let mut entries = names.iter().flatten().filter_map(|name| refs.get(name));
    match entries.next() {
        Some(entry) => Some(entry.peeled.unwrap_or(entry.id)),
        None => name.parse().ok(),
    }
}

/// Deletes a branch.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/branches/{*branch}",
    tag = "repository",
    operation_id = "repoDeleteBranch",
    params(("branch" = String, Path, description = "The branch name")),
    responses((status = 204)),
)]
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((_, _, branch)): Path<(String, String, String)>,
    repo: Repo<Write>,
) -> Result<StatusCode, ApiError> {
    let writer = caller.writer(&state, repo);
    let write = writer.write(move |context| {
        let name = branch_name(&branch)?;
        match context.refs.get(&name) {
            Some(entry) => Ok(RefUpdate {
                old: Some(entry.id),
                new: None,
                name,
            }),
            None => Err(CommitWriteError::BranchNotFound {
                name: branch.clone(),
            }),
        }
    });
    write.await?;
    Ok(StatusCode::NO_CONTENT)
}
