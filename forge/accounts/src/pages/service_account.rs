//! The page of one service account: its rights, tokens and settings.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use domain::organizations::{ServiceAccountEdit, TeamFilter};
use domain::repositories::Filter;
use domain::tokens::{CreateTokenError, Token, TokenSecret};
use domain::{Slice, TokenId};
use frontend_core::AppState;
use frontend_core::error::public_message;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, DangerZone, EmptyState, Heading, Pager};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::paths;
use crate::pages::tokens::{self, RevokeForm, TokenForm};
use crate::service_account::ManagedAccount;
use crate::token_access::TokenDetails;

/// The teams and repositories that the page names.
const SHOWN: Slice = Slice {
    limit: 20,
    offset: 0,
};

#[derive(Default, Deserialize)]
#[serde(default)]
struct SettingsForm {
    full_name: String,
    description: String,
    active: bool,
}

pub(super) fn routes() -> Router<Arc<AppState>> {
    let path = paths::service_account("{org}", "{username}");
    Router::new()
        .route(&path, get(show).merge(post(create_token)))
        .route(
            &format!("{path}/rotate"),
            get(show).merge(post(rotate_token)),
        )
        .route(&format!("{path}/revoke"), post(revoke_token))
        .route(&format!("{path}/edit"), post(edit))
        .route(&format!("{path}/delete"), post(delete))
}

fn path(managed: &ManagedAccount) -> String {
    paths::service_account(&managed.org.owner.name, &managed.account.user.name)
}

async fn show(
    visitor: Visitor,
    _: CurrentUser,
    managed: ManagedAccount,
) -> Result<Response, PageError> {
    fresh_page(&visitor, &managed, None).await
}

async fn create_token(
    visitor: Visitor,
    _: CurrentUser,
    managed: ManagedAccount,
    CsrfForm(form): CsrfForm<TokenForm>,
) -> Result<Response, PageError> {
    let created = async {
        let (tokens, new) = (
            &visitor.state().forge.tokens,
            form.to_new(&visitor, &managed.account.user).await?,
        );
        let created = tokens
            .create_for_service(&visitor.viewer, &managed.account, new)
            .await;
        created.map_err(|error| {
            let field = match error {
                CreateTokenError::Name | CreateTokenError::NameTaken(_) => "name",
                CreateTokenError::Expiry => "expires",
                _ => "",
            };
            Errors::from_failure(field, &error)
        })
    };
    match created.await {
        Ok((_, secret)) => fresh_page(&visitor, &managed, Some(&secret)).await,
        Err(errors) => page(&visitor, &managed, &form, &errors, None).await,
    }
}

async fn rotate_token(
    visitor: Visitor,
    _: CurrentUser,
    managed: ManagedAccount,
    CsrfForm(form): CsrfForm<RevokeForm>,
) -> Result<Response, PageError> {
    let tokens = &visitor.state().forge.tokens;
    let (_, secret) = tokens
        .rotate_for_service(&visitor.viewer, &managed.account, TokenId(form.id), None)
        .await?;
    fresh_page(&visitor, &managed, Some(&secret)).await
}

async fn revoke_token(
    visitor: Visitor,
    _: CurrentUser,
    managed: ManagedAccount,
    CsrfForm(form): CsrfForm<RevokeForm>,
) -> Result<Redirect, PageError> {
    let tokens = &visitor.state().forge.tokens;
    tokens
        .revoke_for_service(&managed.account, TokenId(form.id))
        .await?;
    Ok(redirect(path(&managed)).success("The token was revoked."))
}

async fn edit(
    visitor: Visitor,
    _: CurrentUser,
    managed: ManagedAccount,
    CsrfForm(form): CsrfForm<SettingsForm>,
) -> Redirect {
    let edit = ServiceAccountEdit {
        full_name: visitor.if_edited("full_name", form.full_name.as_str()),
        description: visitor.if_edited("description", form.description.as_str()),
        is_active: visitor.if_edited("active", form.active),
    };
    let organizations = &visitor.state().forge.organizations;
    match organizations
        .edit_service_account(&managed.account, edit)
        .await
    {
        Ok(_) => redirect(path(&managed)).success("The service account was saved."),
        Err(error) => redirect(path(&managed)).error(public_message(&error)),
    }
}

async fn delete(
    visitor: Visitor,
    _: CurrentUser,
    managed: ManagedAccount,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let accounts = &visitor.state().forge.accounts;
    accounts.delete(&managed.account.user, true).await?;
    let list = paths::service_accounts(&managed.org.owner.name);
    Ok(redirect(list).success("The service account was deleted."))
}

async fn fresh_page(
    visitor: &Visitor,
    managed: &ManagedAccount,
    secret: Option<&TokenSecret>,
) -> Result<Response, PageError> {
    page(
        visitor,
        managed,
        &TokenForm::initial(visitor),
        &Errors::new(),
        secret,
    )
    .await
}

async fn page(
    visitor: &Visitor,
    managed: &ManagedAccount,
    values: &TokenForm,
    errors: &Errors,
    secret: Option<&TokenSecret>,
) -> Result<Response, PageError> {
    let (user, org, path) = (
        &managed.account.user,
        &managed.org.owner.name,
        path(managed),
    );
    let (forge, pager) = (&visitor.state().forge, Pager::new(visitor));
    let listed = forge.tokens.list(user.id, pager.slice()).await?;
    let details = TokenDetails::load(visitor.state(), &visitor.viewer, &listed.items).await?;
    let rights = rights(visitor, managed).await?;
    let title = &user.name;
    let content = html! {
        (Heading::page(title).description(format!("A service account of {org}.")))
        @if !user.is_active { (Alert::warning("This account is disabled, so its tokens are refused.")) }
        @if let Some(secret) = secret { (tokens::new_secret(visitor, user, org, secret)) }
        (rights)
        (Heading::section("Tokens"))
        div.card {
            @if listed.items.is_empty() {
                (EmptyState::new(icons::LuKeyRound, "No tokens yet", "Create one below."))
            } @else {
                ul.list { @for token in &listed.items { (token_row(visitor, &path, token, &details)) } }
            }
        }
        (pager.links(listed.total))
        (Heading::section("New token"))
        (tokens::form(visitor, &path, user, org, values).errors(errors))
        (settings(visitor, managed))
    };
    let page = Page { title, content }.in_organization_settings(visitor, &managed.org);
    Ok((errors.status(), page).into_response())
}

async fn rights(visitor: &Visitor, managed: &ManagedAccount) -> Result<Markup, PageError> {
    let (forge, org) = (&visitor.state().forge, &managed.org.owner);
    let account = Some(managed.account.user.id);
    let filter = TeamFilter {
        organization: Some(org.id),
        member: account,
        ..TeamFilter::default()
    };
    let teams = forge.organizations.teams(&filter, SHOWN).await?;
    let filter = Filter {
        granted_to: account,
        ..Filter::default()
    };
    let repositories = forge
        .repositories
        .list(&visitor.viewer, &filter, SHOWN)
        .await?;
    let rest = |total: u64| match total.saturating_sub(SHOWN.limit.into()) {
        _ if total == 0 => "None".to_owned(),
        0 => String::new(),
        more => format!("and {more} more"),
    };
    let teams_path = format!("/org/{}/teams", org.name);
    Ok(html! {
        (Heading::section("Rights").description(html! {
            "Add it to a " a href=(teams_path) { "team" } ", or to a repository as a collaborator. The base permission does not apply."
        }))
        div.card { ul.list {
            li.row {
                strong { "Teams" }
                @for team in &teams.items { a href={ (teams_path) "/" (team.settings.name) } { (team.settings.name) } }
                span.faint { (rest(teams.total)) }
            }
            li.row {
                strong { "Repositories" }
                @for repository in &repositories.items { a href={ "/" (repository.full_name()) } { (repository.name) } }
                span.faint { (rest(repositories.total)) }
            }
        } }
    })
}

fn token_row(visitor: &Visitor, path: &str, token: &Token, details: &TokenDetails) -> Markup {
    let trigger = Button::plain("Rotate")
        .small()
        .aria_label(format!("Rotate {}", token.name));
    let rotate = Confirm::new(visitor, format!("{path}/rotate"), "Rotate token")
        .title(format!("Rotate “{}”?", token.name))
        .message("It stops working at once. The new token has the same scopes and lifetime.")
        .trigger(trigger)
        .hidden("id", token.id);
    tokens::row(
        visitor,
        token,
        details,
        &format!("{path}/revoke"),
        &html! { (rotate) },
    )
}

fn settings(visitor: &Visitor, managed: &ManagedAccount) -> Markup {
    let (user, path) = (&managed.account.user, path(managed));
    let form = Form::post(visitor, format!("{path}/edit"))
        .edit_on(&path)
        .field(Field::text("full_name", "Display name").value(&user.full_name))
        .field(Field::text("description", "Description").value(&user.description))
        .field(Field::checkbox("active", "Enabled", user.is_active))
        .submit("Save");
    let consequence = "Its tokens stop working at once. Its commits and comments stay.";
    let delete = Confirm::new(visitor, format!("{path}/delete"), "Delete service account")
        .title(format!("Delete {}?", user.name))
        .message(consequence);
    html! {
        (Heading::section("Settings"))
        (form)
        (DangerZone::new().row("Delete this service account", consequence, delete))
    }
}
