//! The web editor, for small changes that need no clone.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{FromRequestParts, Path, Request, State};
use axum::response::{IntoResponse, Redirect, Response};
use domain::{Access, Action, Repository, authorize};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::error::{ToFailure, public_message};
use frontend_core::permission::{Repo, Write};
use frontend_core::request::{Peer, RequestId};
use frontend_ui::error::PageError;
use frontend_ui::form::{check_own, read_long_form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_services::{FileAction, FileEdit, edit_files};
use git_store::View;
use http::StatusCode;
use http::request::Parts;
use maud::html;
use serde::Deserialize;

use crate::content::{NewCommit, is_text, now, signature};
use crate::limits::{MAX_EDIT_FORM_BYTES, MAX_EDITABLE_FILE_BYTES};
use crate::pages::location::Location;
use crate::pages::repository::heading;

/// The editor's form.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct EditForm {
    token: String,
    /// The file's new path.
    path: String,
    content: String,
    message: String,
    /// The file's blob id when the editor was opened; empty for a new file.
    sha: String,
    /// The button that was pressed.
    action: String,
}

/// [`Repo<Write>`], with the editor's own message for a visitor who may only read.
pub(super) struct EditableRepo(Repo<Write>);

impl FromRequestParts<Arc<AppState>> for EditableRepo {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repo = Repo::from_request_parts(parts, state).await;
        repo.map(Self).map_err(|error| match error.status() {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                let message = "You may read this repository, but not change it.";
                ApiError::new(StatusCode::FORBIDDEN, message)
            }
            _ => error,
        })
    }
}

/// Returns whether the visitor may change files.
pub(super) fn can_edit(visitor: &Visitor, repo: &Repository) -> bool {
    authorize(&visitor.viewer, Action::Write, Some(repo)) == Access::Granted
}

/// `GET /{owner}/{repo}/edit/branch/{branch}/{path}`: shows the editor for a file, or for a new
/// file if there is none at the path.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, rest)): Path<(String, String, String)>,
    EditableRepo(repo): EditableRepo,
) -> Result<Response, PageError> {
    let (view, location) = open_branch(&state, &repo, &rest).await?;
    let (tip, path) = (location.tip, location.path.clone());
    let read = view.read(move |objects| read_text(objects, &tip, &path));
    let (sha, content) = match read.await? {
        EditorContent::Missing => (String::new(), String::new()),
        EditorContent::Text(id, content) => (id.to_string(), content),
        EditorContent::NotEditable => {
            let message = "This file is too large to be changed here, or no text.";
            return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
    };
    let form = EditForm {
        path: location.path.clone(),
        content,
        sha,
        ..EditForm::default()
    };
    Ok(render_editor(&visitor, &repo, &location, &form, None))
}

/// `POST` to the same URL: commits the change to the branch.
pub(super) async fn submit(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Path((_, _, rest)): Path<(String, String, String)>,
    EditableRepo(repo): EditableRepo,
    request: Request,
) -> Result<Response, PageError> {
    let (_, location) = open_branch(&state, &repo, &rest).await?;
    let peer = Peer::of(request.extensions());
    let id = request.extensions().get::<RequestId>().copied();
    let form: EditForm = read_long_form(&state, request, MAX_EDIT_FORM_BYTES).await?;
    check_own(visitor.form_token.as_deref(), &form.token)?;
    let (user, request) = visitor.user().zip(id).ok_or_else(PageError::not_found)?;
    let author = signature(user, now(&state));
    let verb = match (form.action.as_str(), form.sha.as_str()) {
        ("delete", _) => "Delete",
        (_, "") => "Add",
        _ => "Update",
    };
    let message = match form.message.trim() {
        "" => format!("{verb} {}\n", form.path),
        message => format!("{}\n", message.replace("\r\n", "\n")),
    };
    let commit = NewCommit {
        branch: Some(location.name.clone()),
        new_branch: None,
        force: false,
        author: author.clone(),
        committer: author,
        message: message.into_bytes(),
    };
    let writer = state.commit_writer(
        visitor.viewer.clone(),
        Repository::clone(&repo),
        peer,
        request,
    );
    let (submitted, from) = (form.clone(), location.path.clone());
    let write = writer.write(move |context| {
        commit.create(context, |tree| {
            let old = context
                .draft
                .objects()
                .entry_at_path(tree, from.as_bytes())?;
            let old = old.map(|entry| entry.id);
            let change = submitted.to_file_edit(context.draft.objects(), &from, old)?;
            Ok(edit_files(context.draft, tree, vec![change])?)
        })
    });
    let path = match write.await {
        Ok(_) if form.action == "delete" => "",
        Ok(_) => form.path.trim_matches('/'),
        Err(error) => {
            let rejection = (error.status(), public_message(&error));
            return Ok(render_editor(
                &visitor,
                &repo,
                &location,
                &form,
                Some(rejection),
            ));
        }
    };
    let url = format!("/{}/{}", repo.full_name(), location.url("src", path));
    Ok(Redirect::to(&url).into_response())
}

impl EditForm {
    fn to_file_edit(
        &self,
        objects: &Objects,
        from: &str,
        old: Option<ObjectId>,
    ) -> Result<FileEdit, ReadError> {
        // Browsers submit CRLF line endings. Keep them only if the old file used them.
        let header = match &old {
            Some(old) => objects.header(old)?,
            None => None,
        };
        // A larger file was never loaded into the editor.
        let was_editable = header.is_some_and(|header| header.size <= MAX_EDITABLE_FILE_BYTES);
        let keeps_crlf = match old.filter(|_| was_editable) {
            Some(old) => objects.read(&old)?.is_some_and(|old| uses_crlf(&old.data)),
            None => false,
        };
        let content = match keeps_crlf {
            true => self.content.clone(),
            false => self.content.replace("\r\n", "\n"),
        };
        let content = content.into_bytes();
        let action = match (self.action.as_str(), self.sha.as_str()) {
            ("delete", _) => FileAction::Delete,
            (_, "") => FileAction::Create { content },
            _ => FileAction::Update {
                content: Some(content),
                from: Some(from.as_bytes().to_vec()),
            },
        };
        let path = match &action {
            FileAction::Delete => from,
            _ => self.path.trim_matches('/'),
        };
        Ok(FileEdit {
            path: path.as_bytes().to_vec(),
            action,
            expected: self.sha.parse().ok(),
        })
    }
}

fn uses_crlf(content: &[u8]) -> bool {
    let first = content.split_inclusive(|byte| *byte == b'\n').next();
    first.is_some_and(|line| line.ends_with(b"\r\n"))
}

/// Opens the repository and splits the rest of the URL into a branch and a path.
async fn open_branch(
    state: &AppState,
    repo: &Repository,
    rest: &str,
) -> Result<(View, Location), PageError> {
    let view = View::open(&state.git, repo).await?;
    let location = Location::find(&view, &format!("branch/{rest}")).await?;
    Ok((view, location))
}

enum EditorContent {
    Missing,
    Text(ObjectId, String),
    /// The file is too large or is not text.
    NotEditable,
}

fn read_text(objects: &Objects, tip: &ObjectId, path: &str) -> Result<EditorContent, ReadError> {
    let Some(commit) = objects.commit(tip)? else {
        return Ok(EditorContent::Missing);
    };
    let Some(entry) = objects.entry_at_path(&commit.tree, path.as_bytes())? else {
        return Ok(EditorContent::Missing);
    };
    let header = objects.header(&entry.id)?;
    match header.filter(|header| header.kind == Kind::Blob) {
        None => return Ok(EditorContent::Missing),
        Some(header) if header.size > MAX_EDITABLE_FILE_BYTES => {
            return Ok(EditorContent::NotEditable);
        }
        Some(_) => {}
    }
    let data = objects.read(&entry.id)?.map(|object| object.data);
    let text = data.filter(|data| is_text(data)).map(String::from_utf8);
    Ok(match text {
        Some(Ok(text)) => EditorContent::Text(entry.id, text),
        _ => EditorContent::NotEditable,
    })
}

fn render_editor(
    visitor: &Visitor,
    repo: &Repository,
    location: &Location,
    form: &EditForm,
    rejection: Option<(StatusCode, String)>,
) -> Response {
    let token = visitor.form_token.as_deref().unwrap_or_default();
    let url = format!(
        "/{}/{}",
        repo.full_name(),
        location.url("edit", &location.path)
    );
    let content = html! {
        (heading(repo))
        form.edit method="post" action=(url) {
            @if let Some((_, message)) = &rejection { p.notice role="alert" { (message) } }
            input type="hidden" name="token" value=(token);
            input type="hidden" name="sha" value=(form.sha);
            label for="path" { "File on " (location.name) }
            input #path name="path" type="text" required value=(form.path) spellcheck="false";
            label for="content" { "Content" }
            // The first line feed of a text area is not part of its text.
            textarea #content name="content" rows="25" spellcheck="false" { "\n" (form.content) }
            label for="message" { "What is changed, and why" }
            input #message name="message" type="text" value=(form.message);
            div.tools {
                button type="submit" name="action" value="save" { "Commit" }
                @if !form.sha.is_empty() {
                    button.plain type="submit" name="action" value="delete" { "Delete the file" }
                }
            }
        }
    };
    let title = format!("{} · {}", form.path, repo.full_name());
    let mut response = Page {
        title: &title,
        content,
    }
    .render(visitor);
    if let Some((status, _)) = rejection {
        *response.status_mut() = status;
    }
    response
}
