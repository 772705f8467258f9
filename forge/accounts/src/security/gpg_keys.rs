//! The part of the keys page for GPG keys.

use axum::response::{IntoResponse, Response};
use domain::gpg_keys::{GpgKey, GpgKeyError, KEY_TEXT_BYTES, NewGpgKey};
use domain::{KeyId, User};
use frontend_ui::components::{
    Button, EmptyState, Heading, Tone, badge, code_block, date, icon, relative_time,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::security::KEYS_PATH;
use crate::security::keys::{self, RemoveForm, Submission, remove_button};

pub(super) const ADD_PATH: &str = "/user/settings/keys/gpg";
pub(super) const REMOVE_PATH: &str = "/user/settings/keys/gpg/remove";
pub(super) const VERIFY_PATH: &str = "/user/settings/keys/gpg/verify";

/// The size limit of the form, with room for its encoding and a signature.
const FORM_BYTES: usize = 2 * KEY_TEXT_BYTES;

#[derive(Default, Deserialize)]
pub(super) struct AddForm {
    key: String,
    #[serde(default)]
    signature: String,
}

#[derive(Deserialize)]
pub(super) struct VerifyForm {
    key_id: String,
    signature: String,
}

/// Adds or updates a key. One without a verified address needs a signature, which is then asked for.
pub(super) async fn add(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(mut form): CsrfForm<AddForm, FORM_BYTES>,
) -> Result<Response, PageError> {
    let new = NewGpgKey {
        armored: &form.key,
        signature: &form.signature,
    };
    let errors = match visitor.state().forge.gpg_keys.add(&user, new).await {
        Ok(_) => {
            return Ok(redirect(KEYS_PATH)
                .success("The GPG key was saved.")
                .into_response());
        }
        Err(GpgKeyError::NoVerifiedEmail(_)) => Errors::of(
            "signature",
            "The key lists none of your verified email addresses. Prove that it is yours with a signature.",
        ),
        Err(error @ GpgKeyError::WrongSignature(_)) => Errors::from_failure("signature", &error),
        Err(error) => Errors::from_failure("key", &error),
    };
    for text in [&mut form.key, &mut form.signature] {
        clear_if_private(text);
    }
    let submission = Submission {
        gpg: (form, errors),
        ..Submission::default()
    };
    keys::page(&visitor, &user, submission).await
}

/// Removes a key.
pub(super) async fn remove(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<RemoveForm>,
) -> Result<Redirect, PageError> {
    let keys = &visitor.state().forge.gpg_keys;
    keys.remove(user.id, KeyId(form.id)).await?;
    Ok(redirect(KEYS_PATH).success("The GPG key was removed."))
}

/// Shows the form with which the user proves that they hold a key.
pub(super) async fn show_verify(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let form = VerifyForm {
        key_id: visitor.query("key_id").unwrap_or_default(),
        signature: String::new(),
    };
    verify_page(&visitor, &user, &form, &Errors::new()).await
}

/// Marks a key as verified.
pub(super) async fn verify(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(mut form): CsrfForm<VerifyForm>,
) -> Result<Response, PageError> {
    let keys = &visitor.state().forge.gpg_keys;
    let Err(error) = keys.verify(&user, &form.key_id, &form.signature).await else {
        return Ok(redirect(KEYS_PATH)
            .success("The GPG key is verified.")
            .into_response());
    };
    clear_if_private(&mut form.signature);
    let errors = Errors::from_failure("signature", &error);
    verify_page(&visitor, &user, &form, &errors).await
}

/// Keeps a private key that was pasted by mistake out of the response.
fn clear_if_private(text: &mut String) {
    if text.contains("PRIVATE KEY") {
        text.clear();
    }
}

/// Renders the list of keys and the form to add one.
pub(super) async fn section(
    visitor: &Visitor,
    user: &User,
    input: &AddForm,
    errors: &Errors,
) -> Result<Markup, PageError> {
    let service = &visitor.state().forge.gpg_keys;
    let mut rows = Vec::new();
    for key in service.list(user.id).await? {
        let verified = service.verified_emails(user, &key.public).await?;
        rows.push(row(visitor, &key, &verified));
    }
    let key = Field::textarea("key", "Public key in ASCII armor")
        .value(&input.key)
        .placeholder("-----BEGIN PGP PUBLIC KEY BLOCK-----")
        .hint(html! {
            "The output of " code { "gpg --armor --export KEY_ID" }
            ". Add a key again to update its subkeys, expiry or revocation."
        })
        .rows(6)
        .monospace()
        .required();
    let mut form = Form::post(visitor, ADD_PATH).errors(errors).field(key);
    if errors.get("signature").is_some() {
        form = with_proof(form, &service.token(user), "KEY_ID", &input.signature);
    }
    Ok(html! {
        (Heading::section("GPG keys").description(
            "Commits and tags that these keys sign with one of your verified addresses are shown as verified.",
        ))
        div.card {
            @if rows.is_empty() {
                (EmptyState::new(icons::LuBadgeCheck, "No GPG keys", html! {
                    "Add one below, then sign with " code { "git commit -S" } "."
                }))
            } @else {
                ul.list { @for row in &rows { (row) } }
            }
        }
        details.security-add open[!errors.is_empty()] {
            summary { "Add a GPG key" }
            (form.submit("Add GPG key"))
        }
    })
}

/// Adds the command that signs the token, and a field for its output.
fn with_proof(form: Form, token: &str, key_id: &str, signature: &str) -> Form {
    let command = format!("echo {token} | gpg --armor --local-user {key_id} --detach-sign");
    let field = Field::textarea("signature", "Output of this command")
        .value(signature)
        .placeholder("-----BEGIN PGP SIGNATURE-----")
        .rows(6)
        .monospace()
        .required();
    form.markup(code_block(&command)).field(field)
}

async fn verify_page(
    visitor: &Visitor,
    user: &User,
    input: &VerifyForm,
    errors: &Errors,
) -> Result<Response, PageError> {
    let service = &visitor.state().forge.gpg_keys;
    // The page shows a command to run, so it must not repeat text from a link.
    let key = service.find(user.id, &input.key_id).await?;
    let key_id = &key.public.primary().key_id;
    let form = Form::post(visitor, VERIFY_PATH).errors(errors);
    let form = with_proof(form, &service.token(user), key_id, &input.signature);
    let title = "Verify a GPG key";
    let content = html! {
        (Heading::page(title).description(
            "Prove that you hold the private key. It then signs for all your verified addresses, also those that it does not list.",
        ))
        (form.hidden("key_id", key_id).submit("Verify").cancel(KEYS_PATH))
    };
    Ok((
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response())
}

fn row(visitor: &Visitor, key: &GpgKey, verified_emails: &[String]) -> Markup {
    let primary = key.public.primary();
    let expires = primary.expires.map(|seconds| Timestamp(seconds * 1000));
    let subkeys = Vec::from_iter(key.public.subkeys().map(|it| it.key_id.as_str()));
    let verify_link = format!("{VERIFY_PATH}?key_id={}", primary.key_id);
    let remove = remove_button(visitor, REMOVE_PATH, key.id, &primary.key_id)
        .message("Commits and tags signed with it are no longer verified.");
    html! {
        li.entry {
            span.entry-icon { (icon(icons::LuBadgeCheck)) }
            div.grow {
                div.row {
                    strong.mono { (primary.key_id) }
                    @if key.is_verified { (badge(Tone::Success, "Verified")) }
                    @if primary.revocation.is_some() { (badge(Tone::Danger, "Revoked")) }
                    @if expires.is_some_and(|end| end <= visitor.now()) { (badge(Tone::Warning, "Expired")) }
                }
                @for email in key.public.emails() {
                    div.small.wrap {
                        (email)
                        @if !verified_emails.contains(email) { span.faint { " (not a verified address of yours)" } }
                    }
                }
                div.meta {
                    span { "Added " (relative_time(visitor, key.created)) }
                    @if let Some(end) = expires { span { "Valid until " (date(end)) } }
                    @if !subkeys.is_empty() { span.wrap { "Subkeys: " span.mono { (subkeys.join(", ")) } } }
                }
            }
            @if !key.is_verified { (Button::link("Verify", verify_link).small()) }
            (remove)
        }
    }
}
