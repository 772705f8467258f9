//! The page on which users link and unlink their identities.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use frontend_accounts::{confirm_identity, confirmation_field, uses_password};
use frontend_core::request::Peer;
use frontend_ui::components::{Button, Heading, Tone, badge, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Field};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use platform_db::sql;
use runtime::Timestamp;
use serde::Deserialize;

use crate::attempt::Intent;
use crate::pages::sign_in::{begin, failure, leave};
use crate::pages::{NamedProvider, SETTINGS_PATH};
use crate::provider::Provider;
use crate::{SsoModule, accounts};

#[derive(Deserialize)]
pub(super) struct ConfirmationForm {
    #[serde(default)]
    password: String,
}

#[derive(Deserialize)]
struct Link {
    provider: String,
    login: String,
    created: Timestamp,
}

async fn links(visitor: &Visitor, user: &User) -> Result<Vec<Link>, PageError> {
    let query = "SELECT provider, login, created FROM sso_identities WHERE account_id = $1 \
         ORDER BY created DESC";
    Ok(visitor
        .state()
        .forge
        .db
        .fetch_all(sql!(query, user.id))
        .await?)
}

/// `GET /user/settings/identities`: lists the providers, and the user's identity at each.
pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(module): Extension<SsoModule>,
) -> Result<Response, PageError> {
    let links = links(&visitor, &user).await?;
    let password = confirmation_field(&visitor, &user).await?;
    let title = "Linked identities";
    let content = html! {
        (Heading::page(title).description(
            "You can sign in with each linked identity. Its groups may add you to teams.",
        ))
        div.card { ul.list {
            @for provider in module.providers.get().iter() {
                @let link = links.iter().find(|link| link.provider == provider.name);
                (row(&visitor, provider, link, password.clone()))
            }
        } }
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

fn row(
    visitor: &Visitor,
    provider: &Provider,
    link: Option<&Link>,
    password: Option<Field>,
) -> Markup {
    let (path, label) = (
        format!("{SETTINGS_PATH}/{}", provider.name),
        &provider.label,
    );
    let action = match link {
        Some(_) => Confirm::new(visitor, format!("{path}/unlink"), "Unlink")
            .title(format!("Unlink {label}?"))
            .message("You leave the teams that its groups gave you."),
        None => Confirm::new(visitor, format!("{path}/link"), "Link")
            .trigger(Button::plain("Link").aria_label(format!("Link {label}")))
            .title(format!("Link {label}?"))
            .message("The identity with which you sign in there gets full access to this account."),
    };
    html! {
        li.entry {
            span.entry-icon { (icon(icons::LuLogIn)) }
            div.grow {
                div.row { strong { (label) } @if link.is_some() { (badge(Tone::Success, "Linked")) } }
                div.meta {
                    @match link {
                        Some(link) => span.wrap { (link.login) ", linked " (relative_time(visitor, link.created)) },
                        None => "Not linked",
                    }
                }
            }
            @if provider.directory().is_none() { (password.into_iter().fold(action, Confirm::field)) }
        }
    }
}

/// `POST /user/settings/identities/{provider}/link`: sends the browser to the provider.
pub(super) async fn link(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    NamedProvider(provider): NamedProvider,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<ConfirmationForm>,
) -> Result<Response, PageError> {
    if let Err(error) = confirm_identity(&visitor, &user, &form.password, peer).await {
        return Ok(redirect(SETTINGS_PATH).error(error.message).into_response());
    }
    match begin(&visitor, &provider, SETTINGS_PATH, Intent::SignIn).await {
        Ok((url, cookie)) => Ok(leave(&visitor, &provider, &url, cookie)),
        Err(error) => failure(&visitor, &provider, SETTINGS_PATH, error),
    }
}

/// `POST /user/settings/identities/{provider}/unlink`: removes an identity, unless it is the only
/// way to sign in.
pub(super) async fn unlink(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    NamedProvider(provider): NamedProvider,
    Extension(module): Extension<SsoModule>,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<ConfirmationForm>,
) -> Result<Redirect, PageError> {
    let back = redirect(SETTINGS_PATH);
    // Otherwise a user could escape `disable_missing`.
    if provider.directory().is_some() {
        return Ok(back.error("Only an administrator can unlink a directory."));
    }
    if let Err(error) = confirm_identity(&visitor, &user, &form.password, peer).await {
        return Ok(back.error(error.message));
    }
    let is_other =
        |it: &Link| it.provider != provider.name && module.provider(&it.provider).is_some();
    let has_other = links(&visitor, &user).await?.iter().any(is_other);
    if !has_other && !uses_password(&visitor, &user).await? {
        return Ok(back.error("This is your only way to sign in. Link another identity first."));
    }
    Box::pin(accounts::unlink(visitor.state(), &provider.name, &user)).await?;
    Ok(back.success(format!("{} is unlinked.", provider.label)))
}
