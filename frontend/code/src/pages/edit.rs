//! Files changed on a page: small corrections that need no clone.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse, Redirect, Response};
use domain::{Access, Action, Repository, authorize};
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_services::{FileAction, FileEdit, edit_files};
use http::StatusCode;
use maud::html;
use serde::Deserialize;

use crate::content::{NewCommit, is_text, now, signature};
use crate::limits::{EDIT_FORM_BYTES, EDITED_BYTES};
use crate::pages::lookup::{Place, RefKind, repository};
use crate::pages::repository::heading;
use frontend_core::AppState;
use frontend_core::error::{ToFailure, public_message};
use frontend_core::request::{Peer, RequestId};
use frontend_ui::error::PageError;
use frontend_ui::form::{check_own, read_long_form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use git_store::View;

/// What the page sends.
#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct Edit {
    token: String,
    /// Where the file will be.
    path: String,
    content: String,
    message: String,
    /// What the file had when the page was made; nothing for a new one.
    sha: String,
    /// The button that was pressed.
    action: String,
}

type Where = Path<(String, String, String)>;

/// Whether a visitor may change files.
pub(super) fn may_edit(visitor: &Visitor, row: &Repository) -> bool {
    authorize(&visitor.viewer, Action::Write, Some(row)) == Access::Granted
}

/// `GET /{owner}/{name}/edit/branch/{branch}/{path}`: a file to be changed; without one at the path, a new one.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    path: Where,
) -> Result<Response, PageError> {
    let (row, view, place) = find(&state, &visitor, path).await?;
    let (tip, path) = (place.tip, place.path.clone());
    let read = view.read(move |objects| text(objects, &tip, &path));
    let (sha, content) = match read.await? {
        Text::None => (String::new(), String::new()),
        Text::Found(id, content) => (id.to_string(), content),
        Text::Other => {
            let message = "This file is too large to be changed here, or no text.";
            return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
    };
    let edit = Edit {
        path: place.path.clone(),
        content,
        sha,
        ..Edit::default()
    };
    Ok(page(&visitor, &row, &place, &edit, None))
}

/// `POST` to the same address: commits the change to the branch.
pub(super) async fn submit(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    path: Where,
    request: Request,
) -> Result<Response, PageError> {
    let (row, _, place) = find(&state, &visitor, path).await?;
    let peer = Peer::of(request.extensions());
    let id = request.extensions().get::<RequestId>().copied();
    let edit: Edit = read_long_form(&state, request, EDIT_FORM_BYTES).await?;
    check_own(visitor.form_token.as_deref(), &edit.token)?;
    let (user, request) = visitor.user().zip(id).ok_or_else(PageError::not_found)?;
    let by = signature(user, now(&state));
    let verb = match (edit.action.as_str(), edit.sha.as_str()) {
        ("delete", _) => "Delete",
        (_, "") => "Add",
        _ => "Update",
    };
    let message = match edit.message.trim() {
        "" => format!("{verb} {}\n", edit.path),
        message => format!("{}\n", message.replace("\r\n", "\n")),
    };
    let commit = NewCommit {
        branch: Some(place.name.clone()),
        new_branch: None,
        force: false,
        author: by.clone(),
        committer: by,
        message: message.into_bytes(),
    };
    let writer = state.commit_writer(visitor.viewer.clone(), row.clone(), peer, request);
    let (wanted, from) = (edit.clone(), place.path.clone());
    let made = writer.make(move |context| {
        commit.make(context, |tree| {
            let old = context
                .draft
                .objects()
                .entry_at_path(tree, from.as_bytes())?;
            let old = old.map(|entry| entry.id);
            let change = wanted.change(context.draft.objects(), &from, old)?;
            Ok(edit_files(context.draft, tree, vec![change])?)
        })
    });
    let path = match made.await {
        Ok(_) if edit.action == "delete" => "",
        Ok(_) => edit.path.trim_matches('/'),
        Err(error) => {
            let refused = (error.status(), public_message(&error));
            return Ok(page(&visitor, &row, &place, &edit, Some(refused)));
        }
    };
    let address = format!("/{}/{}", row.full_name(), place.address("src", path));
    Ok(Redirect::to(&address).into_response())
}

impl Edit {
    fn change(
        &self,
        objects: &Objects,
        from: &str,
        old: Option<ObjectId>,
    ) -> Result<FileEdit, ReadError> {
        // Browsers end every line in carriage return and line feed.
        let header = match &old {
            Some(old) => objects.header(old)?,
            None => None,
        };
        // What is larger was not on the page.
        let is_shown = header.is_some_and(|header| header.size <= EDITED_BYTES);
        let ends_in_returns = match old.filter(|_| is_shown) {
            Some(old) => objects
                .read(&old)?
                .is_some_and(|old| has_returns(&old.data)),
            None => false,
        };
        let content = match ends_in_returns {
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

fn has_returns(content: &[u8]) -> bool {
    let first = content.split_inclusive(|byte| *byte == b'\n').next();
    first.is_some_and(|line| line.ends_with(b"\r\n"))
}

/// The branch and path of an address, if the visitor may write there.
async fn find(
    state: &AppState,
    visitor: &Visitor,
    Path((owner, name, rest)): Where,
) -> Result<(Repository, View, Place), PageError> {
    let row = repository(state, visitor, &owner, &name).await?;
    if !may_edit(visitor, &row) {
        let message = "You may read this repository, but not change it.";
        return Err(PageError::new(StatusCode::FORBIDDEN, message));
    }
    let view = View::open(&state.git, &row).await?;
    let place = Place::find(&view, RefKind::Branch, &rest).ok_or_else(PageError::not_found)?;
    Ok((row, view, place))
}

enum Text {
    None,
    Found(ObjectId, String),
    /// Too long to edit, or no text.
    Other,
}

fn text(objects: &Objects, tip: &ObjectId, path: &str) -> Result<Text, ReadError> {
    let Some(commit) = objects.commit(tip)? else {
        return Ok(Text::None);
    };
    let Some(entry) = objects.entry_at_path(&commit.tree, path.as_bytes())? else {
        return Ok(Text::None);
    };
    let header = objects.header(&entry.id)?;
    match header.filter(|header| header.kind == Kind::Blob) {
        None => return Ok(Text::None),
        Some(header) if header.size > EDITED_BYTES => return Ok(Text::Other),
        Some(_) => {}
    }
    let data = objects.read(&entry.id)?.map(|object| object.data);
    let text = data.filter(|data| is_text(data)).map(String::from_utf8);
    Ok(match text {
        Some(Ok(text)) => Text::Found(entry.id, text),
        _ => Text::Other,
    })
}

fn page(
    visitor: &Visitor,
    row: &Repository,
    place: &Place,
    edit: &Edit,
    refused: Option<(StatusCode, String)>,
) -> Response {
    let token = visitor.form_token.as_deref().unwrap_or_default();
    let address = format!(
        "/{}/{}",
        row.full_name(),
        place.address("edit", &place.path)
    );
    let content = html! {
        (heading(row))
        form.edit method="post" action=(address) {
            @if let Some((_, message)) = &refused { p.notice role="alert" { (message) } }
            input type="hidden" name="token" value=(token);
            input type="hidden" name="sha" value=(edit.sha);
            label for="path" { "File on " (place.name) }
            input #path name="path" type="text" required value=(edit.path) spellcheck="false";
            label for="content" { "Content" }
            // The first line feed of a text area is not part of its text.
            textarea #content name="content" rows="25" spellcheck="false" { "\n" (edit.content) }
            label for="message" { "What is changed, and why" }
            input #message name="message" type="text" value=(edit.message);
            div.tools {
                button type="submit" name="action" value="save" { "Commit" }
                @if !edit.sha.is_empty() {
                    button.plain type="submit" name="action" value="delete" { "Delete the file" }
                }
            }
        }
    };
    let title = format!("{} · {}", edit.path, row.full_name());
    let mut response = Page {
        title: &title,
        content,
    }
    .render(visitor);
    if let Some((status, _)) = refused {
        *response.status_mut() = status;
    }
    response
}
