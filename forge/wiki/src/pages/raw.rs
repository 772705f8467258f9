//! Downloading the files of a wiki, such as its images.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::limits::RAW_FILE_BYTES;
use frontend_core::permission::{Downloadable, Wiki};
use frontend_core::request::file_response;
use frontend_markup::{media_type, text};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;
use http::{HeaderMap, StatusCode};

use crate::wiki::{open_view, read_blob};

/// `GET /{owner}/{repo}/wiki/raw/{path}`
pub(super) async fn download(
    State(state): State<Arc<AppState>>,
    repo: Downloadable<Wiki>,
    Path((_, _, path)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let opened = open_view(&state.git, &repo, None).await?;
    let (view, commit) = opened.ok_or_else(ApiError::not_found)?;
    let media_type = media_type(&path);
    let file = view.read(move |objects| match find_file(objects, &commit, &path)? {
        Some(id) => Ok(Some((id, read_blob(objects, &id, RAW_FILE_BYTES)?))),
        None => Ok(None),
    });
    let (id, content) = file.await?.ok_or_else(ApiError::not_found)?;
    let content = content.ok_or_else(|| {
        let message = "the file is too large to be sent; clone the wiki instead";
        ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
    })?;
    let content_type = media_type.unwrap_or_else(|| match text::decode(&content).is_some() {
        true => "text/plain; charset=utf-8",
        false => "application/octet-stream",
    });
    Ok(file_response(
        &headers,
        &id.to_string(),
        content_type,
        content,
    ))
}

/// Returns the blob of the regular file at a path of a commit.
pub(super) fn find_file(
    objects: &Objects,
    commit: &ObjectId,
    path: &str,
) -> Result<Option<ObjectId>, ReadError> {
    let Some(commit) = objects.commit(commit)? else {
        return Ok(None);
    };
    let entry = objects.entry_at_path(&commit.tree, path.as_bytes())?;
    let is_file = |mode| Mode::of(mode).is_file();
    Ok(entry
        .filter(|entry| is_file(entry.mode))
        .map(|entry| entry.id))
}
