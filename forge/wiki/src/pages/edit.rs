//! Creating, editing, renaming and deleting a page.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_code_ui::editing::{MERGED_MESSAGE, MergedEdit, SAVE_ATTEMPTS, StoredText, TextEdit};
use frontend_core::permission::Write;
use frontend_markup::text::decode_lossy;
use frontend_ui::components::{Alert, Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};

use crate::change::{self, PageEdit};
use crate::context::Context;
use crate::error::WikiError;
use crate::index::Page;
use crate::limits::REQUEST_BYTES;
use crate::name::title_of_slug;
use crate::pages::PagePath;
use crate::pages::merge::merge;
use crate::pages::render::render;
use crate::pages::view::{HOME, requested_revision};
use crate::wiki::Wiki;

/// The field with the blob that the editor started from; empty for a new page.
const BASE_FIELD: &str = "base";

/// The field with the blob that a deletion is meant for.
const SHOWN_FIELD: &str = "shown";

/// The context that the editor shows around the user's text.
#[derive(Default)]
struct Editor {
    /// The title in the editor's address, which stays when the page is deleted or renamed; `None` for a new page.
    subject: Option<String>,
    /// Whether a page has that title.
    exists: bool,
    errors: Errors,
    conflicts: Markup,
    preview: Markup,
}

impl Editor {
    fn at(wiki: Option<&Wiki>, slug: &str) -> Self {
        let page = wiki
            .filter(|_| !slug.is_empty())
            .and_then(|wiki| wiki.index.by_slug(slug));
        let title = page.map_or_else(|| title_of_slug(slug), |page| page.title.clone());
        Self {
            subject: (!slug.is_empty()).then_some(title),
            exists: page.is_some(),
            ..Self::default()
        }
    }
}

/// `GET /{owner}/{repo}/wiki?action=_new`
pub(super) async fn show_new(
    visitor: Visitor,
    _: CurrentUser,
    context: Context<Write>,
) -> Result<Response, PageError> {
    let form = TextEdit {
        name: visitor.query("title").unwrap_or_default(),
        ..TextEdit::default()
    };
    respond(&visitor, &context, &form, Editor::default()).await
}

/// `GET /{owner}/{repo}/wiki/{page}?action=_edit`. With `revision`, it starts from that version.
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    context: Context<Write>,
    Path(PagePath { page: slug }): Path<PagePath>,
) -> Result<Response, PageError> {
    let slug = if slug.is_empty() { HOME } else { &slug };
    let wiki = context.open(None).await?;
    let mut editor = Editor::at(wiki.as_ref(), slug);
    let Some((wiki, page)) = wiki
        .as_ref()
        .and_then(|wiki| Some((wiki, wiki.index.by_slug(slug)?)))
    else {
        // The form is there to take the draft of a page that was deleted or renamed.
        let form = TextEdit {
            name: title_of_slug(slug),
            ..TextEdit::default()
        };
        editor.conflicts = html! { (Alert::info("This page does not exist. It may have been deleted or renamed.")) };
        let response = respond(&visitor, &context, &form, editor).await?;
        return Ok((StatusCode::NOT_FOUND, response).into_response());
    };
    let source = match requested_revision(&visitor)? {
        None => wiki.read(page).await?,
        revision => {
            let old = context.open(revision).await?.ok_or(WikiError::NotFound)?;
            old.read(old.index.by_title(&page.title).ok_or(WikiError::NotFound)?)
                .await?
        }
    };
    let text =
        StoredText::decode(&source).unwrap_or_else(|| StoredText::utf8(&decode_lossy(&source)));
    let form = TextEdit {
        name: page.title.clone(),
        content: text.editable(),
        base: Some(page.blob),
        commit: Some(wiki.commit),
        ..TextEdit::default()
    };
    respond(&visitor, &context, &form, editor).await
}

/// `POST /{owner}/{repo}/wiki?action=_new` and `…/wiki/{page}?action=_edit` or `_delete`
pub(super) async fn submit(
    visitor: Visitor,
    context: Context<Write>,
    Path(PagePath { page: slug }): Path<PagePath>,
    CsrfForm(fields): CsrfForm<HashMap<String, String>, REQUEST_BYTES>,
) -> Result<Response, PageError> {
    if visitor.query("action").as_deref() == Some("_delete") {
        let (_, page) = context.open_page(&slug).await?;
        let expected = fields.get(SHOWN_FIELD).and_then(|id| id.parse().ok());
        match change::delete(&context, &page, expected).await {
            Err(WikiError::Conflict) => {
                let message = "The page has changed, so it was not deleted. Reload it to see the new version.";
                return Err(PageError::new(StatusCode::CONFLICT, message));
            }
            result => result?,
        }
        return Ok(redirect(context.root())
            .success("The page was deleted.")
            .into_response());
    }
    let form = TextEdit::from_fields(fields, "title", BASE_FIELD);
    let mut attempts = 1..SAVE_ATTEMPTS;
    loop {
        let wiki = context.open(None).await?;
        let (merged, page) = Box::pin(merge(&context, wiki.as_ref(), &slug, &form)).await?;
        let (page, mut editor) = (page.as_ref(), Editor::at(wiki.as_ref(), &slug));
        editor.conflicts = merged.conflicts;
        if form.field("preview") == "true" {
            let index = wiki
                .as_ref()
                .map(|wiki| Arc::clone(&wiki.index))
                .unwrap_or_default();
            let (directory, source) = (page.map_or("", Page::directory), form.content.clone());
            let body = render(&visitor, &context, &index, directory, source.into()).await;
            editor.preview = html! { section.card { header { h2 { "Preview" } } div.inside.form-preview { (body) } } };
        } else if let Some(content) = &merged.content {
            let edit = PageEdit {
                page,
                base: page.map(|page| page.blob),
                title: &merged.name,
                content: Some(content),
                message: form.field("message"),
            };
            let next = redirect(context.path(&merged.name));
            editor.errors = match Box::pin(change::save(&context, edit)).await {
                Ok(_) if merged.is_merged => {
                    return Ok(next.success(MERGED_MESSAGE).into_response());
                }
                Ok(_) => return Ok(next.into_response()),
                Err(WikiError::Conflict) if attempts.next().is_some() => continue,
                Err(WikiError::Invalid { field, message }) => Errors::of(field, message),
                Err(error) => Errors::from_failure("", &error),
            };
        } else {
            editor.errors = MergedEdit::refusal();
        }
        return respond(&visitor, &context, &form, editor).await;
    }
}

async fn respond(
    visitor: &Visitor,
    context: &Context<Write>,
    input: &TextEdit,
    editor: Editor,
) -> Result<Response, PageError> {
    let (subject, errors) = (editor.subject.as_deref(), &editor.errors);
    let back = subject.map_or_else(|| context.root(), |title| context.path(title));
    let (title, action) = match subject {
        Some(title) => (format!("Edit {title}"), "_edit"),
        None => ("New page".to_owned(), "_new"),
    };
    let content = Field::textarea("content", "Content")
        .value(&input.content)
        .rows(20)
        .markdown(&context.repo);
    let hint = "[[Title]] links to a page. The pages _Sidebar and _Footer appear on every page.";
    let form = Form::post(visitor, format!("{back}?action={action}"))
        .errors(errors)
        .markup(input.base_fields(BASE_FIELD))
        .markup(editor.conflicts)
        .field(
            Field::text("title", "Title")
                .value(&input.name)
                .autocomplete("off")
                .required(),
        )
        .field(content.hint(hint))
        .field(Field::text("message", "Summary of the change").value(input.field("message")))
        .submit("Save page")
        .button(
            Button::submit("Preview")
                .value("preview", "true")
                .class("editor-preview")
                .icon(icons::LuEye),
        )
        .cancel(&back);
    let mut heading = Heading::page(&title);
    if let Some((subject, base)) = subject.zip(input.base).filter(|_| editor.exists) {
        let delete = Confirm::new(visitor, format!("{back}?action=_delete"), "Delete page")
            .hidden(SHOWN_FIELD, base);
        heading = heading.action(delete.message(format!(
            "“{subject}” is removed, but stays in the wiki's git history."
        )));
    }
    let content = html! { (heading) div.stack { (form) div { (editor.preview) } } };
    Ok((
        errors.status(),
        context.frame(visitor, &title, content).await?,
    )
        .into_response())
}
