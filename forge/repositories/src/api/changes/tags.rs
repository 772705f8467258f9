use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use frontend_content::{Expected, Revision};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Repo, Write};
use git_id::RefName;
use git_pack::{ReadError, Tag as TagObject};
use git_store::{CommitWriteError, RefUpdate, View};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::api::model::Tag;
use crate::api::tags::load;
use crate::changes::own_signature;

/// Options for creating a tag.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct CreateTagOption {
    tag_name: String,
    /// The message of an annotated tag. Without one, the tag is lightweight.
    #[serde(default)]
    message: String,
    /// The branch, tag or object to tag; by default the tip of the default branch.
    #[serde(default)]
    target: String,
}

/// Creates a tag.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/tags",
    tag = "repository",
    operation_id = "repoCreateTag",
    request_body = CreateTagOption,
    responses((status = 200, body = Tag), (status = 409, description = "The tag exists")),
)]
pub(crate) async fn create(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    Body(body): Body<CreateTagOption>,
) -> Result<Json<Tag>, ApiError> {
    let writer = caller.writer(&state, repo);
    let tagger = own_signature(&state, &caller.viewer)?;
    let view = View::open(&state.git, &writer.repository).await?;
    let target = Revision::resolve_branch_first(&view, &body.target, Expected::Any)
        .await?
        .tip;
    let tag = body.tag_name.clone();
    let write = writer.write(move |context| {
        let name = tag_name(&body.tag_name)?;
        if context.refs.get(&name).is_some() {
            return Err(CommitWriteError::TagExists {
                name: body.tag_name.clone(),
            });
        }
        let missing = ReadError::Missing {
            id: target,
            referrer: None,
        };
        let header = context.draft.objects().header(&target)?;
        let target_kind = header.ok_or(missing)?.kind;
        let new = match body.message.trim() {
            "" => target,
            message => context.draft.make_tag(&TagObject {
                target,
                target_kind,
                name: body.tag_name.clone().into_bytes(),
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
    write.await?;
    Ok(Json(
        load(&state, &caller.base, &writer.repository, &tag).await?,
    ))
}

/// Deletes a tag.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/tags/{*tag}",
    tag = "repository",
    operation_id = "repoDeleteTag",
    params(("tag" = String, Path, description = "The tag name")),
    responses((status = 204)),
)]
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((_, _, tag)): Path<(String, String, String)>,
    repo: Repo<Write>,
) -> Result<StatusCode, ApiError> {
    let writer = caller.writer(&state, repo);
    let write = writer.write(move |context| {
        let name = tag_name(&tag)?;
        let entry = context.refs.get(&name);
        let entry = entry.ok_or_else(|| CommitWriteError::TagNotFound { name: tag.clone() })?;
        Ok(RefUpdate {
            old: Some(entry.id),
            new: None,
            name,
        })
    });
    write.await?;
    Ok(StatusCode::NO_CONTENT)
}

fn tag_name(name: &str) -> Result<RefName, CommitWriteError> {
    RefName::tag(name).map_err(|reason| CommitWriteError::InvalidName {
        name: name.to_owned(),
        reason,
    })
}
