//! The administration page that transfers a user's repositories.

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use domain::User;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, Pager, repository_badges};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form, check_confirmation};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::handover::{HandoverReport, REPOSITORIES_PER_REQUEST, repositories_of, transfer_all};
use crate::pages::components::with_status;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct HandoverForm {
    new_owner: String,
    confirm: String,
}

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(
        "/-/admin/users/{name}/transfer",
        get(show).merge(post(transfer)),
    )
}

fn path(user: &User) -> String {
    format!("/-/admin/users/{}/transfer", user.name)
}

async fn find_user(visitor: &Visitor, name: &str) -> Result<User, PageError> {
    let found = visitor.state().forge.accounts.by_name_even_disabled(name);
    found.await?.ok_or_else(PageError::not_found)
}

async fn show(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
) -> Result<Response, PageError> {
    let user = find_user(&visitor, &name).await?;
    page(
        &visitor,
        &user,
        &HandoverForm::default(),
        &Errors::new(),
        None,
    )
    .await
}

async fn transfer(
    _: AdminUser,
    visitor: Visitor,
    Path(name): Path<String>,
    CsrfForm(form): CsrfForm<HandoverForm>,
) -> Result<Response, PageError> {
    let user = find_user(&visitor, &name).await?;
    if let Err(error) = check_confirmation(&user.name, &form.confirm) {
        let errors = Errors::from_page_error("confirm", error);
        return page(&visitor, &user, &form, &errors, None).await;
    }
    match transfer_all(visitor.state(), &visitor.viewer, &user, &form.new_owner).await {
        Ok(report) if report.failed.is_empty() && report.remaining == 0 => {
            Ok(redirect(path(&user))
                .success(summary(&report))
                .into_response())
        }
        Ok(report) => page(&visitor, &user, &form, &Errors::new(), Some(&report)).await,
        Err(error) => {
            let errors = Errors::of("new_owner", error.message());
            page(&visitor, &user, &form, &errors, None).await
        }
    }
}

fn summary(report: &HandoverReport) -> String {
    let count = report.transferred.len() as u64;
    format!(
        "Transferred {}.",
        plural(count, "repository", "repositories")
    )
}

fn partial_result(report: &HandoverReport) -> Markup {
    html! {
        (summary(report))
        @if report.remaining > 0 {
            " Up to " (REPOSITORIES_PER_REQUEST) " move at a time: submit the form again for the rest."
        }
        @if !report.failed.is_empty() {
            " These could not be moved:"
            ul { @for it in &report.failed { li { strong { (it.repository) } ": " (it.message) } } }
        }
    }
}

async fn page(
    visitor: &Visitor,
    user: &User,
    form: &HandoverForm,
    errors: &Errors,
    report: Option<&HandoverReport>,
) -> Result<Response, PageError> {
    let pager = Pager::new(visitor);
    let owned = repositories_of(visitor.state(), &visitor.viewer, user, pager.slice()).await?;
    let new_owner = Field::text("new_owner", "New owner")
        .pick_owners()
        .value(&form.new_owner)
        .hint("A user or an organisation.");
    let confirm =
        Field::text("confirm", &format!("To confirm, type “{}”", user.name)).value(&form.confirm);
    let title = &format!("Transfer the repositories of {}", user.name);
    let content = html! {
        (Heading::page(title.as_str()).description(
            "Their addresses redirect, their collaborators keep their access, and public ones stay public. Packages do not move."
        ))
        @if let Some(report) = report { (Alert::warning(partial_result(report))) }
        @if owned.total == 0 {
            (EmptyState::new(icons::LuBookMarked, "No repositories", "This user owns no repositories."))
        } @else {
            (Form::post(visitor, path(user))
                .errors(errors)
                .field(new_owner.autocomplete("off").required())
                .field(confirm.autocomplete("off").required())
                .button(Button::submit("Transfer all").danger().primary()))
            (Heading::section(plural(owned.total, "repository", "repositories")))
            div.card { ul.list {
                @for repository in &owned.items {
                    @let name = repository.full_name();
                    li.row {
                        div.grow { a.name href={ "/" (name) } { (name) } " " (repository_badges(repository)) }
                        (Button::link("Transfer", format!("/{name}/settings/transfer")).small().aria_label(format!("Transfer {name}")))
                    }
                }
            } }
            (pager.links(owned.total))
        }
    };
    Ok(with_status(
        errors,
        Page { title, content }.in_administration(visitor),
    ))
}
