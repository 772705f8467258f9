//! Creating, editing, renaming and deleting a page.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_core::permission::Write;
use frontend_markup::text::decode_lossy;
use frontend_ui::components::{Button, Heading, code_block};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use crate::change::{self, PageEdit};
use crate::context::Context;
use crate::error::WikiError;
use crate::index::Page;
use crate::limits::REQUEST_BYTES;
use crate::pages::PagePath;
use crate::pages::render::render;
use crate::pages::view::{HOME, requested_revision};
use crate::wiki::Wiki;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct PageForm {
    title: String,
    content: String,
    message: String,
    /// The blob that the editor started from; empty for a new page.
    base: String,
    preview: bool,
}

/// `GET /{owner}/{repo}/wiki?action=_new`
pub(super) async fn show_new(
    visitor: Visitor,
    _: CurrentUser,
    context: Context<Write>,
) -> Result<Response, PageError> {
    let form = PageForm {
        title: visitor.query("title").unwrap_or_default(),
        ..PageForm::default()
    };
    editor(&visitor, &context, None, &form, &Errors::new(), html! {}).await
}

/// `GET /{owner}/{repo}/wiki/{page}?action=_edit`. With `revision`, it starts from that version.
pub(super) async fn show(
    visitor: Visitor,
    _: CurrentUser,
    context: Context<Write>,
    Path(PagePath { page: slug }): Path<PagePath>,
) -> Result<Response, PageError> {
    let (wiki, page) = context
        .open_page(if slug.is_empty() { HOME } else { &slug })
        .await?;
    let source = match requested_revision(&visitor)? {
        None => wiki.read(&page).await?,
        revision => {
            let old = context.open(revision).await?.ok_or(WikiError::NotFound)?;
            old.read(old.index.by_title(&page.title).ok_or(WikiError::NotFound)?)
                .await?
        }
    };
    let form = PageForm {
        title: page.title.clone(),
        content: decode_lossy(&source).into_owned(),
        base: page.blob.to_string(),
        ..PageForm::default()
    };
    editor(
        &visitor,
        &context,
        Some(&page),
        &form,
        &Errors::new(),
        html! {},
    )
    .await
}

/// `POST /{owner}/{repo}/wiki?action=_new` and `…/wiki/{page}?action=_edit` or `_delete`
pub(super) async fn submit(
    visitor: Visitor,
    context: Context<Write>,
    Path(PagePath { page: slug }): Path<PagePath>,
    CsrfForm(mut form): CsrfForm<PageForm, REQUEST_BYTES>,
) -> Result<Response, PageError> {
    if visitor.query("action").as_deref() == Some("_delete") {
        let (_, page) = context.open_page(&slug).await?;
        change::delete(&context, &page).await?;
        return Ok(redirect(context.root())
            .success("The page was deleted.")
            .into_response());
    }
    form.content = form.content.replace("\r\n", "\n");
    let wiki = context.open(None).await?;
    let page = find(wiki.as_ref(), &slug);
    let (mut errors, mut extra) = (Errors::new(), html! {});
    if form.preview {
        let index = wiki
            .as_ref()
            .map(|wiki| Arc::clone(&wiki.index))
            .unwrap_or_default();
        let body = render(
            &visitor,
            &context,
            &index,
            page.map_or("", Page::directory),
            form.content.clone().into(),
        )
        .await;
        extra = html! { section.card { header { h2 { "Preview" } } div.inside { (body) } } };
    } else {
        errors = match save(&context, &slug, page, &form).await {
            Ok(()) => return Ok(redirect(context.path(form.title.trim())).into_response()),
            Err(WikiError::Conflict) => return conflict(&visitor, &context, &slug, form).await,
            Err(WikiError::Invalid { field, message }) => Errors::of(field, message),
            Err(error) => Errors::from_failure("", &error),
        };
    }
    editor(&visitor, &context, page, &form, &errors, extra).await
}

fn find<'a>(wiki: Option<&'a Wiki>, slug: &str) -> Option<&'a Page> {
    wiki.filter(|_| !slug.is_empty())?.index.by_slug(slug)
}

async fn save(
    context: &Context<Write>,
    slug: &str,
    page: Option<&Page>,
    form: &PageForm,
) -> Result<(), WikiError> {
    let base = form.base.parse().ok();
    if !slug.is_empty() && (page.is_none() || base.is_none()) {
        return Err(WikiError::Conflict);
    }
    let edit = PageEdit {
        page,
        base,
        title: &form.title,
        content: Some(form.content.as_bytes()),
        message: &form.message,
    };
    change::save(context, edit).await.map(drop)
}

/// Shows the editor again with the visitor's text, based on the page as it is now.
async fn conflict(
    visitor: &Visitor,
    context: &Context<Write>,
    slug: &str,
    mut form: PageForm,
) -> Result<Response, PageError> {
    let wiki = context.open(None).await?;
    let page = find(wiki.as_ref(), slug);
    form.base = page.map(|page| page.blob.to_string()).unwrap_or_default();
    let (message, extra) = match wiki.as_ref().zip(page) {
        Some((wiki, page)) => (
            "Someone changed this page while you were editing it. Take over what you need from the \
             current version: saving again replaces it with your text.",
            html! { (Heading::section("Current version")) (code_block(&decode_lossy(&wiki.read(page).await?))) },
        ),
        None => (
            "Someone deleted or renamed this page while you were editing it. Saving again creates it.",
            html! {},
        ),
    };
    let errors = Errors::of("", message).with_status(StatusCode::CONFLICT);
    editor(visitor, context, page, &form, &errors, extra).await
}

/// Renders the editor, with `extra` below it.
async fn editor(
    visitor: &Visitor,
    context: &Context<Write>,
    page: Option<&Page>,
    input: &PageForm,
    errors: &Errors,
    extra: Markup,
) -> Result<Response, PageError> {
    let back = page.map_or_else(|| context.root(), |page| context.path(&page.title));
    let (title, action) = match page {
        Some(page) => (format!("Edit {}", page.title), "_edit"),
        None => ("New page".to_owned(), "_new"),
    };
    let content = Field::textarea("content", "Content")
        .value(&input.content)
        .rows(20)
        .monospace();
    let hint =
        "Markdown. [[Title]] links to a page. The pages _Sidebar and _Footer appear on every page.";
    let form = Form::post(visitor, format!("{back}?action={action}"))
        .errors(errors)
        .hidden("base", &input.base)
        .field(
            Field::text("title", "Title")
                .value(&input.title)
                .autocomplete("off")
                .required(),
        )
        .field(content.hint(hint))
        .field(Field::text("message", "Summary of the change").value(&input.message))
        .submit("Save page")
        .button(
            Button::submit("Preview")
                .value("preview", "true")
                .icon(icons::LuEye),
        )
        .cancel(&back);
    let mut heading = Heading::page(&title);
    if let Some(page) = page {
        let delete = Confirm::new(visitor, format!("{back}?action=_delete"), "Delete page");
        heading = heading.action(delete.message(format!(
            "“{}” is removed, but stays in the wiki's git history.",
            page.title
        )));
    }
    let content = html! { (heading) div.stack { (form) div { (extra) } } };
    Ok((
        errors.status(),
        context.frame(visitor, &title, content).await?,
    )
        .into_response())
}
