//! The page that lists and creates an organisation's service accounts.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::Namespace;
use domain::limits::SERVICE_TOKEN_WARNING;
use domain::organizations::{ServiceAccount, ServiceAccountEdit};
use frontend_core::permission::{Org, Owners};
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::components::{EmptyState, Heading, Pager, Tone, badge, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::paths;

const TITLE: &str = "Service accounts";

#[derive(Default, Deserialize)]
#[serde(default)]
struct NewAccountForm {
    name: String,
    description: String,
}

pub(super) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(
        &paths::service_accounts("{org}"),
        get(show).merge(post(create)),
    )
}

pub(super) fn navigation() -> NavigationEntry {
    NavigationEntry::new(
        NavigationArea::OrganizationSettings,
        TITLE,
        "/settings/service_accounts",
    )
    .icon(icons::LuBot)
    .order(27)
}

async fn show(visitor: Visitor, _: CurrentUser, org: Org<Owners>) -> Result<Response, PageError> {
    page(&visitor, &org, &NewAccountForm::default(), &Errors::new()).await
}

async fn create(
    visitor: Visitor,
    _: CurrentUser,
    org: Org<Owners>,
    CsrfForm(form): CsrfForm<NewAccountForm>,
) -> Result<Response, PageError> {
    let settings = ServiceAccountEdit {
        description: Some(&form.description),
        ..ServiceAccountEdit::default()
    };
    let organizations = &visitor.state().forge.organizations;
    let errors = match organizations
        .create_service_account(&org.owner, &form.name, settings)
        .await
    {
        Ok(account) => {
            let next = redirect(paths::service_account(&org.owner.name, &account.user.name));
            return Ok(next
                .success("The service account was created.")
                .into_response());
        }
        Err(error) => Errors::from_failure(error.field().unwrap_or_default(), &error),
    };
    page(&visitor, &org, &form, &errors).await
}

async fn page(
    visitor: &Visitor,
    org: &Namespace,
    values: &NewAccountForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let (organizations, pager) = (&visitor.state().forge.organizations, Pager::new(visitor));
    let accounts = organizations
        .service_accounts(org.owner.id, pager.slice())
        .await?;
    let name = Field::text("name", "Name")
        .value(&values.name)
        .placeholder(format!("{}-deploy", org.owner.name))
        .hint("No user or organisation may have this name.")
        .autocomplete("off")
        .required();
    let form = Form::post(visitor, paths::service_accounts(&org.owner.name))
        .errors(errors)
        .field(name)
        .field(Field::text("description", "Description").value(&values.description))
        .submit("Create service account");
    let content = html! {
        (Heading::page(TITLE).description(
            "Accounts for programs. They belong to the organisation, cannot sign in, and use tokens that expire.",
        ))
        div.card {
            @if accounts.items.is_empty() {
                (EmptyState::new(icons::LuBot, "No service accounts yet", "Create one below."))
            } @else {
                ul.list { @for account in &accounts.items { (row(visitor, org, account)) } }
            }
        }
        (pager.links(accounts.total))
        (Heading::section("New service account"))
        (form)
    };
    let page = Page {
        title: TITLE,
        content,
    }
    .in_organization_settings(visitor, org);
    Ok((errors.status(), page).into_response())
}

fn row(visitor: &Visitor, org: &Namespace, account: &ServiceAccount) -> Markup {
    let (user, now) = (&account.user, visitor.now());
    let tokens = match account.first_expiry {
        None => badge(Tone::Neutral, "No tokens"),
        Some(end) if end <= now => badge(Tone::Danger, "A token has expired"),
        Some(end) if end <= now.plus(SERVICE_TOKEN_WARNING) => {
            badge(Tone::Warning, "A token expires soon")
        }
        Some(_) => html! {},
    };
    html! {
        li.entry {
            span.entry-icon { (icon(icons::LuBot)) }
            div.grow {
                div.row {
                    a.name href=(paths::service_account(&org.owner.name, &user.name)) { (user.name) }
                    @if !user.is_active { (badge(Tone::Warning, "Disabled")) }
                    (tokens)
                }
                @if !user.description.is_empty() { p { (user.description) } }
                div.meta {
                    span { "Created " (relative_time(visitor, user.created)) }
                    @if let Some(time) = account.last_used { span { "Last used " (relative_time(visitor, time)) } }
                }
            }
        }
    }
}
