//! The settings page that lists a user's grants and applications.

use std::collections::BTreeSet;

use axum::Extension;
use axum::response::Response;
use domain::TokenId;
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::OauthModule;
use crate::application::Application;
use crate::authorization::LongLivedToken;
use crate::grant::Grant;
use crate::pages::{NEW_PATH, REVOKE_PATH, REVOKE_TOKEN_PATH, SETTINGS_PATH};

#[derive(Deserialize)]
pub(super) struct RevokeForm {
    client_id: String,
}

#[derive(Deserialize)]
pub(super) struct RevokeTokenForm {
    id: TokenId,
}

pub(super) async fn show(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let (title, pager) = ("OAuth applications", Pager::new(&visitor));
    let grants = module.grants(&user).await?;
    let mut clients = Vec::from_iter(grants.chunk_by(|a, b| a.client_id == b.client_id));
    clients.sort_by_cached_key(|grants| grants[0].client_name().to_lowercase());
    let applications = module.applications(&user, pager.slice()).await?;
    let tokens = module.long_lived_tokens(&user).await?;
    let content = html! {
        (Heading::page(title).description("Other tools can sign you in with this account, and act for you."))
        (Heading::section("Authorised applications"))
        div.card {
            @if clients.is_empty() {
                (EmptyState::new(icons::LuShieldCheck, "No application has access", "Those that you authorise appear here."))
            } @else {
                ul.list { @for grants in clients {
                    (grant_row(&visitor, grants))
                    @for token in &tokens {
                        @if token.client_id == grants[0].client_id { (token_row(&visitor, token)) }
                    }
                } }
            }
        }
        (Heading::section("Your applications").action(Button::link("New application", NEW_PATH).icon(icons::LuPlus)))
        div.card {
            @if applications.items.is_empty() {
                (EmptyState::new(icons::LuAppWindow, "No applications yet", "Register a tool to get its client ID and secret."))
            } @else {
                ul.list { @for application in &applications.items { (application_row(&visitor, application)) } }
            }
        }
        (pager.links(applications.total))
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

pub(super) async fn revoke(
    Extension(module): Extension<OauthModule>,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<RevokeForm>,
) -> Result<Redirect, PageError> {
    let grants = module.grants(&user).await?;
    let grant = grants
        .iter()
        .find(|grant| grant.client_id == form.client_id);
    let grant = grant.ok_or_else(PageError::not_found)?;
    module.revoke_grants(&user, grant).await?;
    Ok(redirect(SETTINGS_PATH).success("The application’s access was revoked."))
}

pub(super) async fn revoke_token(
    Extension(module): Extension<OauthModule>,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<RevokeTokenForm>,
) -> Result<Redirect, PageError> {
    let found = module.by_access_token(&user, form.id).await?;
    let found = found.ok_or_else(PageError::not_found)?;
    let client = module.client(&found.client_id).await?;
    let client = client.ok_or_else(PageError::not_found)?;
    module
        .revoke(&found, &client, "requested by the user")
        .await?;
    Ok(redirect(SETTINGS_PATH).success("The token was revoked."))
}

fn token_row(visitor: &Visitor, token: &LongLivedToken) -> Markup {
    let label = format!("Revoke the token ending in {}", token.last_eight);
    let revoke = Confirm::new(visitor, REVOKE_TOKEN_PATH, "Revoke token")
        .title(format!("{label}?"))
        .message("The device that uses it must sign in again.")
        .trigger(Button::plain("Revoke").small().danger().aria_label(label))
        .hidden("id", token.id);
    html! {
        li.row {
            div.grow.oauth-token {
                "Token ending in " code { (token.last_eight) }
                div.meta {
                    span { "Created " (relative_time(visitor, token.created)) }
                    @if let Some(used) = token.last_used { span { "Last used " (relative_time(visitor, used)) } }
                    span { "Expires " (relative_time(visitor, token.expires)) }
                }
            }
            (revoke)
        }
    }
}

/// Renders the grants of one client, of which there is at least one.
fn grant_row(visitor: &Visitor, grants: &[Grant]) -> Markup {
    let (first, name) = (&grants[0], grants[0].client_name());
    let mut scopes = BTreeSet::from_iter(grants.iter().flat_map(|grant| grant.scope.names()));
    if !grants.iter().all(|grant| grant.scope.is_public_only()) {
        scopes.remove("public-only");
    }
    let trigger = Button::plain("Revoke").small().danger();
    let revoke = Confirm::new(visitor, REVOKE_PATH, "Revoke access")
        .title(format!("Revoke the access of “{name}”?"))
        .message("Its tokens stop working at once, on all your devices.")
        .trigger(trigger.aria_label(format!("Revoke {name}")))
        .hidden("client_id", &first.client_id);
    html! {
        li.row {
            div.grow {
                div.row { strong.wrap { (name) } @for scope in scopes { (badge(Tone::Neutral, scope)) } }
                div.meta {
                    @if let Some(owner) = &first.owner { span { "Registered by " (owner) } }
                    span { "Authorised " (relative_time(visitor, first.created)) }
                }
            }
            (revoke)
        }
    }
}

fn application_row(visitor: &Visitor, application: &Application) -> Markup {
    let kind = if application.is_confidential() {
        "Confidential"
    } else {
        "Public"
    };
    html! {
        li {
            div.row {
                a.name.wrap href={ (SETTINGS_PATH) "/" (application.id) } { (application.name) }
                (badge(Tone::Neutral, kind))
            }
            div.meta {
                span.mono.wrap { (application.client_id) }
                span { "Created " (relative_time(visitor, application.created)) }
            }
        }
    }
}
