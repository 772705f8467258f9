//! Renaming a user or an organisation.

use axum::response::{IntoResponse, Response};
use domain::accounts::Owner;
use frontend_core::permission::{Org, Owners};
use frontend_ui::components::{Button, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::api::rename::check_rulesets;
use crate::pages::account::{self, Refused};
use crate::pages::avatar_settings::{organization_page, organization_path};
use crate::pages::fields::{create_error, general_error, name_field};
use crate::pages::paths::ACCOUNT;

#[derive(Deserialize)]
pub(super) struct RenameForm {
    user_name: String,
}

pub(super) async fn user(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<RenameForm>,
) -> Result<Response, PageError> {
    let name = form.user_name.trim();
    match rename(&visitor, &(&user).into(), name).await {
        Ok(()) => Ok(redirect(ACCOUNT)
            .success(format!("Your name is now {name}."))
            .into_response()),
        Err(errors) => account::page(&visitor, &user, Refused::Name(name), &errors).await,
    }
}

pub(super) async fn organization(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<RenameForm>,
) -> Response {
    let name = form.user_name.trim();
    match rename(&visitor, &org.owner, name).await {
        Ok(()) => {
            let next = redirect(organization_path(name));
            next.success(format!("The name is now {name}."))
                .into_response()
        }
        Err(errors) => organization_page(&visitor, &org, name, &errors),
    }
}

async fn rename(visitor: &Visitor, account: &Owner, name: &str) -> Result<(), Errors> {
    if account.is_organization {
        let checked = check_rulesets(visitor.state(), &visitor.viewer, account, name);
        checked.await.map_err(general_error)?;
    }
    let accounts = &visitor.state().forge.accounts;
    accounts.rename(account, name).await.map_err(create_error)
}

pub(super) fn section(
    visitor: &Visitor,
    page: &str,
    action: &str,
    name: &str,
    errors: &Errors,
) -> Markup {
    let hint = "Links, git remotes, packages and actions keep working under the old name. \
                It stays reserved if it has packages or actions; otherwise anyone can take it.";
    let form = Form::post(visitor, action)
        .edit_on(page)
        .errors(errors)
        .field(name_field("Name in URLs", name).hint(hint))
        .button(Button::submit("Rename"));
    html! { (Heading::section("Name")) (form) }
}
