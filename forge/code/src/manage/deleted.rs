//! The page for restoring and purging deleted repositories.

use axum::response::{IntoResponse, Response};
use domain::RepositoryKey;
use domain::repositories::{RemovedRepository, RestoreError};
use frontend_core::api::ApiError;
use frontend_ui::components::{Button, EmptyState, Heading, Pager, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form, check_confirmation};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::manage::fields::name_field;

pub(super) const PATH: &str = "/user/settings/deleted";

#[derive(Debug, Deserialize)]
pub(super) struct DeletedForm {
    id: i64,
    name: Option<String>,
    #[serde(default)]
    confirm: String,
}

/// `GET /user/settings/deleted`
pub(super) async fn list(visitor: Visitor, _: CurrentUser) -> Result<Response, PageError> {
    let (pager, repositories) = (Pager::new(&visitor), &visitor.state().forge.repositories);
    let removed = repositories
        .list_removed(&visitor.viewer, None, pager.slice())
        .await?;
    let title = "Deleted repositories";
    let content = html! {
        (Heading::page(title).description("A restored repository gets back its releases, wiki, keys and collaborators."))
        @if removed.items.is_empty() {
            (EmptyState::new(icons::LuArchiveRestore, "Nothing to restore", "Repositories that you own appear here for a while after they are deleted."))
        } @else {
            div.card { ul.list { @for removed in &removed.items { (row(&visitor, removed)) } } }
        }
        (pager.links(removed.total))
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

fn restore_form(visitor: &Visitor, id: RepositoryKey) -> Form {
    Form::post(visitor, format!("{PATH}/restore")).hidden("id", id)
}

fn row(visitor: &Visitor, removed: &RemovedRepository) -> Markup {
    let (id, name) = (removed.repository.key, removed.repository.full_name());
    let purge = Confirm::new(visitor, format!("{PATH}/purge"), "Delete permanently")
        .message(format!("{name} can no longer be restored after this."))
        .trigger(
            Button::plain("Purge")
                .danger()
                .small()
                .aria_label(format!("Purge {name}")),
        )
        .hidden("id", id)
        .type_name(&name);
    html! {
        li.row {
            div.grow {
                span.name { (name) }
                div.meta {
                    span { "Deleted " (relative_time(visitor, removed.removed)) }
                    span { "Purged " (relative_time(visitor, removed.until)) }
                }
            }
            (restore_form(visitor, id).inline(Button::submit("Restore").small().aria_label(format!("Restore {name}"))))
            (purge)
        }
    }
}

async fn find(visitor: &Visitor, id: i64) -> Result<RemovedRepository, PageError> {
    let repositories = &visitor.state().forge.repositories;
    let removed = repositories
        .removed_as(&visitor.viewer, RepositoryKey(id))
        .await?;
    let removed = removed.filter(|it| ApiError::require(it.authorize(&visitor.viewer)).is_ok());
    removed.ok_or_else(PageError::not_found)
}

/// `POST /user/settings/deleted/restore`. If the old name is taken, it asks for another.
pub(super) async fn restore(
    visitor: Visitor,
    _: CurrentUser,
    CsrfForm(form): CsrfForm<DeletedForm>,
) -> Result<Response, PageError> {
    let (removed, name) = (
        find(&visitor, form.id).await?,
        form.name.as_deref().map(str::trim),
    );
    let (quotas, old) = (&visitor.state().forge.quotas, &removed.repository);
    quotas.charge_repository(&old.owner, old).await?;
    let errors = match visitor
        .state()
        .forge
        .repositories
        .restore(&removed, name)
        .await
    {
        Ok(restored) => {
            let target = redirect(format!("/{}", restored.full_name()));
            return Ok(target
                .success("The repository was restored.")
                .into_response());
        }
        Err(error @ (RestoreError::Name(_) | RestoreError::NameTaken(_))) => {
            Errors::from_failure("name", &error)
        }
        Err(error) => return Err(error.into()),
    };
    let repository = &removed.repository;
    let form = restore_form(&visitor, repository.key)
        .errors(&errors)
        .field(name_field(name.unwrap_or(&repository.name)).autofocus())
        .submit("Restore")
        .cancel(PATH);
    let title = &format!("Restore {}", repository.full_name());
    let content = html! { (Heading::page(title)) (form) };
    Ok((
        errors.status(),
        Page { title, content }.in_user_settings(&visitor),
    )
        .into_response())
}

/// `POST /user/settings/deleted/purge`
pub(super) async fn purge(
    visitor: Visitor,
    _: CurrentUser,
    CsrfForm(form): CsrfForm<DeletedForm>,
) -> Result<Response, PageError> {
    let removed = find(&visitor, form.id).await?;
    let name = removed.repository.full_name();
    check_confirmation(&name, &form.confirm)?;
    visitor.state().forge.repositories.purge(&removed).await?;
    Ok(redirect(PATH)
        .success(format!("{name} was deleted permanently."))
        .into_response())
}
