use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use git_id::ObjectId;
use git_services::{FileAction, FileEdit, edit_files};
use http::StatusCode;
use serde::Deserialize;

use super::caller::Caller;
use super::options::{Asked, CommitOptions};
use super::response::{FileAnswer, FilesAnswer};
use crate::limits::CHANGED_AT_ONCE;
use frontend_core::AppState;
use frontend_core::api::ApiError;

/// A file in the body of a request.
#[derive(Debug, Deserialize)]
pub(crate) struct OneFile {
    #[serde(default)]
    content: String,
    #[serde(default)]
    sha: String,
    #[serde(default)]
    from_path: String,
}

/// Several changes for one commit.
#[derive(Debug, Deserialize)]
pub(crate) struct ManyFiles {
    #[serde(default)]
    files: Vec<Operation>,
}

#[derive(Debug, Deserialize)]
struct Operation {
    operation: String,
    path: String,
    #[serde(default)]
    content: Option<String>,
    #[serde(default)]
    sha: String,
    #[serde(default)]
    from_path: String,
}

type Where = Path<(String, String, String)>;

/// `POST /repos/{owner}/{name}/contents/{path}`: a new file.
pub(crate) async fn create(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    path: Where,
    asked: Asked<OneFile>,
) -> Result<(StatusCode, Json<FileAnswer>), ApiError> {
    one(&state, &caller, path, "create", asked).await
}

/// `PUT /repos/{owner}/{name}/contents/{path}`: another content, or another place. Without the sha that the file has, a
/// new one.
pub(crate) async fn update(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    path: Where,
    asked: Asked<OneFile>,
) -> Result<(StatusCode, Json<FileAnswer>), ApiError> {
    let operation = match asked.change.sha.is_empty() {
        true => "create",
        false => "update",
    };
    one(&state, &caller, path, operation, asked).await
}

/// `DELETE /repos/{owner}/{name}/contents/{path}`.
pub(crate) async fn delete(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    path: Where,
    asked: Asked<OneFile>,
) -> Result<(StatusCode, Json<FileAnswer>), ApiError> {
    one(&state, &caller, path, "delete", asked).await
}

async fn one(
    state: &Arc<AppState>,
    caller: &Caller,
    Path((owner, name, path)): Where,
    operation: &str,
    Asked {
        change: file,
        commit,
    }: Asked<OneFile>,
) -> Result<(StatusCode, Json<FileAnswer>), ApiError> {
    let operation = Operation {
        operation: operation.to_owned(),
        path,
        content: Some(file.content),
        sha: file.sha,
        from_path: file.from_path,
    };
    let status = match operation.operation.as_str() {
        "create" => StatusCode::CREATED,
        _ => StatusCode::OK,
    };
    let changes = (vec![operation], commit);
    let answer = change(state, caller, (&owner, &name), changes).await?;
    Ok((status, Json(answer.one())))
}

/// `POST /repos/{owner}/{name}/contents`: several files in one commit.
pub(crate) async fn change_many(
    State(state): State<Arc<AppState>>,
    caller: Caller,
    Path((owner, name)): Path<(String, String)>,
    asked: Asked<ManyFiles>,
) -> Result<(StatusCode, Json<FilesAnswer>), ApiError> {
    let ManyFiles { files } = asked.change;
    if files.is_empty() || files.len() > CHANGED_AT_ONCE {
        let message = format!("files has from 1 to {CHANGED_AT_ONCE} operations");
        return Err(ApiError::invalid(message));
    }
    let changes = (files, asked.commit);
    let answer = change(&state, &caller, (&owner, &name), changes).await?;
    Ok((StatusCode::CREATED, Json(answer)))
}

async fn change(
    state: &Arc<AppState>,
    caller: &Caller,
    (owner, name): (&str, &str),
    (operations, commit): (Vec<Operation>, CommitOptions),
) -> Result<FilesAnswer, ApiError> {
    let writer = caller.writer(state, owner, name).await?;
    let message = message(&operations);
    let commit = commit.read(state, &caller.viewer, message)?;
    let edits = operations.into_iter().map(Operation::edit);
    let edits = edits.collect::<Result<Vec<FileEdit>, ApiError>>()?;
    let path = |edit: &FileEdit| String::from_utf8_lossy(&edit.path).into_owned();
    let paths = edits.iter().map(path).collect();
    let made = writer.make(move |context| {
        commit.make(context, |tree| {
            Ok(edit_files(context.draft, tree, edits.clone())?)
        })
    });
    let update = made.await?;
    FilesAnswer::read(caller, &writer, &update, paths).await
}

/// What is done, if the client does not say it.
fn message(operations: &[Operation]) -> String {
    let of = |kinds: &[&str], verb: &str| {
        let done = operations.iter();
        let done = done.filter(|it| kinds.contains(&it.operation.as_str()));
        let paths: Vec<&str> = done.map(|it| it.path.as_str()).collect();
        (!paths.is_empty()).then(|| format!("{verb} {}", paths.join(", ")))
    };
    let lines = [
        of(&["create"], "Add"),
        of(&["update", "upload", "rename"], "Update"),
        of(&["delete"], "Delete"),
    ];
    let lines: Vec<String> = lines.into_iter().flatten().collect();
    lines.join("\n")
}

impl Operation {
    fn edit(self) -> Result<FileEdit, ApiError> {
        let path = self.path.trim_matches('/').to_owned();
        let expected = match self.sha.as_str() {
            "" => None,
            sha => Some(sha.parse::<ObjectId>().map_err(|_| {
                ApiError::invalid("sha is the id of the file's content, as contents tell it")
            })?),
        };
        let content = self.content.map(|content| decode(&content)).transpose()?;
        let from = Some(self.from_path.trim_matches('/').as_bytes().to_vec());
        let from = from.filter(|from| !from.is_empty());
        let needs_sha = matches!(self.operation.as_str(), "update" | "delete");
        if needs_sha && expected.is_none() {
            let message =
                format!("send the sha that {path:?} has now, so that nobody's change is lost");
            return Err(ApiError::invalid(message));
        }
        let whole = |content: Option<Vec<u8>>| content.unwrap_or_default();
        let action = match self.operation.as_str() {
            "create" => FileAction::Create {
                content: whole(content),
            },
            "upload" => FileAction::Write {
                content: whole(content),
            },
            "update" => FileAction::Update {
                content: Some(whole(content)),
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

/// Content in base64, which may be in lines.
fn decode(content: &str) -> Result<Vec<u8>, ApiError> {
    let decoded = match content.contains(['\n', '\r']) {
        true => STANDARD.decode(content.replace(['\n', '\r'], "")),
        false => STANDARD.decode(content),
    };
    decoded.map_err(|error| ApiError::invalid(format!("content is not in base64: {error}")))
}
