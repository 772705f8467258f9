use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Repo, Write};
use git_id::ObjectId;
use git_services::{FileAction, FileEdit};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;
use crate::api::changes::options::{CommitOptions, CommitRequest};
use crate::api::changes::response::{FileResponse, FilesResponse};
use crate::changes::{self, decode_base64};
use crate::limits::MAX_FILE_OPERATIONS;

/// A change to one file.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct FileOptions {
    /// The new content, in base64. Without it, a moved file keeps its content.
    content: Option<String>,
    /// The file's current blob id, which is needed to update or delete it.
    #[serde(default)]
    sha: String,
    /// The file's old path, to move it.
    #[serde(default)]
    from_path: String,
}

/// Changes to several files, made in one commit.
#[derive(Debug, Deserialize, ToSchema)]
pub(crate) struct ChangeFilesOptions {
    #[serde(default)]
    files: Vec<FileOperation>,
}

/// One of several file changes. `content`, `sha` and `from_path` are as in `FileOptions`.
#[derive(Debug, Deserialize, ToSchema)]
struct FileOperation {
    /// `create`, `update`, `upload`, `rename` or `delete`.
    operation: String,
    path: String,
    #[serde(default)]
    content: Option<String>,
    #[serde(default)]
    sha: String,
    #[serde(default)]
    from_path: String,
}

/// Creates a file.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/contents/{*path}",
    tag = "repository",
    operation_id = "repoCreateFile",
    params(("path" = String, Path, description = "The file")),
    request_body = CommitRequest<FileOptions>,
    responses((status = 201, body = FileResponse)),
)]
pub(crate) async fn create(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((_, _, path)): Path<(String, String, String)>,
    repo: Repo<Write>,
    body: CommitRequest<FileOptions>,
) -> Result<(StatusCode, Json<FileResponse>), ApiError> {
    change_file(&state, &caller, repo, path, "create", body).await
}

/// Updates or moves a file. Without `sha`, creates it.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/contents/{*path}",
    tag = "repository",
    operation_id = "repoUpdateFile",
    params(("path" = String, Path, description = "The file")),
    request_body = CommitRequest<FileOptions>,
    responses(
        (status = 200, body = FileResponse),
        (status = 201, body = FileResponse),
        (status = 409, description = "The file or branch has changed"),
    ),
)]
pub(crate) async fn update(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((_, _, path)): Path<(String, String, String)>,
    repo: Repo<Write>,
    body: CommitRequest<FileOptions>,
) -> Result<(StatusCode, Json<FileResponse>), ApiError> {
    let operation = match body.change.sha.is_empty() {
        true => "create",
        false => "update",
    };
    change_file(&state, &caller, repo, path, operation, body).await
}

/// Deletes a file.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/contents/{*path}",
    tag = "repository",
    operation_id = "repoDeleteFile",
    params(("path" = String, Path, description = "The file")),
    request_body = CommitRequest<FileOptions>,
    responses(
        (status = 200, body = FileResponse),
        (status = 409, description = "The file or branch has changed"),
    ),
)]
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((_, _, path)): Path<(String, String, String)>,
    repo: Repo<Write>,
    body: CommitRequest<FileOptions>,
) -> Result<(StatusCode, Json<FileResponse>), ApiError> {
    change_file(&state, &caller, repo, path, "delete", body).await
}

async fn change_file(
    state: &AppState,
    caller: &Caller,
    repo: Repo<Write>,
    path: String,
    operation: &str,
    CommitRequest {
        change: file,
        commit,
    }: CommitRequest<FileOptions>,
) -> Result<(StatusCode, Json<FileResponse>), ApiError> {
    let operation = FileOperation {
        operation: operation.to_owned(),
        path,
        content: file.content,
        sha: file.sha,
        from_path: file.from_path,
    };
    let status = match operation.operation.as_str() {
        "create" => StatusCode::CREATED,
        _ => StatusCode::OK,
    };
    let response = commit_files(state, caller, repo, vec![operation], commit).await?;
    Ok((status, Json(response.into_single())))
}

/// Changes several files in one commit.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/contents",
    tag = "repository",
    operation_id = "repoChangeFiles",
    request_body = CommitRequest<ChangeFilesOptions>,
    responses(
        (status = 201, body = FilesResponse),
        (status = 409, description = "The file or branch has changed"),
    ),
)]
pub(crate) async fn change_many(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    repo: Repo<Write>,
    body: CommitRequest<ChangeFilesOptions>,
) -> Result<(StatusCode, Json<FilesResponse>), ApiError> {
    let ChangeFilesOptions { files } = body.change;
    if files.is_empty() || files.len() > MAX_FILE_OPERATIONS {
        let message = format!("files has from 1 to {MAX_FILE_OPERATIONS} operations");
        return Err(ApiError::invalid(message));
    }
    let response = commit_files(&state, &caller, repo, files, body.commit).await?;
    Ok((StatusCode::CREATED, Json(response)))
}

async fn commit_files(
    state: &AppState,
    caller: &Caller,
    repo: Repo<Write>,
    operations: Vec<FileOperation>,
    commit: CommitOptions,
) -> Result<FilesResponse, ApiError> {
    let writer = caller.writer(state, repo);
    let message = default_message(&operations);
    let commit = commit.into_commit(state, &caller.viewer, message)?;
    let edits = operations.into_iter().map(FileOperation::into_edit);
    let edits = edits.collect::<Result<Vec<FileEdit>, ApiError>>()?;
    let path = |edit: &FileEdit| String::from_utf8_lossy(&edit.path).into_owned();
    let paths = edits.iter().map(path).collect();
    let update = changes::commit_files(&writer, commit, edits, None).await?;
    FilesResponse::read(state, caller, &writer, &update, paths).await
}

/// Builds the commit message for a request that has none.
fn default_message(operations: &[FileOperation]) -> String {
    let line = |kinds: &[&str], verb: &str| {
        let matching = operations.iter();
        let matching = matching.filter(|item| kinds.contains(&item.operation.as_str()));
        let paths: Vec<&str> = matching.map(|item| item.path.as_str()).collect();
        (!paths.is_empty()).then(|| format!("{verb} {}", paths.join(", ")))
    };
    let lines = [
        line(&["create"], "Add"),
        line(&["update", "upload", "rename"], "Update"),
        line(&["delete"], "Delete"),
    ];
    let lines: Vec<String> = lines.into_iter().flatten().collect();
    lines.join("\n")
}

impl FileOperation {
    fn into_edit(self) -> Result<FileEdit, ApiError> {
        let path = self.path.trim_matches('/').to_owned();
        let expected = match self.sha.as_str() {
            "" => None,
            sha => Some(sha.parse::<ObjectId>().map_err(|_| {
                ApiError::invalid("sha is the id of the file's content, as contents tell it")
            })?),
        };
        let content = self
            .content
            .map(|content| decode_base64(&content))
            .transpose()?;
        let from = Some(self.from_path.trim_matches('/').as_bytes().to_vec());
        let from = from.filter(|from| !from.is_empty());
        let can_move = matches!(self.operation.as_str(), "update" | "rename");
        if !can_move && from.as_ref().is_some_and(|from| from != path.as_bytes()) {
            let message = "from_path moves a file only in an update, which needs sha, or a rename";
            return Err(ApiError::invalid(message));
        }
        let needs_sha = matches!(self.operation.as_str(), "update" | "delete");
        if needs_sha && expected.is_none() {
            let message =
                format!("send the sha that {path:?} has now, so that nobody's change is lost");
            return Err(ApiError::invalid(message));
        }
        let action = match self.operation.as_str() {
            "create" => FileAction::Create {
                content: content.unwrap_or_default(),
            },
            "upload" => FileAction::Write {
                content: content.unwrap_or_default(),
            },
            "update" => FileAction::Update {
                content: content.or_else(|| from.is_none().then(Vec::new)),
                from,
            },
            "rename" => FileAction::Update { content, from },
            "delete" => FileAction::Delete,
            other => {
                let known = "create, update, upload, rename or delete";
                return Err(ApiError::invalid(format!(
                    "operation {other:?} is not {known}"
                )));
            }
        };
        Ok(FileEdit {
            path: path.into_bytes(),
            action,
            expected,
        })
    }
}
