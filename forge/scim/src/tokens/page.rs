//! The administrators' page: the endpoint's address, what each provider has sent, and the tokens.

use std::sync::Arc;
use std::time::Duration;

use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::tokens::TokenSecret;
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{
    Alert, Button, EmptyState, Heading, Tone, badge, copy_field, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::format::plural;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use platform_db::{DbError, sql};
use serde::Deserialize;

use crate::tokens::Token;
use crate::{ScimModule, endpoint};

pub(crate) const PATH: &str = "/-/admin/scim";
const REVOKE_PATH: &str = "/-/admin/scim/revoke";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(show).merge(post(create)))
        .route(REVOKE_PATH, post(revoke))
}

#[derive(Deserialize)]
struct CreateForm {
    provider: String,
    /// The token's lifetime; 0 for no limit.
    days: u16,
}

#[derive(Deserialize)]
struct RevokeForm {
    id: i64,
}

async fn show(
    visitor: Visitor,
    _: AdminUser,
    Extension(module): Extension<ScimModule>,
) -> Result<Response, PageError> {
    page(&visitor, &module, &Errors::new(), None).await
}

/// Creates a token. The response itself shows the secret, so that no cookie or address carries it.
async fn create(
    visitor: Visitor,
    AdminUser(user): AdminUser,
    Extension(module): Extension<ScimModule>,
    CsrfForm(form): CsrfForm<CreateForm>,
) -> Result<Response, PageError> {
    let lifetime = Duration::from_secs(u64::from(form.days) * 24 * 3600);
    let expires = (form.days > 0).then(|| visitor.now().plus(lifetime));
    match module.create_token(&user, &form.provider, expires).await {
        Ok((_, secret)) => page(&visitor, &module, &Errors::new(), Some(&secret)).await,
        Err(error) => page(&visitor, &module, &Errors::of("", error.message()), None).await,
    }
}

async fn revoke(
    _: AdminUser,
    Extension(module): Extension<ScimModule>,
    CsrfForm(form): CsrfForm<RevokeForm>,
) -> Result<Redirect, PageError> {
    module.revoke_token(form.id).await?;
    Ok(redirect(PATH).success("The token was revoked."))
}

async fn page(
    visitor: &Visitor,
    module: &ScimModule,
    errors: &Errors,
    secret: Option<&TokenSecret>,
) -> Result<Response, PageError> {
    let (providers, tokens) = (module.sso.provisioning_providers(), module.tokens().await?);
    let mut summaries = Vec::new();
    for (name, label) in &providers {
        summaries.push(summary(module, name, label).await?);
    }
    let lifetimes = [("0", "Never"), ("365", "In a year"), ("90", "In 90 days")];
    let form = Form::post(visitor, PATH)
        .field(Field::select("provider", "Identity provider", providers))
        .field(
            Field::select("days", "Expires", lifetimes)
                .hint("The token also stops working when you are no longer a site administrator."),
        )
        .submit("Create token");
    let title = "Provisioning";
    let content = html! {
        (Heading::page(title).description("With SCIM, an identity provider creates accounts, keeps their teams up to date, and ends their access."))
        @if let Some(secret) = secret {
            (Alert::success(html! { div.stack {
                strong { "Copy the token now. It is not shown again." }
                (copy_field("New SCIM token", secret.reveal()))
            } }))
        }
        @if summaries.is_empty() {
            (EmptyState::new(icons::LuLogIn, "No identity providers",
                "Configure single sign-on with OpenID Connect or SAML first."))
        } @else {
            div.card { ul.list {
                li {
                    div.meta { "Base URL" }
                    (copy_field("SCIM base URL", &format!("{}{}", visitor.base().as_str(), endpoint::PATH)))
                }
                @for summary in &summaries { (summary) }
            } }
        }
        @if !tokens.is_empty() {
            (Heading::section("Tokens"))
            div.card { ul.list { @for token in &tokens { (row(visitor, token, module.problem(token))) } } }
        }
        @if !summaries.is_empty() {
            (Heading::section("New token"))
            (form.errors(errors))
        }
    };
    Ok((
        errors.status(),
        Page { title, content }.in_administration(visitor),
    )
        .into_response())
}

async fn summary(module: &ScimModule, provider: &str, label: &str) -> Result<Markup, DbError> {
    let users = "SELECT count(*) FROM scim_accounts WHERE provider = $1 AND is_active = $2";
    let groups = "SELECT count(*) FROM scim_resources WHERE provider = $1 AND kind = 'Group'";
    let active: u64 = module.db.fetch_one(sql!(users, provider, true)).await?;
    let inactive: u64 = module.db.fetch_one(sql!(users, provider, false)).await?;
    let groups: u64 = module.db.fetch_one(sql!(groups, provider)).await?;
    Ok(html! {
        li {
            strong { (label) }
            div.meta {
                span { (plural(active, "active user", "active users")) }
                span { (inactive) " deactivated" }
                span { (plural(groups, "group", "groups")) }
            }
        }
    })
}

fn row(visitor: &Visitor, token: &Token, problem: Option<&str>) -> Markup {
    let trigger = Button::plain("Revoke").small().danger();
    let revoke = Confirm::new(visitor, REVOKE_PATH, "Revoke token")
        .title(format!("Revoke the token of {}?", token.provider))
        .message("Accounts stay as they are. Without a token, the provider cannot deactivate them.")
        .trigger(trigger.aria_label(format!("Revoke token {}", token.last_eight)))
        .hidden("id", token.id);
    html! {
        li.row {
            div.grow {
                div.row {
                    strong { (token.provider) }
                    @if let Some(problem) = problem { (badge(Tone::Danger, "Refused")) span { "because " (problem) } }
                }
                div.meta {
                    span.mono { "…" (token.last_eight) }
                    span { "Created by " (token.creator) " " (relative_time(visitor, token.created)) }
                    span { @match token.last_used {
                        Some(time) => { "Last used " (relative_time(visitor, time)) }
                        None => "Never used",
                    } }
                    @if let Some(time) = token.expires.filter(|time| *time > visitor.now()) {
                        span { "Expires " (relative_time(visitor, time)) }
                    }
                }
            }
            (revoke)
        }
    }
}
