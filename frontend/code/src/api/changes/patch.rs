use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use git_services::{Services as _, apply_patch};
use serde::Deserialize;

use super::caller::Caller;
use super::options::Asked;
use super::response::{FileAnswer, FilesAnswer};
use frontend_core::AppState;
use frontend_core::api::ApiError;

/// A patch, as text.
#[derive(Debug, Deserialize)]
pub(crate) struct Patch {
    content: String,
}

/// `POST /repos/{owner}/{name}/diffpatch`: a commit of what a patch changes.
pub(crate) async fn apply(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name)): Path<(String, String)>,
    Asked { change, commit }: Asked<Patch>,
) -> Result<Json<FileAnswer>, ApiError> {
    let writer = caller.writer(&state, &owner, &name).await?;
    let message = "Apply a patch".to_owned();
    let commit = commit.read(&state, &caller.viewer, message)?;
    let made = writer.make(move |context| {
        let patch = change.content.as_bytes();
        let cancel = context.services.cancel();
        commit.make(context, |tree| {
            Ok(apply_patch(context.draft, tree, patch, cancel)?)
        })
    });
    let update = made.await?;
    let answer = FilesAnswer::read(&caller, &writer, &update, Vec::new()).await?;
    Ok(Json(answer.one()))
}
