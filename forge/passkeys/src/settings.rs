//! The settings pages that list, add, rename and remove passkeys.
//!
//! Adding takes two steps, so that no authenticator creates a passkey before the user's identity is
//! confirmed.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::User;
use frontend_accounts::{confirm_identity, confirmation_field};
use frontend_core::AppState;
use frontend_core::request::Peer;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Button, EmptyState, Heading, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use webauthn_rs::prelude::{PasskeyRegistration, RegisterPublicKeyCredential};

use crate::challenge::{Ceremony, Challenge, relying_party};
use crate::error::PasskeyError;
use crate::limits::{CREDENTIAL_ID_BYTES, FORM_BYTES, NAME_CHARS, PASSKEYS_PER_ACCOUNT};
use crate::store::{self, StoredPasskey, check_name, user_handle};

pub(crate) const PATH: &str = "/user/settings/passkeys";
const FINISH_PATH: &str = "/user/settings/passkeys/finish";

#[derive(Serialize, Deserialize)]
struct Registration {
    name: String,
    state: PasskeyRegistration,
}

impl Ceremony for Registration {
    const PURPOSE: &'static str = "DevFlow Code 2026-12-27 passkey registration";
    const METHOD: &'static str = "create";
}

#[derive(Deserialize)]
struct NameForm {
    name: String,
    #[serde(default)]
    password: String,
}

#[derive(Deserialize)]
struct FinishForm {
    challenge: String,
    credential: String,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(PATH, get(show).merge(post(begin)))
        .route(FINISH_PATH, post(finish))
        .route(
            &format!("{PATH}/{{id}}"),
            get(show_rename).merge(post(rename)),
        )
        .route(&format!("{PATH}/{{id}}/remove"), post(remove))
}

async fn show(visitor: Visitor, CurrentUser(user): CurrentUser) -> Result<Response, PageError> {
    page(&visitor, &user, "", &Errors::new()).await
}

async fn begin(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let begun = async {
        let confirmed = confirm_identity(&visitor, &user, &form.password, peer).await;
        confirmed.map_err(|error| Errors::from_page_error("password", error))?;
        let form = registration_form(&visitor, &user, &form.name).await;
        form.map_err(|error| Errors::from_failure("name", &error))
    };
    let registration = match begun.await {
        Ok(registration) => registration,
        Err(errors) => return page(&visitor, &user, &form.name, &errors).await,
    };
    let title = "Add a passkey";
    let description =
        "Your browser or device asks where to store it, and for your PIN, fingerprint or face.";
    let content = html! {
        (Heading::page(title).description(description))
        div.stack {
            (registration)
            p { a href=(PATH) { "Back to your passkeys" } }
        }
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

async fn registration_form(
    visitor: &Visitor,
    user: &User,
    name: &str,
) -> Result<Markup, PasskeyError> {
    let name = check_name(name)?.to_owned();
    let mut known = Vec::new();
    for stored in store::list(&visitor.state().forge.db, user).await? {
        known.push(stored.passkey()?.cred_id().clone());
    }
    if known.len() >= PASSKEYS_PER_ACCOUNT {
        return Err(PasskeyError::TooMany);
    }
    let full_name = Some(&user.full_name).filter(|name| !name.is_empty());
    let (options, state) = relying_party(visitor)?.start_passkey_registration(
        user_handle(user.id),
        &user.name,
        full_name.unwrap_or(&user.name),
        Some(known),
    )?;
    // Signing in without a name needs a discoverable credential, which the library does not request.
    let mut options = serde_json::to_value(options.public_key)?;
    options["authenticatorSelection"]["residentKey"] = "required".into();
    options["authenticatorSelection"]["requireResidentKey"] = true.into();
    let (form, state) = (
        Form::post(visitor, FINISH_PATH),
        Registration { name, state },
    );
    Challenge::form(visitor, form, state, &options, "Create the passkey").await
}

async fn finish(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<FinishForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    match register(&visitor, &user, &form).await {
        Ok(()) => Ok(redirect(PATH)
            .success("The passkey was added.")
            .into_response()),
        Err(error) => page(&visitor, &user, "", &Errors::from_failure("", &error)).await,
    }
}

async fn register(visitor: &Visitor, user: &User, form: &FinishForm) -> Result<(), PasskeyError> {
    let challenge = Challenge::<Registration>::verify(visitor, &form.challenge).await?;
    let response: RegisterPublicKeyCredential =
        serde_json::from_str(&form.credential).map_err(|_| PasskeyError::Malformed)?;
    let (Registration { name, state }, db) = (&challenge.state, &visitor.state().forge.db);
    let passkey = relying_party(visitor)?.finish_passkey_registration(&response, state)?;
    if passkey.cred_id().len() > CREDENTIAL_ID_BYTES {
        return Err(PasskeyError::Malformed);
    }
    store::add(db, user, name, &passkey, challenge.consume(db)).await
}

async fn show_rename(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
) -> Result<Response, PageError> {
    let stored = store::get(&visitor.state().forge.db, &user, id).await?;
    Ok(rename_page(&visitor, &stored.name, &Errors::new()))
}

async fn rename(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
    CsrfForm(form): CsrfForm<NameForm>,
) -> Result<Response, PageError> {
    let db = &visitor.state().forge.db;
    let stored = store::get(db, &user, id).await?;
    Ok(match stored.rename(db, &form.name).await {
        Ok(()) => redirect(PATH)
            .success("The passkey was renamed.")
            .into_response(),
        Err(error) => rename_page(&visitor, &form.name, &Errors::from_failure("name", &error)),
    })
}

async fn remove(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Path(id): Path<i64>,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let db = &visitor.state().forge.db;
    store::get(db, &user, id).await?.remove(db).await?;
    Ok(redirect(PATH).success("The passkey was removed."))
}

fn name_field(name: &str) -> Field {
    let field = Field::text("name", "Name")
        .value(name)
        .max_length(NAME_CHARS);
    field
        .hint("Where the passkey is stored, such as “Work laptop”.")
        .required()
}

fn rename_page(visitor: &Visitor, name: &str, errors: &Errors) -> Response {
    let title = "Rename a passkey";
    let form = Form::post(visitor, visitor.path()).edit().errors(errors);
    let form = form.field(name_field(name)).submit("Rename").cancel(PATH);
    let content = html! { (Heading::page(title)) (form) };
    (
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response()
}

async fn page(
    visitor: &Visitor,
    user: &User,
    name: &str,
    errors: &Errors,
) -> Result<Response, PageError> {
    let passkeys = store::list(&visitor.state().forge.db, user).await?;
    let mut form = Form::post(visitor, PATH)
        .errors(errors)
        .field(name_field(name));
    if let Some(field) = confirmation_field(visitor, user).await? {
        form = form.field(field);
    }
    let title = "Passkeys";
    let content = html! {
        (Heading::page(title).description(
            "A passkey signs you in with your device’s PIN, fingerprint or face, in place of a password and a two-factor code.",
        ))
        div.card {
            @if passkeys.is_empty() {
                (EmptyState::new(icons::LuFingerprint, "No passkeys yet", "Add one below."))
            } @else {
                ul.list { @for passkey in &passkeys { (row(visitor, passkey)) } }
            }
        }
        (Heading::section("New passkey"))
        @match relying_party(visitor) {
            Ok(_) => (form.submit("Add a passkey")),
            Err(error) => (Alert::warning(error.to_string())),
        }
    };
    Ok((
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response())
}

fn row(visitor: &Visitor, passkey: &StoredPasskey) -> Markup {
    let (name, path) = (&passkey.name, format!("{PATH}/{}", passkey.id));
    let trigger = Button::plain("Remove").small().danger();
    let remove = Confirm::new(visitor, format!("{path}/remove"), "Remove passkey")
        .title(format!("Remove “{name}”?"))
        .message("It no longer signs you in. Delete it from your device too.")
        .trigger(trigger.aria_label(format!("Remove {name}")));
    html! {
        li.entry {
            span.entry-icon { (icon(icons::LuFingerprint)) }
            div.grow {
                strong.wrap { (name) }
                div.meta {
                    span { "Added " (relative_time(visitor, passkey.created)) }
                    span { @match passkey.last_used {
                        Some(time) => { "Last used " (relative_time(visitor, time)) }
                        None => "Never used",
                    } }
                }
            }
            (Button::link("Rename", path).small().aria_label(format!("Rename {name}")))
            (remove)
        }
    }
}
