//! The form that renames a branch.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::Repository;
use frontend_core::Committer;
use frontend_core::permission::{Repo, Write};
use frontend_ui::components::Heading;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::encode_query;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use review_merge::{Merger, rename_branch};
use serde::Deserialize;

#[derive(Deserialize)]
pub(crate) struct RenameForm {
    name: String,
}

pub(crate) fn path(repository: &Repository, branch: &str) -> String {
    format!(
        "/{}/branches/rename?from={}",
        repository.full_name(),
        encode_query(branch)
    )
}

/// `GET /{owner}/{repo}/branches/rename?from=`
pub(crate) async fn show(
    _: CurrentUser,
    visitor: Visitor,
    repo: Repo<Write>,
) -> Result<Response, PageError> {
    render(&visitor, &repo, "", &Errors::new()).await
}

/// `POST` to the same address.
pub(crate) async fn submit(
    _: CurrentUser,
    visitor: Visitor,
    repo: Repo<Write>,
    committer: Committer,
    Extension(merger): Extension<Merger>,
    CsrfForm(form): CsrfForm<RenameForm>,
) -> Result<Response, PageError> {
    let (old, new) = (visitor.query("from").unwrap_or_default(), form.name.trim());
    match rename_branch(
        &merger.reviews.pulls,
        &merger.protection,
        &committer,
        &repo,
        old,
        new.to_owned(),
    )
    .await
    {
        Ok(()) => Ok(redirect(format!("/{}/branches", repo.full_name()))
            .success("The branch was renamed.")
            .into_response()),
        Err(error) => {
            render(
                &visitor,
                &repo,
                new,
                &Errors::of("name", error.message()).with_status(error.status()),
            )
            .await
        }
    }
}

async fn render(
    visitor: &Visitor,
    repository: &Repository,
    name: &str,
    errors: &Errors,
) -> Result<Response, PageError> {
    let old = visitor.query("from").ok_or_else(PageError::not_found)?;
    let hint = "Its pull requests and a rule of its name follow it, and links to its files keep working. \
                Pending merges into it are cancelled. Each clone must rename its own branch.";
    let field = Field::text("name", "New name")
        .value(name)
        .monospace()
        .required()
        .autofocus()
        .hint(hint);
    let form = Form::post(visitor, path(repository, &old))
        .errors(errors)
        .field(field)
        .submit("Rename branch")
        .cancel(format!("/{}/branches", repository.full_name()));
    let title = &format!("Rename {old}");
    let content = html! { div.medium { (Heading::page(title)) (form) } };
    Ok((
        errors.status(),
        Page { title, content }
            .in_repository(visitor, repository)
            .await?,
    )
        .into_response())
}
