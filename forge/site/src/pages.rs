//! The administrators' pages of stored settings.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, Heading, Tone, badge, copy_field};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::Value;

use crate::api::SettingsTest;
use crate::catalog::{Kind, PROVIDER_PREFIX, PROVIDER_TYPES, Section, Setting};
use crate::settings::Settings;
use crate::store::{Stored, Values};
use crate::value::{MAX_TEXT_BYTES, to_text};

pub(crate) const PATH: &str = "/-/admin/settings";

/// Percent-encoding can triple the longest value.
const FORM_BYTES: usize = 4 * MAX_TEXT_BYTES;

type Module = Extension<Arc<Settings>>;

#[derive(Deserialize)]
struct NewProvider {
    name: String,
    r#type: String,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(list).merge(post(add_provider)))
        .route("/-/admin/settings/{section}", get(show).merge(post(save)))
        .route("/-/admin/settings/{section}/test", post(test))
        .route("/-/admin/settings/{section}/reset", post(reset))
}

async fn list(_: AdminUser, visitor: Visitor, settings: Module) -> Result<Response, PageError> {
    let (stored, problems) = (
        Stored::load(&settings.state.forge).await?,
        settings.problems.get(),
    );
    let add = Form::post(&visitor, PATH)
        .field(
            Field::text("name", "Name")
                .hint("Lower-case letters, digits, - and _. It becomes part of the callback URL.")
                .required(),
        )
        .field(Field::select(
            "type",
            "Type",
            PROVIDER_TYPES.iter().copied(),
        ))
        .submit("Continue");
    let title = "Settings";
    let content = html! {
        (Heading::page(title).description("A change applies to all frontends within seconds, and is recorded in the audit log."))
        div.card { ul.list {
            @for section in settings.sections(&stored) {
                li.row {
                    div.grow {
                        a href={ (PATH) "/" (section.id) } { strong { (section.title) } }
                        div.meta { (section.description) }
                    }
                    @if problems.contains_key(&section.id) { (badge(Tone::Danger, "Not in use")) }
                    @if section.settings.iter().any(|it| settings.is_pinned(&section, it)) { (badge(Tone::Neutral, "Pinned")) }
                }
            }
        } }
        div #providers { (Heading::section("Add an identity provider")) }
        (add)
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

async fn add_provider(_: AdminUser, CsrfForm(form): CsrfForm<NewProvider>) -> Redirect {
    let section = Section::find(
        &format!("{PROVIDER_PREFIX}{}", form.name.trim().to_lowercase()),
        "",
    );
    match section.zip(PROVIDER_TYPES.iter().find(|it| it.0 == form.r#type)) {
        Some((section, (kind, _))) => redirect(format!("{PATH}/{}?type={kind}", section.id)),
        None => redirect(PATH).error("A provider's name has 1 to 40 letters, digits, - and _."),
    }
}

async fn show(
    _: AdminUser,
    visitor: Visitor,
    settings: Module,
    Path(id): Path<String>,
) -> Result<Response, PageError> {
    page(&visitor, &settings, &id, Values::new(), &Errors::new()).await
}

async fn save(
    _: AdminUser,
    visitor: Visitor,
    settings: Module,
    Path(id): Path<String>,
    CsrfForm(mut form): CsrfForm<BTreeMap<String, String>, FORM_BYTES>,
) -> Result<Response, PageError> {
    let section = Section::find(&id, form.get("type").map_or("", String::as_str))
        .ok_or_else(PageError::not_found)?;
    let open = section
        .settings
        .iter()
        .filter(|it| !settings.is_pinned(&section, it));
    let mut changes = Values::from_iter(open.filter_map(|setting| {
        let value = match (setting.kind, form.remove(setting.name())) {
            (Kind::Flag, text) => text.is_some().into(),
            (_, text) => text
                .filter(|it| !(setting.is_secret() && it.is_empty()))?
                .into(),
        };
        Some((setting.name().to_owned(), value))
    }));
    let Err(error) = settings.update(&id, Some(changes.clone())).await else {
        return Ok(redirect(format!("{PATH}/{id}"))
            .success("The settings are saved.")
            .into_response());
    };
    changes.retain(|name, _| {
        section
            .settings
            .iter()
            .any(|it| it.name() == name && !it.is_secret())
    });
    page(
        &visitor,
        &settings,
        &id,
        changes,
        &Errors::of("", error.message()).with_status(error.status()),
    )
    .await
}

async fn test(
    _: AdminUser,
    settings: Module,
    Path(id): Path<String>,
    CsrfForm(form): CsrfForm<SettingsTest>,
) -> Redirect {
    let back = redirect(format!("{PATH}/{id}"));
    match settings
        .test(&id, &form.to)
        .await
        .unwrap_or_else(|error| Err(error.message().to_owned()))
    {
        Ok(message) => back.success(message),
        Err(reason) => back.error(format!("The test failed: {reason}")),
    }
}

async fn reset(_: AdminUser, settings: Module, Path(id): Path<String>, _: CsrfForm) -> Redirect {
    match settings.update(&id, None).await {
        Ok(()) => redirect(PATH).success("The stored settings are removed."),
        Err(error) => redirect(format!("{PATH}/{id}")).error(error.message()),
    }
}

/// Renders a section, with the input of a refused submission over its values.
async fn page(
    visitor: &Visitor,
    settings: &Settings,
    id: &str,
    input: Values,
    errors: &Errors,
) -> Result<Response, PageError> {
    let find = |kind: &str| Section::find(id, kind).ok_or_else(PageError::not_found);
    let stored = Stored::load(&settings.state.forge).await?;
    let (mut values, path) = (settings.shown(&stored, &find("")?), format!("{PATH}/{id}"));
    let is_set = !values.is_empty();
    values.extend(input);
    let kind = values
        .get("type")
        .map(to_text)
        .or(visitor.query("type"))
        .unwrap_or("oidc".into())
        .to_lowercase();
    let section = find(&kind)?;
    let pinned = section
        .settings
        .iter()
        .filter(|it| settings.is_pinned(&section, it))
        .count();
    let is_editable = pinned < section.settings.len();
    let mut form = Form::post(visitor, &path)
        .errors(errors)
        .edit_if(is_set || !section.is_provider());
    for setting in &section.settings {
        form = match setting.name() {
            "type" => form.hidden("type", &kind),
            name => form.field(
                field(setting, values.get(name)).disabled(settings.is_pinned(&section, setting)),
            ),
        };
    }
    let mut heading = Heading::page(&section.title).description(section.description);
    if !stored.values(id).is_empty() {
        let label = if section.is_provider() {
            "Remove"
        } else {
            "Reset"
        };
        let reset = Confirm::new(visitor, format!("{path}/reset"), label)
            .title(format!("{label} these settings?"));
        heading = heading.action(
            reset
                .message("Their stored values and secrets are deleted.")
                .trigger(Button::plain(label).danger()),
        );
    }
    let content = html! {
        (heading)
        @if let Some(reason) = settings.problems.get().get(id) {
            (Alert::error(format!("This frontend cannot use these settings: {reason}")))
        }
        @if pinned > 0 { (Alert::info("The configuration file or a variable pins the disabled fields.")) }
        @if let Some(name) = id.strip_prefix(PROVIDER_PREFIX) { (provider_address(visitor, name, &kind)) }
        @if is_editable { (form.submit("Save")) } @else { (form) }
        @if is_set && section.is_connection() { (test_form(visitor, id)) }
    };
    Ok((
        errors.status(),
        Page {
            title: &section.title,
            content,
        }
        .in_administration(visitor),
    )
        .into_response())
}

fn field(setting: &Setting, value: Option<&Value>) -> Field {
    let (name, label, text) = (
        setting.name(),
        setting.label,
        value.map(to_text).unwrap_or_default(),
    );
    let field = match setting.kind {
        Kind::Text => Field::text(name, label).value(text),
        Kind::Number => Field::input("number", name, label).value(text),
        Kind::LongText | Kind::List | Kind::Teams => {
            Field::textarea(name, label).rows(3).value(text)
        }
        Kind::Secret => Field::password(name, label).autocomplete("new-password"),
        Kind::SecretText => Field::textarea(name, label).rows(3).secret(),
        Kind::Flag => Field::checkbox(
            name,
            label,
            ["true", "1", "yes", "on"].contains(&&*text.to_lowercase()),
        ),
        // Only a file can turn passwords off.
        Kind::Choice(choices) => Field::select(
            name,
            label,
            choices.iter().copied().chain(
                text.eq_ignore_ascii_case("off")
                    .then_some(("off", "Nobody")),
            ),
        )
        .value(text.to_lowercase()),
    };
    match setting.hint {
        _ if setting.is_secret() && value.is_some() => {
            field.hint("It is set. Leave this empty to keep it.")
        }
        "" => field,
        hint => field.hint(hint),
    }
}

/// Shows the address that the provider must be given.
fn provider_address(visitor: &Visitor, name: &str, kind: &str) -> Markup {
    let base = visitor.base().as_str();
    let (label, address) = match kind {
        "ldap" => return html! {},
        "saml" => (
            "Entity ID and metadata",
            format!(
                "{}/user/saml/{name}/metadata",
                visitor.state().site().link_url.as_deref().unwrap_or(base)
            ),
        ),
        _ => (
            "Callback URL",
            format!("{base}/user/oauth2/{name}/callback"),
        ),
    };
    html! { div.card { div.inside { div.meta { (label) } (copy_field(label, &address)) } } }
}

fn test_form(visitor: &Visitor, id: &str) -> Markup {
    let recipient = Field::email("to", "Recipient")
        .value(visitor.user().map_or("", |it| &it.email))
        .required();
    html! {
        (Heading::section("Test").description("The test uses the saved settings."))
        (Form::post(visitor, format!("{PATH}/{id}/test")).field_if(id == "mail", recipient).button(Button::submit("Test")))
    }
}
