use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use frontend_content::{Expected, Revision, create_branch, delete_branch};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Repo, Write};
use git_id::RefName;
use git_store::View;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::branches::load;
use crate::api::changes::caller::Caller;
use crate::api::model::Branch;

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
    let view = View::open(&state.git, &writer.repository).await?;
    let old_branch = RefName::branch(&body.old_branch_name).ok();
    let old_branch = old_branch.filter(|name| view.refs().get(name).is_some());
    let from = match (body.old_ref_name.as_str(), &old_branch) {
        // Here the branch wins over a tag of the same name.
        ("", Some(branch)) => branch.as_str(),
        ("", None) => &body.old_branch_name,
        (name, _) => name,
    };
    let start = Revision::resolve_branch_first(&view, from, Expected::Commit)
        .await?
        .tip;
    let new_name = body.new_branch_name.clone();
    let write = writer.write(move |context| create_branch(context.refs, &new_name, start));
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
    let write = writer.write(move |context| delete_branch(context.refs, &branch));
    write.await?;
    Ok(StatusCode::NO_CONTENT)
}
