//! The pages that register and change an application.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_ui::components::{Alert, DangerZone, Heading, copy_field};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::html;
use serde::Deserialize;

use crate::OauthModule;
use crate::application::{Application, Saved, Settings};
use crate::error::ApplicationError;
use crate::limits::{BODY_BYTES, NAME_CHARS};
use crate::pages::{NEW_PATH, SETTINGS_PATH};

#[derive(Deserialize)]
pub(super) struct ApplicationForm {
    name: String,
    redirect_uris: String,
    confidential: bool,
    #[serde(default)]
    skips_consent: bool,
}

impl From<ApplicationForm> for Settings {
    fn from(form: ApplicationForm) -> Self {
        Self {
            name: form.name,
            redirect_uris: form.redirect_uris.lines().map(str::to_owned).collect(),
            is_confidential: form.confidential,
            skips_consent: form.skips_consent,
        }
    }
}

pub(super) async fn show_new(visitor: Visitor, _: CurrentUser) -> Response {
    let settings = Settings {
        is_confidential: true,
        ..Settings::default()
    };
    new_page(&visitor, &settings, &Errors::new())
}

/// Registers an application. The response itself shows the secret, so that no cookie or address
/// carries it.
pub(super) async fn create(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<ApplicationForm, BODY_BYTES>,
) -> Response {
    let settings = form.into();
    match module.create_application(&user, &settings).await {
        Ok(saved) => saved_page(&visitor, &saved),
        Err(error) => new_page(&visitor, &settings, &errors(&error)),
    }
}

pub(super) async fn show(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
) -> Result<Response, PageError> {
    let application = module.application(&user, id).await?;
    Ok(page(
        &visitor,
        &application,
        &application.settings(),
        &Errors::new(),
        None,
    ))
}

pub(super) async fn edit(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
    CsrfForm(form): CsrfForm<ApplicationForm, BODY_BYTES>,
) -> Result<Response, PageError> {
    let (old, settings) = (module.application(&user, id).await?, form.into());
    Ok(
        match module.edit_application(&old, &settings, false).await {
            Ok(saved) => saved_page(&visitor, &saved),
            Err(error) => page(&visitor, &old, &settings, &errors(&error), None),
        },
    )
}

pub(super) async fn renew_secret(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
    _: CsrfForm,
) -> Result<Response, PageError> {
    let old = module.application(&user, id).await?;
    if !old.is_confidential() {
        return Err(ApplicationError::Changed.into());
    }
    let saved = module.edit_application(&old, &old.settings(), true).await?;
    Ok(saved_page(&visitor, &saved))
}

pub(super) async fn delete(
    Extension(module): Extension<OauthModule>,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let application = module.application(&user, id).await?;
    module.delete_application(&application).await?;
    Ok(redirect(SETTINGS_PATH).success("The application was deleted."))
}

fn errors(error: &ApplicationError) -> Errors {
    match error {
        ApplicationError::Invalid { field, problem } => Errors::of(field, problem),
        _ => Errors::from_failure("", error),
    }
}

fn path(application: &Application) -> String {
    format!("{SETTINGS_PATH}/{}", application.id)
}

fn new_page(visitor: &Visitor, settings: &Settings, errors: &Errors) -> Response {
    let title = "New OAuth application";
    let form = form(visitor, NEW_PATH, settings).errors(errors);
    let form = form.submit("Register application").cancel(SETTINGS_PATH);
    let content = html! { (Heading::page(title)) (form) };
    (
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response()
}

fn saved_page(visitor: &Visitor, saved: &Saved) -> Response {
    let application = &saved.application;
    match saved.secret.as_deref() {
        None => (redirect(path(application)).success("The application was saved.")).into_response(),
        secret => page(
            visitor,
            application,
            &application.settings(),
            &Errors::new(),
            secret,
        ),
    }
}

fn page(
    visitor: &Visitor,
    application: &Application,
    settings: &Settings,
    errors: &Errors,
    secret: Option<&str>,
) -> Response {
    let (title, path) = (application.name.as_str(), path(application));
    let discovery = format!(
        "{}/.well-known/openid-configuration",
        visitor.base().as_str()
    );
    let mut danger = DangerZone::new();
    if application.is_confidential() {
        let renew = Confirm::new(visitor, format!("{path}/secret"), "Replace secret");
        let renew = renew.message("The application stops working until it has the new secret.");
        danger = danger.row(
            "Replace the secret",
            "Do this if it is lost or has leaked.",
            renew,
        );
    }
    let delete = Confirm::new(visitor, format!("{path}/delete"), "Delete application");
    let delete = delete.message("The tokens of all its users stop working at once.");
    let content = html! {
        (Heading::page(html! { span.wrap { (title) } }))
        @if let Some(secret) = secret {
            (Alert::success(html! { div.stack {
                strong { "Copy the client secret now. It is not shown again." }
                (copy_field("Client secret", secret))
            } }))
        }
        dl.properties.oauth-client {
            dt { "Client ID" } dd { (copy_field("Client ID", &application.client_id)) }
            dt { "Discovery URL" } dd { (copy_field("Discovery URL", &discovery)) }
        }
        (Heading::section("Settings"))
        (form(visitor, &path, settings).edit().saved(errors.is_empty()).errors(errors).submit("Save"))
        (danger.row("Delete this application", "Its client ID cannot be used again.", delete))
    };
    (
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response()
}

fn form(visitor: &Visitor, action: &str, settings: &Settings) -> Form {
    let name = Field::text("name", "Name")
        .value(&settings.name)
        .hint("Users see it when they authorise the application.")
        .max_length(NAME_CHARS);
    let redirect_uris = Field::textarea("redirect_uris", "Redirect URIs")
        .value(settings.redirect_uris.join("\n"))
        .placeholder("https://ci.example.org/authorize")
        .hint("One on each line, compared exactly. For a public client, http://127.0.0.1/ matches any port.")
        .rows(3)
        .monospace();
    let kinds = [
        Choice::new("true", "Confidential").description("It runs on a server, and keeps a secret."),
        Choice::new("false", "Public")
            .description("It runs on the user’s device, and must use PKCE."),
    ];
    let kind = Field::radios("confidential", "Client type", kinds);
    let label = "Ask each user only once, even as a public client";
    let skips_consent = Field::checkbox("skips_consent", label, settings.skips_consent)
        .hint("Any program that can receive the redirect then gets access without a question.");
    Form::post(visitor, action)
        .field(name.required())
        .field(redirect_uris.required())
        .field(kind.value(settings.is_confidential.to_string()))
        .field(skips_consent)
}
