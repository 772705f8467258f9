//! The routes that the editor's script calls, and the decoding of its text.

use axum::Json;
use axum::response::IntoResponse;
use domain::Action;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, MultipartForm};
use frontend_ui::layout::Page;
use frontend_ui::visitor::CurrentUser;
use http::StatusCode;
use maud::html;
use serde::{Deserialize, Deserializer};
use serde_json::json;
use tracker_core::{authorize_any, authorize_upload};
use tracker_ui::{Context, Result};

use crate::limits::TEXT_FORM_BYTES;

/// `POST /{owner}/{repo}/issues/attachments`, for the editor's script.
pub(crate) async fn upload(_: CurrentUser, context: Context, mut body: MultipartForm) -> Result {
    authorize_upload(context.viewer(), &context.repo)?;
    let (uploads, errors) = context.receive_files(&mut body).await?;
    if let Some(message) = errors.get("files") {
        return Err(PageError::new(errors.status(), message));
    }
    let missing = || PageError::new(StatusCode::UNPROCESSABLE_ENTITY, "The form has no file.");
    let (uuid, name) = uploads.parts().next().ok_or_else(missing)?;
    Ok(Json(json!({"name": name, "path": format!("/attachments/{uuid}")})).into_response())
}

/// `GET /{owner}/{repo}/issues/completions?word=…&issue=…`
pub(crate) async fn complete(_: CurrentUser, context: Context) -> Result {
    let query = |name: &str| context.visitor.query(name).unwrap_or_default();
    let (number, word) = (query("issue").parse().unwrap_or(0), query("word"));
    let found = context
        .tracker
        .complete(context.viewer(), &context.repo, number, &word)
        .await?;
    Ok(([(http::header::CACHE_CONTROL, "no-store")], Json(found)).into_response())
}

#[derive(Deserialize)]
pub(crate) struct Draft {
    text: String,
}

/// `POST /{owner}/{repo}/issues/preview`. It is a whole page, so that its links get the sub-path.
pub(crate) async fn preview(
    _: CurrentUser,
    context: Context,
    CsrfForm(draft): CsrfForm<Draft, TEXT_FORM_BYTES>,
) -> Result {
    authorize_any(context.viewer(), &context.repo, Action::Read)?;
    let mut rendered = context
        .tracker
        .render(context.viewer(), &context.repo, &[&draft.text])
        .await?;
    let content = html! { div.issue-preview { (rendered.pop().unwrap_or_default()) } };
    Ok(Page {
        title: "Preview",
        content,
    }
    .render(&context.visitor))
}

/// Reads a text area. Browsers send its line breaks as CRLF.
pub(crate) fn lines<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    String::deserialize(deserializer).map(|text| text.replace("\r\n", "\n"))
}
