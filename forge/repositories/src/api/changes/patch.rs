use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Repo, Write};
use git_services::{Services as _, apply_patch};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::api::changes::options::CommitRequest;
use crate::api::changes::response::{FileResponse, FilesResponse};

/// A patch to apply.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct PatchOptions {
    /// The patch, as plain text.
    content: String,
}

/// Applies a patch as a new commit.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/diffpatch",
    tag = "repository",
    operation_id = "repoApplyDiffPatch",
    request_body = CommitRequest<PatchOptions>,
    responses((status = 200, body = FileResponse)),
)]
pub(crate) async fn apply(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    CommitRequest { change, commit }: CommitRequest<PatchOptions>,
) -> Result<Json<FileResponse>, ApiError> {
    let writer = caller.writer(&state, repo);
    let message = "Apply a patch".to_owned();
    let commit = commit.into_commit(&state, &caller.viewer, message)?;
    let write = writer.write_files(move |context, edited| {
        let patch = change.content.as_bytes();
        let cancel = context.services.cancel();
        commit.create(context, |tree| {
            let patched = apply_patch(context.draft, tree, patch, cancel)?;
            edited.record(context, tree, &patched)
        })
    });
    let update = write.await?;
    let response = FilesResponse::read(&state, &caller, &writer, &update, Vec::new()).await?;
    Ok(Json(response.into_single()))
}
