use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use git_id::{ObjectId, RefName};
use git_pack::Kind;
use git_serve::RefSnapshot;
use http::StatusCode;
use serde::Deserialize;

use super::caller::Caller;
use crate::api::branches::show;
use crate::api::model::Branch;
use crate::content::branch_name;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use git_store::{CommitWriteError, RefUpdate};

/// A branch to be made.
#[derive(Debug, Deserialize)]
pub(crate) struct NewBranch {
    new_branch_name: String,
    #[serde(default)]
    old_branch_name: String,
    #[serde(default)]
    old_ref_name: String,
}

/// `POST /repos/{owner}/{name}/branches`: a branch that begins where another, a tag or a commit is.
pub(crate) async fn create(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name)): Path<(String, String)>,
    Body(asked): Body<NewBranch>,
) -> Result<(StatusCode, Json<Branch>), ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let from = [asked.old_ref_name, asked.old_branch_name];
    let from = from.into_iter().find(|name| !name.is_empty());
    let new_name = asked.new_branch_name.clone();
    let made = writer.make(move |context| {
        let name = branch_name(&new_name)?;
        if context.refs.get(&name).is_some() {
            return Err(CommitWriteError::BranchExists {
                name: new_name.clone(),
            });
        }
        let start = find(context.refs, from.as_deref());
        let objects = context.draft.objects();
        let header = match &start {
            Some(start) => objects.header(start)?,
            None => None,
        };
        let is_commit = header.is_some_and(|header| header.kind == Kind::Commit);
        if !is_commit {
            return Err(CommitWriteError::NoBranch {
                name: from.clone().unwrap_or_default(),
            });
        }
        Ok(RefUpdate {
            name,
            old: None,
            new: start,
        })
    });
    made.await?;
    let name = &asked.new_branch_name;
    let branch = show(&state, &caller.viewer, &caller.base, &writer.row, name).await?;
    Ok((StatusCode::CREATED, Json(branch)))
}

/// What a name means to a new branch or tag: a branch, a tag, a full ref name or a commit; without one, the default branch.
pub(super) fn find(refs: &RefSnapshot, name: Option<&str>) -> Option<ObjectId> {
    let Some(name) = name else {
        return refs.head_id();
    };
    let names = [
        RefName::branch(name),
        RefName::tag(name),
        RefName::new(name),
    ];
    let mut found = names.iter().flatten().filter_map(|name| refs.get(name));
    match found.next() {
        Some(found) => Some(found.peeled.unwrap_or(found.id)),
        None => name.parse().ok(),
    }
}

/// `DELETE /repos/{owner}/{name}/branches/{branch}`.
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name, branch)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let made = writer.make(move |context| {
        let name = branch_name(&branch)?;
        match context.refs.get(&name) {
            Some(found) => Ok(RefUpdate {
                old: Some(found.id),
                new: None,
                name,
            }),
            None => Err(CommitWriteError::NoBranch {
                name: branch.clone(),
            }),
        }
    });
    made.await?;
    Ok(StatusCode::NO_CONTENT)
}
