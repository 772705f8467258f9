//! The preview, and the confirmation that starts a purge.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::Repository;
use frontend_core::permission::{Administer, Repo};
use frontend_ui::components::{Alert, Button, DangerZone, Heading, code_block};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form, check_confirmation};
use frontend_ui::format::{number, plural};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};

use super::status::out_of_reach;
use super::{PurgeForm, form_page};
use crate::PurgeModule;
use crate::preview::PurgePreview;
use crate::status::settings_path;

pub(super) async fn show(
    _: CurrentUser,
    visitor: Visitor,
    Extension(module): Extension<PurgeModule>,
    repo: Repo<Administer>,
    CsrfForm(input): CsrfForm<PurgeForm>,
) -> Result<Response, PageError> {
    let client = (&visitor.viewer, visitor.base());
    let preview = async { module.preview(client, &repo, &input.request()?).await };
    let preview = match Box::pin(preview).await {
        Ok(preview) => preview,
        Err(error) => {
            let errors = Errors::from_failure(error.field(), &error);
            return Box::pin(form_page(&module, &visitor, &repo, &input, &errors)).await;
        }
    };
    let title = "Preview of the purge";
    let content = html! {
        (Heading::page(title).description(format!(
            "It removes {} and {}. Nothing has been changed yet.",
            plural(preview.commit_count as u64, "commit", "commits"),
            plural(preview.file_count as u64, "version of a file", "versions of files"),
        )))
        @if !preview.refs.is_empty() { (rewrite(&visitor, &repo, &input, &preview)) }
        (holders(&preview))
        (out_of_reach())
        @if preview.refs.is_empty() { (confirmation(&visitor, &repo, &input)) }
    };
    let page = Page { title, content }.in_repository_settings(&visitor, &repo);
    page.await
}

pub(super) async fn start(
    _: CurrentUser,
    visitor: Visitor,
    Extension(module): Extension<PurgeModule>,
    repo: Repo<Administer>,
    CsrfForm(input): CsrfForm<PurgeForm>,
) -> Result<Response, PageError> {
    check_confirmation(&repo.full_name(), &input.confirm)?;
    match Box::pin(async { module.start(&repo, &input.request()?).await }).await {
        Ok(id) => {
            let next = redirect(format!("{}/{id}", settings_path(&repo)));
            Ok(next.success("The purge has started.").into_response())
        }
        Err(error) => {
            let errors = Errors::from_failure(error.field(), &error);
            Box::pin(form_page(&module, &visitor, &repo, &input, &errors)).await
        }
    }
}

fn rewrite(
    visitor: &Visitor,
    repository: &Repository,
    input: &PurgeForm,
    preview: &PurgePreview,
) -> Markup {
    let again = Form::post(visitor, format!("{}/preview", settings_path(repository)));
    let again = input
        .values()
        .fold(again, |form, it| form.hidden(it.0, it.1));
    let unlisted = (preview.ref_count - preview.refs.len()) as u64;
    html! {
        (Alert::error("These refs still reach the content. Rewrite or delete them before you can purge it."))
        div.card { ul.list {
            @for name in &preview.refs { li { span.mono.wrap { (name) } } }
            @if unlisted > 0 { li.faint { "and " (number(unlisted)) " more" } }
        } }
        (Heading::section("How to rewrite them").description(
            "These commands need git-filter-repo. A protected branch must allow force pushes meanwhile."
        ))
        (code_block(&preview.commands.join("\n")))
        p { (again.inline(Button::submit("Check again"))) }
    }
}

fn holders(preview: &PurgePreview) -> Markup {
    let hidden = preview.hidden_fork_count as u64;
    html! {
        @if preview.is_held_by_parent {
            (Alert::warning("The repository that this one was forked from holds the content too. It needs a purge of its own."))
        }
        @if !preview.kept_paths.is_empty() {
            (Heading::section("Files that stay").description(
                "The named commits add them, but other commits have them too. Name any that has leaked."
            ))
            div.card { ul.list { @for path in &preview.kept_paths { li { span.mono.wrap { (path) } } } } }
        }
        @if !preview.holders.is_empty() || !preview.lfs_objects.is_empty() {
            (Heading::section("Copies that are removed"))
            div.card { ul.list {
                @for holder in &preview.holders { li {
                    @match &holder.html_url {
                        Some(url) => a.wrap href=(url) { (holder.description) },
                        None => span.wrap { (holder.description) },
                    }
                } }
                @for object in &preview.lfs_objects { li { span.wrap {
                    "LFS object " span.mono { (object.oid) } " (" (plural(object.size, "byte", "bytes")) ")"
                } } }
            } }
        }
        @if !preview.forks.is_empty() || hidden + preview.unsearched_fork_count > 0 {
            (Heading::section("Forks").description(
                "They are purged too. If a fork's own branch or tag reaches the content, the purge waits until its owner rewrites it."
            ))
            div.card { ul.list {
                @for fork in &preview.forks { li { div.grow {
                    a.name href={ "/" (fork.full_name) } { (fork.full_name) }
                    @if !fork.refs.is_empty() { p.wrap { "Must rewrite " span.mono { (fork.refs.join(", ")) } } }
                } } }
                @if hidden > 0 { li.faint { (plural(hidden, "fork", "forks")) " that you cannot see" } }
                @if preview.unsearched_fork_count > 0 {
                    li.faint { (plural(preview.unsearched_fork_count, "fork", "forks")) " that the preview has not searched" }
                }
            } }
        }
    }
}

fn confirmation(visitor: &Visitor, repository: &Repository, input: &PurgeForm) -> Markup {
    let confirm = Confirm::new(visitor, settings_path(repository), "Purge")
        .title("Purge this content?")
        .message("This cannot be undone.")
        .type_name(&repository.full_name());
    let confirm = input
        .values()
        .fold(confirm, |form, it| form.hidden(it.0, it.1));
    let text = "The content is removed for good, and later pushes of it are refused.";
    html! { (DangerZone::new().row("Purge this content", text, confirm)) }
}
