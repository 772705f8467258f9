//! The git notes of commits.

use std::slice;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Viewer;
use frontend_content::{
    Commit, CommitDetails, TreeNode, attribute_commits, read_blob, resolve_commit,
};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::request::BaseUrl;
use frontend_markup::text::decode_lossy;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{LogOptions, Mode, Services};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

use crate::contents::Code;
use crate::limits::NOTE_BYTES;

/// A git note.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Note {
    message: String,
    /// The commit of `refs/notes/commits` that last changed the note.
    commit: Commit,
}

/// Returns the path and the blob of a commit's note. The path is the commit's id, of which git
/// splits off two digits for each level of directories.
fn find(
    objects: &Objects,
    notes: &ObjectId,
    commit: &ObjectId,
) -> Result<Option<(String, ObjectId)>, ReadError> {
    let id = commit.to_string();
    let mut directory = String::new();
    for start in (0..id.len()).step_by(2) {
        let path = format!("{directory}{}", &id[start..]);
        if let Some(node) = TreeNode::find(objects, notes, &path)? {
            return Ok(node.mode.is_file().then_some((path, node.id)));
        }
        directory = format!("{directory}{}/", &id[start..start + 2]);
        let node = TreeNode::find(objects, notes, &directory)?;
        if node.is_none_or(|node| node.mode != Mode::Directory) {
            break;
        }
    }
    Ok(None)
}

/// Gets the git note of a commit.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/notes/{*sha}",
    tag = "repository",
    operation_id = "repoGetNote",
    params(("sha" = String, Path, description = "A commit id, branch or tag"), CommitDetails),
    responses((status = 200, body = Note), (status = 413, description = "The note is too large")),
)]
pub(crate) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Code { view, urls }: Code,
    Path((_, _, sha)): Path<(String, String, String)>,
    Query(details): Query<CommitDetails>,
) -> Result<Json<Note>, ApiError> {
    let commit = resolve_commit(&view, &sha).await?;
    let missing = || ApiError::new(StatusCode::NOT_FOUND, "the commit has no note");
    let notes = match resolve_commit(&view, "refs/notes/commits").await {
        Err(error) if error.status() == StatusCode::NOT_FOUND => return Err(missing()),
        result => result?,
    };
    let read = view.run(move |services| {
        let Some((path, blob)) = find(services.objects, &notes, &commit)? else {
            return Ok(None);
        };
        let options = LogOptions {
            path: path.into_bytes(),
            limit: 1,
            ..LogOptions::default()
        };
        let last = services.log(&notes, &options)?.commits.first().copied();
        let last = Commit::read(services, &last.unwrap_or(notes), &urls, details)?;
        Ok(last.zip(Some(read_blob(services.objects, &blob, NOTE_BYTES)?)))
    });
    let (mut commit, text) = read.await?.ok_or_else(missing)?;
    let text = text.ok_or_else(|| {
        let message = format!(
            "the note exceeds {} MiB; fetch refs/notes/commits",
            NOTE_BYTES >> 20
        );
        ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
    })?;
    attribute_commits(&state, &viewer, &base, slice::from_mut(&mut commit)).await?;
    let message = decode_lossy(&text).into_owned();
    Ok(Json(Note { message, commit }))
}
