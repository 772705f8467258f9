use std::slice;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use frontend_content::{Commit, CommitDetails, Expected, RepoUrls, Revision, attribute_commits};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::new_commit::{branch_name, now, signature};
use frontend_core::permission::{Repo, Write};
use git_services::{
    ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, Services as _,
};
use git_store::{CommitWriteError, RefUpdate, View};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::api::changes::options::require_user;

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
    let style = parse_style(&body.style)?;
    let author = signature(require_user(&caller.viewer)?, now(&state));
    let message = match body.commit_message.trim() {
        "" => format!("Merge branch '{}' into {}\n", body.head, body.base),
        message => format!("{message}\n"),
    };
    if body.head.is_empty() {
        return Err(ApiError::invalid("head must not be empty"));
    }
    let view = View::open(&state.git, &writer.repository).await?;
    let tip = Revision::resolve_branch_first(&view, &body.head, Expected::Commit)
        .await?
        .tip;
    let write = writer.write(move |context| {
        let missing = |name: &str| CommitWriteError::BranchNotFound {
            name: name.to_owned(),
        };
        let name = branch_name(&body.base)?;
        let onto = context
            .refs
            .get(&name)
            .ok_or_else(|| missing(&body.base))?
            .id;
        let integration = Integration {
            style,
            onto,
            tip,
            author: author.clone(),
            committer: author.clone(),
            message: message.clone().into_bytes(),
            options: MergeOptions {
                ours: &body.base,
                theirs: &body.head,
                style: ConflictStyle::Merge,
            },
        };
        match context.services.integrate(context.draft, &integration)? {
            Integrated::Done(new) => Ok(RefUpdate {
                name,
                old: Some(onto),
                new: Some(new),
            }),
            Integrated::UpToDate => Err(CommitWriteError::NoChanges),
            Integrated::NotFastForward => Err(CommitWriteError::NotFastForward),
            Integrated::Conflicts { merged, .. } => Err(CommitWriteError::Conflicts {
                conflicts: merged.conflicts,
            }),
        }
    });
    let tip = match write.await {
        Ok(update) => update.new.ok_or_else(ApiError::not_found)?,
        Err(CommitWriteError::NoChanges) => return Ok(StatusCode::NO_CONTENT.into_response()),
        Err(error) => return Err(error.into()),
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
