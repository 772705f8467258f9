use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::{Repository, Viewer};
use frontend_content::{BranchCommit, Verification, attribute_tips, read_decoded_commit};
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use git_id::{ObjectId, RefName};
use git_store::View;
use serde::Deserialize;

use crate::api::model::{Branch, Permission};

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct BranchQuery {
    /// Only branches whose name contains this text.
    q: Option<String>,
}

/// Lists branches.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/branches",
    tag = "repository",
    operation_id = "repoListBranches",
    params(BranchQuery, PageQuery),
    responses((status = 200, body = [Branch])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<BranchQuery>,
    paging: Paging,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let text = query.q.unwrap_or_default();
    let branches = view.refs().refs().iter().filter_map(|entry| {
        entry
            .name
            .as_branch()
            .filter(|name| name.contains(&text))
            .map(|name| (name.to_owned(), entry.id))
    });
    let (branches, total) = paging.cut(branches.collect());
    let models = to_models(&state, &viewer, &repo, &view, &base, branches).await?;
    Ok(paging.respond(&models, total))
}

/// Gets a branch.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/branches/{*branch}",
    tag = "repository",
    operation_id = "repoGetBranch",
    params(("branch" = String, Path, description = "The branch name")),
    responses((status = 200, body = Branch)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, branch)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Json<Branch>, ApiError> {
    Ok(Json(load(&state, &viewer, &base, &repo, &branch).await?))
}

/// Loads the current state of a branch.
pub(super) async fn load(
    state: &AppState,
    viewer: &Viewer,
    base: &BaseUrl,
    repo: &Repository,
    branch: &str,
) -> Result<Branch, ApiError> {
    let view = View::open(&state.git, repo).await?;
    let ref_name = RefName::branch(branch).map_err(|_| ApiError::not_found())?;
    let id = view
        .refs()
        .get(&ref_name)
        .ok_or_else(ApiError::not_found)?
        .id;
    let branches = vec![(branch.to_owned(), id)];
    let mut models = to_models(state, viewer, repo, &view, base, branches).await?;
    models.pop().ok_or_else(ApiError::not_found)
}

async fn to_models(
    state: &AppState,
    viewer: &Viewer,
    repo: &Repository,
    view: &View,
    base: &BaseUrl,
    branches: Vec<(String, ObjectId)>,
) -> Result<Vec<Branch>, ApiError> {
    if branches.is_empty() {
        return Ok(Vec::new());
    }
    let may_push = Permission::of(viewer, repo).may_push();
    let url = format!("{}/{}", base.as_str(), repo.full_name());
    let read = view.read(move |objects| {
        let (mut names, mut tips) = (Vec::new(), Vec::new());
        for (name, id) in branches {
            if let Some(commit) = read_decoded_commit(objects, &id)? {
                let url = format!("{url}/commit/{id}");
                let verification = Verification::read(objects, &id)?;
                tips.push(BranchCommit::new(
                    id.to_string(),
                    &commit,
                    url,
                    verification,
                ));
                names.push(name);
            }
        }
        Ok((names, tips))
    });
    let (names, mut tips) = read.await?;
    attribute_tips(state, viewer, &mut tips).await?;
    let names: Vec<_> = names.iter().map(String::as_str).collect();
    let protections = state
        .forge
        .protected_branches
        .describe(viewer, repo, &names);
    let details = tips.into_iter().zip(protections.await?);
    let models = names
        .iter()
        .zip(details)
        .map(|(name, (tip, protection))| Branch::new(name, tip, may_push, protection));
    Ok(models.collect())
}
