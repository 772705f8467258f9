use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, Heading, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::html;
use serde::Deserialize;

use super::MAX_MESSAGE_CHARS;

pub(crate) const PATH: &str = "/-/admin/read-only";
const END_PATH: &str = "/-/admin/read-only/end";

#[derive(Default, Deserialize)]
#[serde(default)]
struct Submission {
    owner: String,
    message: String,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(show).merge(post(open)))
        .route(END_PATH, post(close))
}

async fn show(_: AdminUser, visitor: Visitor) -> Result<Response, PageError> {
    page(&visitor, Submission::default(), None).await
}

async fn open(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<Submission>,
) -> Result<Response, PageError> {
    let forge = &visitor.state().forge;
    let opened = super::open(forge, &visitor.viewer, form.owner.trim(), &form.message).await;
    match opened {
        Ok(_) => Ok(redirect(PATH)
            .success("Changes are refused from now on.")
            .into_response()),
        Err(error) => {
            let page = page(&visitor, form, Some(error.message())).await?;
            Ok((error.status(), page).into_response())
        }
    }
}

async fn close(_: AdminUser, visitor: Visitor, CsrfForm(form): CsrfForm<Submission>) -> Redirect {
    match super::close(&visitor.state().forge, &form.owner).await {
        Ok(()) => redirect(PATH).success("The read-only window has ended."),
        Err(error) => redirect(PATH).error(error.message()),
    }
}

async fn page(
    visitor: &Visitor,
    input: Submission,
    error: Option<&str>,
) -> Result<Response, PageError> {
    let windows = visitor.state().forge.db.load_windows().await?;
    let form = Form::post(visitor, PATH)
        .field(
            Field::text("owner", "User or organisation")
                .value(input.owner)
                .hint("Leave it empty for the whole site.")
                .pick_owners(),
        )
        .field(
            Field::text("message", "Message")
                .value(input.message)
                .hint("Pages, git and package clients show it. Say why, and until when.")
                .max_length(MAX_MESSAGE_CHARS)
                .required(),
        )
        .submit("Make read-only");
    let title = "Read-only mode";
    let description =
        "Changes are refused and background jobs wait. Reads, clones, sign-in and backups go on.";
    let content = html! {
        (Heading::page(title).description(description))
        @if windows.all().next().is_some() {
            div.card { ul.list { @for window in windows.all() {
                li.row {
                    div.grow {
                        strong { @if window.name.is_empty() { "The whole site" } @else { (window.name) } }
                        div.meta { (window.message) " · began " (relative_time(visitor, window.since)) }
                    }
                    (Form::post(visitor, END_PATH).hidden("owner", &window.name).inline(Button::submit("Make writable")))
                }
            } } }
        }
        @if let Some(error) = error { (Alert::error(error)) }
        (form)
    };
    Ok(Page { title, content }.in_administration(visitor))
}
