use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use git_services::{
    ConflictStyle, Integrated, Integration, MergeOptions, MergeStyle, Services as _,
};
use http::StatusCode;
use serde::Deserialize;

use super::branches::find;
use super::caller::Caller;
use super::options::account;
use crate::api::model::{Addresses, Commit};
use crate::content::{branch_name, now, signature};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use git_store::{CommitWriteError, RefUpdate, View};

/// A branch that is to get into another.
#[derive(Debug, Deserialize)]
pub(crate) struct Wanted {
    base: String,
    head: String,
    #[serde(default)]
    commit_message: String,
    /// In Gitea's words for pull requests.
    #[serde(default)]
    style: String,
}

fn style(name: &str) -> Result<MergeStyle, ApiError> {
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

/// `POST /repos/{owner}/{name}/merges`, in GitHub's shape: merges a branch, tag or commit into a branch. 204 if there
/// is nothing to merge.
pub(crate) async fn merge(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name)): Path<(String, String)>,
    Body(asked): Body<Wanted>,
) -> Result<Response, ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let style = style(&asked.style)?;
    let by = signature(account(&caller.viewer)?, now(&state));
    let message = match asked.commit_message.trim() {
        "" => format!("Merge branch '{}' into {}\n", asked.head, asked.base),
        message => format!("{message}\n"),
    };
    let made = writer.make(move |context| {
        let missing = |name: &str| CommitWriteError::NoBranch {
            name: name.to_owned(),
        };
        let name = branch_name(&asked.base)?;
        let onto = context
            .refs
            .get(&name)
            .ok_or_else(|| missing(&asked.base))?
            .id;
        let tip = find(context.refs, Some(&asked.head)).ok_or_else(|| missing(&asked.head))?;
        let wanted = Integration {
            style,
            onto,
            tip,
            author: by.clone(),
            committer: by.clone(),
            message: message.clone().into_bytes(),
            options: MergeOptions {
                ours: &asked.base,
                theirs: &asked.head,
                style: ConflictStyle::Merge,
            },
        };
        match context.services.integrate(context.draft, &wanted)? {
            Integrated::Done(new) => Ok(RefUpdate {
                name,
                old: Some(onto),
                new: Some(new),
            }),
            Integrated::UpToDate => Err(CommitWriteError::Nothing),
            Integrated::NotFastForward => Err(CommitWriteError::OwnCommits),
            Integrated::Conflicts { merged, .. } => Err(CommitWriteError::Conflicts {
                conflicts: merged.conflicts,
            }),
        }
    });
    let tip = match made.await {
        Ok(update) => update.new.ok_or_else(ApiError::not_found)?,
        Err(CommitWriteError::Nothing) => return Ok(StatusCode::NO_CONTENT.into_response()),
        Err(error) => return Err(error.into()),
    };
    let addresses = Addresses::new(caller.base.as_str(), &writer.row.full_name());
    let view = View::open(&state.git, &writer.row).await?;
    let read = view.read(move |objects| Commit::read(objects, &tip, &addresses));
    let commit = read.await?.ok_or_else(ApiError::not_found)?;
    Ok((StatusCode::CREATED, Json(commit)).into_response())
}
