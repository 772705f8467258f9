//! The pages that require two-factor authentication for an organisation or the site.

use std::sync::Arc;

use axum::Router;
use axum::response::Response;
use domain::User;
use domain::two_factor::{RequirementScope, Unenrolled};
use frontend_core::AppState;
use frontend_core::auth::ENROLL_PATH;
use frontend_core::error::public_message;
use frontend_core::permission::{Org, Owners};
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Pager, Tone, account_row, badge,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

pub(super) const SITE_PATH: &str = "/-/admin/two_factor";

#[derive(Deserialize)]
struct RequirementForm {
    required: bool,
}

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(SITE_PATH, get(show_site).merge(post(save_site)))
        .route(
            "/org/{org}/settings/two_factor",
            get(show_organization).merge(post(save_organization)),
        )
}

fn path(scope: RequirementScope<'_>) -> String {
    match scope {
        RequirementScope::Site => SITE_PATH.to_owned(),
        RequirementScope::Organization(owner) => format!("/org/{}/settings/two_factor", owner.name),
    }
}

async fn show_site(visitor: Visitor, AdminUser(user): AdminUser) -> Result<Response, PageError> {
    let page = page(&visitor, &user, RequirementScope::Site).await?;
    Ok(page.in_administration(&visitor))
}

async fn show_organization(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    org: Org<Owners>,
) -> Result<Response, PageError> {
    let page = page(&visitor, &user, RequirementScope::Organization(&org.owner)).await?;
    Ok(page.in_organization_settings(&visitor, &org))
}

async fn save_site(
    visitor: Visitor,
    AdminUser(user): AdminUser,
    CsrfForm(form): CsrfForm<RequirementForm>,
) -> Redirect {
    save(&visitor, &user, RequirementScope::Site, form.required).await
}

async fn save_organization(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<RequirementForm>,
) -> Redirect {
    let scope = RequirementScope::Organization(&org.owner);
    save(&visitor, &user, scope, form.required).await
}

async fn save(
    visitor: &Visitor,
    user: &User,
    scope: RequirementScope<'_>,
    is_required: bool,
) -> Redirect {
    let (two_factor, next) = (&visitor.state().forge.two_factor, redirect(path(scope)));
    match two_factor.set_required(scope, user, is_required).await {
        Ok(()) if is_required => next.success("Two-factor authentication is now required."),
        Ok(()) => next.success("The requirement was removed."),
        Err(error) => next.error(public_message(&error)),
    }
}

async fn page(
    visitor: &Visitor,
    user: &User,
    scope: RequirementScope<'_>,
) -> Result<Page<'static>, PageError> {
    let (two_factor, pager) = (&visitor.state().forge.two_factor, Pager::new(visitor));
    let is_site = matches!(scope, RequirementScope::Site);
    let is_required = two_factor.is_required(scope).await?;
    let is_inherited = !is_site && two_factor.is_required(RequirementScope::Site).await?;
    let may_switch = is_required || two_factor.is_enabled(user.id).await?;
    let unenrolled = two_factor.unenrolled(scope, pager.slice()).await?;
    let title = "Two-factor authentication";
    let effect = match is_site {
        true => {
            "While it is required, users without it can only set it up. Their tokens and SSH keys are refused until then."
        }
        false => {
            "While it is required, members and outside collaborators without it have no rights here. Nobody is removed."
        }
    };
    let content = html! {
        (Heading::page(title).description(effect))
        @if is_inherited { (Alert::info("This site already requires it of every user.")) }
        div.card { ul.list { li.row {
            div.grow { div.row {
                strong { "Require two-factor authentication" }
                @if is_required { (badge(Tone::Success, "On")) } @else { (badge(Tone::Neutral, "Off")) }
            } }
            @if may_switch {
                (switch(visitor, scope, is_required, unenrolled.total))
            } @else {
                (Button::link("Set it up for your own account first", ENROLL_PATH))
            }
        } } }
        (Heading::section("People without it").description("Service accounts and the tokens of jobs need none."))
        div.card {
            @if unenrolled.total == 0 {
                (EmptyState::new(icons::LuShieldCheck, "Nobody", "Everyone has two-factor authentication."))
            } @else {
                ul.list { @for person in &unenrolled.items { (row(person, is_site)) } }
            }
        }
        (pager.links(unenrolled.total))
    };
    Ok(Page { title, content })
}

fn switch(
    visitor: &Visitor,
    scope: RequirementScope<'_>,
    is_required: bool,
    unenrolled: u64,
) -> Confirm {
    let confirm =
        |label: &str| Confirm::new(visitor, path(scope), label).hidden("required", !is_required);
    if is_required {
        return confirm("Stop requiring")
            .title("Stop requiring two-factor authentication?")
            .message("People without it get their access back.");
    }
    let people = plural(unenrolled, "person has", "people have");
    confirm("Require").title("Require two-factor authentication?").trigger(Button::plain("Require").primary())
        .message(format!("{people} not set it up. Without it, access stops at once, also for tokens and SSH keys, \
             and the webhooks, mirrors and deploy keys that a person is responsible for pause."))
}

fn row(person: &Unenrolled, is_site: bool) -> Markup {
    let role = person
        .role
        .map_or("outside collaborator", |role| role.as_str());
    let badges = html! {
        @if !is_site {
            div.row {
                @if person.user.is_admin { (badge(Tone::Warning, "site administrator: keeps access")) }
                (badge(Tone::Neutral, role))
            }
        }
    };
    account_row(&(&person.user).into(), badges)
}
