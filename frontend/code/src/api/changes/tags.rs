use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use git_id::RefName;
use git_pack::Tag as NewTagObject;
use http::StatusCode;
use serde::Deserialize;

use super::branches::find;
use super::caller::Caller;
use super::options::account;
use crate::api::model::Tag;
use crate::api::tags::show;
use crate::content::{now, signature};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use git_store::{CommitWriteError, RefUpdate};

/// A tag to be made.
#[derive(Debug, Deserialize)]
pub(crate) struct NewTag {
    tag_name: String,
    /// Without one the tag is only a name.
    #[serde(default)]
    message: String,
    #[serde(default)]
    target: String,
}

/// `POST /repos/{owner}/{name}/tags`: names a commit, by default that of the default branch.
pub(crate) async fn create(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name)): Path<(String, String)>,
    Body(asked): Body<NewTag>,
) -> Result<Json<Tag>, ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let tagger = signature(account(&caller.viewer)?, now(&state));
    let tag = asked.tag_name.clone();
    let made = writer.make(move |context| {
        let name = tag_name(&asked.tag_name)?;
        if context.refs.get(&name).is_some() {
            return Err(CommitWriteError::TagExists {
                name: asked.tag_name.clone(),
            });
        }
        let wanted = Some(asked.target.as_str()).filter(|target| !target.is_empty());
        let missing = || CommitWriteError::NoBranch {
            name: asked.target.clone(),
        };
        let target = find(context.refs, wanted).ok_or_else(missing)?;
        let header = context.draft.objects().header(&target)?;
        let target_kind = header.ok_or_else(missing)?.kind;
        let new = match asked.message.trim() {
            "" => target,
            message => context.draft.make_tag(&NewTagObject {
                target,
                target_kind,
                name: asked.tag_name.clone().into_bytes(),
                tagger: tagger.clone(),
                message: format!("{message}\n").into_bytes(),
            })?,
        };
        Ok(RefUpdate {
            name,
            old: None,
            new: Some(new),
        })
    });
    made.await?;
    Ok(Json(show(&state, &caller.base, &writer.row, &tag).await?))
}

/// `DELETE /repos/{owner}/{name}/tags/{tag}`.
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name, tag)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let made = writer.make(move |context| {
        let name = tag_name(&tag)?;
        let found = context.refs.get(&name);
        let found = found.ok_or_else(|| CommitWriteError::NoTag { name: tag.clone() })?;
        Ok(RefUpdate {
            old: Some(found.id),
            new: None,
            name,
        })
    });
    made.await?;
    Ok(StatusCode::NO_CONTENT)
}

fn tag_name(name: &str) -> Result<RefName, CommitWriteError> {
    RefName::tag(name).map_err(|reason| CommitWriteError::BadName {
        name: name.to_owned(),
        reason,
    })
}
