//! The administrators' page: the addresses that providers need, a connection test, and unlinking.

use axum::Extension;
use axum::response::Response;
use frontend_ui::components::{Button, EmptyState, Heading, Tone, badge, copy_field};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_db::sql;
use serde::Deserialize;

use crate::config::ProviderType;
use crate::pages::sign_in::callback_url;
use crate::pages::{ADMINISTRATION_PATH, NamedProvider, link_requests};
use crate::provider::{Protocol, Provider};
use crate::{SsoModule, accounts};

#[derive(Deserialize)]
pub(super) struct UnlinkForm {
    user_name: String,
}

/// `GET /-/admin/sso`: lists the providers.
pub(super) async fn show(
    visitor: Visitor,
    _: AdminUser,
    Extension(module): Extension<SsoModule>,
) -> Result<Response, PageError> {
    let mut rows = Vec::new();
    for provider in module.providers.get().iter() {
        let count = "SELECT COUNT(*) FROM sso_identities WHERE provider = $1";
        let count = module.state.forge.db.fetch_one(sql!(count, provider.name));
        rows.push(row(&visitor, provider, count.await?));
    }
    let requests = link_requests::section(&visitor).await?;
    let title = "Single sign-on";
    let content = html! {
        (Heading::page(title).action(Button::link("Add provider", "/-/admin/settings#providers")))
        @if rows.is_empty() {
            (EmptyState::new(icons::LuLogIn, "No identity providers",
                "OpenID Connect, GitHub, GitLab, Google, SAML and LDAP can be configured."))
        } @else {
            div.card { ul.list { @for row in rows { (row) } } }
        }
        (requests)
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

fn row(visitor: &Visitor, provider: &Provider, accounts: u64) -> Markup {
    let path = format!("{ADMINISTRATION_PATH}/{}", provider.name);
    let saml = format!("{}/user/saml/{}", visitor.base().as_str(), provider.name);
    let addresses = match provider.protocol {
        Protocol::OAuth(_) => vec![("Callback URL", callback_url(visitor, provider))],
        Protocol::Saml(_) => vec![
            ("Entity ID and metadata", format!("{saml}/metadata")),
            ("Assertion consumer service", format!("{saml}/acs")),
        ],
        Protocol::Ldap(_) => Vec::new(),
    };
    let unlink = Confirm::new(visitor, format!("{path}/unlink"), "Unlink")
        .trigger(Button::plain("Unlink a user"))
        .title(format!("Unlink a user from {}?", provider.label))
        .message("The account stays, and loses the rights that its groups gave.")
        .field(Field::text("user_name", "User name").required());
    html! {
        li {
            div.row {
                div.grow {
                    div.row { strong { (provider.label) } (badge(Tone::Neutral, provider.config.kind.label())) }
                    div.meta { (plural(accounts, "linked account", "linked accounts")) }
                }
                div.tools {
                    (Button::link("Settings", format!("/-/admin/settings/sso.{}", provider.name)))
                    (Button::link("Sign-ins", &path))
                    @if provider.config.kind != ProviderType::Github {
                        (Form::post(visitor, format!("{path}/check")).inline(Button::submit("Test connection")))
                    }
                    (unlink)
                }
            }
            @for (label, address) in addresses {
                div.meta { (label) }
                (copy_field(&format!("{label} of {}", provider.label), &address))
            }
        }
    }
}

/// `POST /-/admin/sso/{provider}/check`: reads the provider's description, or searches the directory.
pub(super) async fn check(
    visitor: Visitor,
    _: AdminUser,
    NamedProvider(provider): NamedProvider,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    if provider.config.kind == ProviderType::Github {
        return Err(PageError::not_found());
    }
    let result = provider.check(visitor.state()).await;
    let (back, label) = (redirect(ADMINISTRATION_PATH), &provider.label);
    Ok(match result {
        Ok(()) => back.success(format!("{label} responds.")),
        Err(error) => back.error(format!("{label} cannot be used: {error}")),
    })
}

/// `POST /-/admin/sso/{provider}/unlink`: removes a user's identity.
pub(super) async fn unlink(
    visitor: Visitor,
    _: AdminUser,
    NamedProvider(provider): NamedProvider,
    CsrfForm(form): CsrfForm<UnlinkForm>,
) -> Result<Redirect, PageError> {
    let (state, name) = (visitor.state(), form.user_name.trim());
    let was_linked = match state.forge.accounts.by_name_even_disabled(name).await? {
        Some(user) => Box::pin(accounts::unlink(state, &provider.name, &user)).await?,
        None => false,
    };
    let (back, label) = (redirect(ADMINISTRATION_PATH), &provider.label);
    Ok(match was_linked {
        true => back.success(format!("{name} is unlinked from {label}.")),
        false => back.error(format!("No user {name} is linked to {label}.")),
    })
}
