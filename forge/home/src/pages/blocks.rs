//! The settings page for blocked users, of a user or an organisation.

use axum::response::{IntoResponse, Response};
use domain::Namespace;
use domain::accounts::Owner;
use domain::social::SocialError;
use frontend_core::permission::{Org, Owners};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, account_row};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

pub(super) const USER_PATH: &str = "/user/settings/blocked_users";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct BlockForm {
    name: String,
    note: String,
    unblock: bool,
}

pub(super) async fn show_own(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    page(
        &visitor,
        &Namespace::from(&user),
        &BlockForm::default(),
        &Errors::new(),
    )
    .await
}

pub(super) async fn change_own(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<BlockForm>,
) -> Result<Response, PageError> {
    change(&visitor, &Namespace::from(&user), &form).await
}

pub(super) async fn show_for_org(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
) -> Result<Response, PageError> {
    page(&visitor, &org, &BlockForm::default(), &Errors::new()).await
}

pub(super) async fn change_for_org(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<BlockForm>,
) -> Result<Response, PageError> {
    change(&visitor, &org, &form).await
}

fn path(blocker: &Owner) -> String {
    match blocker.is_organization {
        true => format!("/org/{}/settings/blocked_users", blocker.name),
        false => USER_PATH.to_owned(),
    }
}

async fn change(
    visitor: &Visitor,
    namespace: &Namespace,
    form: &BlockForm,
) -> Result<Response, PageError> {
    let (forge, blocker, name) = (&visitor.state().forge, &namespace.owner, form.name.trim());
    let (social, back) = (forge.social(), redirect(path(blocker)));
    if form.unblock {
        let user = social.find_blocked(blocker.id, name).await?;
        let user = user.ok_or_else(PageError::not_found)?;
        social.unblock(blocker.id, &user).await?;
        return Ok(back
            .success(format!("{} is no longer blocked.", user.name))
            .into_response());
    }
    let errors = match forge.accounts.find_visible(&visitor.viewer, name).await? {
        None => Errors::of("name", "There is no user of this name."),
        Some(user) => match social.block(blocker, &user, &form.note).await {
            Ok(()) => {
                return Ok(back
                    .success(format!("{} is blocked.", user.name))
                    .into_response());
            }
            Err(error @ SocialError::Note) => Errors::from_failure("note", &error),
            Err(error) => Errors::from_failure("name", &error),
        },
    };
    page(visitor, namespace, form, &errors).await
}

async fn page(
    visitor: &Visitor,
    namespace: &Namespace,
    form: &BlockForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (blocker, pager) = (&namespace.owner, Pager::new(visitor));
    let blocked = visitor
        .state()
        .forge
        .social()
        .blocked(blocker.id, pager.slice())
        .await?;
    let title = "Blocked users";
    let effects = "A blocked user cannot follow this account, or star, watch, fork or collaborate on its \
                   repositories. Public repositories stay readable.";
    let content = html! {
        (Heading::page(title).description(effects))
        (Form::post(visitor, path(blocker))
            .errors(errors)
            .field(Field::text("name", "User name").pick_users().value(&form.name).autocomplete("off").required())
            .field(Field::text("note", "Note").value(&form.note).hint("Optional. The blocked user does not see it."))
            .submit("Block user"))
        (Heading::section("Currently blocked"))
        @if blocked.items.is_empty() {
            (EmptyState::new(icons::LuBan, "Nobody is blocked", "Enter a user name above to block someone."))
        } @else {
            div.card { ul.list {
                @for entry in &blocked.items {
                    @let name = &entry.user.name;
                    @let button = Button::submit("Unblock").small().aria_label(format!("Unblock {name}"));
                    @let unblock = Form::post(visitor, path(blocker)).hidden("name", name).hidden("unblock", true);
                    (account_row(&Owner { description: entry.note.clone(), ..entry.user.clone() }, unblock.inline(button)))
                }
            } }
        }
        (pager.links(blocked.total))
    };
    let response = match blocker.is_organization {
        true => Page { title, content }.in_organization_settings(visitor, namespace),
        false => Page { title, content }.in_user_settings(visitor),
    };
    Ok((errors.status(), response).into_response())
}
