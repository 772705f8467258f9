//! The page of SSH and GPG keys, and its part for SSH keys.

use axum::response::{IntoResponse, Response};
use domain::keys::{AddKeyError, Key, KeyOwner, NewKey, PublicKeyError};
use domain::limits::KEYS_PER_OWNER;
use domain::{KeyId, Slice, User};
use frontend_ui::components::{Button, EmptyState, Heading, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::security::{KEYS_PATH, gpg_keys};

pub(super) const REMOVE_PATH: &str = "/user/settings/keys/remove";

/// A slice for all keys of an account, with room for concurrent additions.
pub(super) const ALL_KEYS: Slice = Slice {
    limit: 2 * KEYS_PER_OWNER as u32,
    offset: 0,
};

#[derive(Default, Deserialize)]
pub(super) struct AddForm {
    #[serde(default)]
    title: String,
    key: String,
}

#[derive(Deserialize)]
pub(super) struct RemoveForm {
    pub(super) id: i64,
}

/// The input and errors of the page's two forms.
#[derive(Default)]
pub(super) struct Submission {
    pub(super) ssh: (AddForm, Errors),
    pub(super) gpg: (gpg_keys::AddForm, Errors),
}

/// `GET /user/settings/keys`: lists the user's keys, with forms to add one.
pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    page(&visitor, &user, Submission::default()).await
}

/// `POST /user/settings/keys`: adds an SSH key.
pub(super) async fn add(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(mut form): CsrfForm<AddForm>,
) -> Result<Response, PageError> {
    let new = NewKey {
        title: &form.title,
        text: &form.key,
        read_only: false,
    };
    let keys = &visitor.state().forge.keys;
    let Err(error) = keys.add(KeyOwner::Account(user.id), new).await else {
        return Ok(redirect(KEYS_PATH)
            .success("The SSH key was added.")
            .into_response());
    };
    if error == AddKeyError::Text(PublicKeyError::Private) {
        // Do not send a private key back in the page.
        form.key.clear();
    }
    let field = match error {
        AddKeyError::Title | AddKeyError::TitleTaken(_) => "title",
        _ => "key",
    };
    let submission = Submission {
        ssh: (form, Errors::from_failure(field, &error)),
        ..Submission::default()
    };
    page(&visitor, &user, submission).await
}

/// `POST /user/settings/keys/remove`: removes an SSH key.
pub(super) async fn remove(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<RemoveForm>,
) -> Result<Redirect, PageError> {
    let keys = &visitor.state().forge.keys;
    keys.remove(KeyOwner::Account(user.id), KeyId(form.id))
        .await?;
    Ok(redirect(KEYS_PATH).success("The SSH key was removed."))
}

pub(super) async fn page(
    visitor: &Visitor,
    user: &User,
    Submission { ssh, gpg }: Submission,
) -> Result<Response, PageError> {
    let keys = &visitor.state().forge.keys;
    let keys = keys.list(KeyOwner::Account(user.id), ALL_KEYS).await?.items;
    let gpg_section = gpg_keys::section(visitor, user, &gpg.0, &gpg.1).await?;
    let title = "SSH and GPG keys";
    let content = html! {
        (Heading::page(title))
        section.security-section {
            (Heading::section("SSH keys").description(
                "Anyone who holds one of these keys can clone and push as you. They also verify commits signed with SSH.",
            ))
            div.card {
                @if keys.is_empty() {
                    (EmptyState::new(icons::LuKeyRound, "You have added no key yet", html! {
                        "Create one with " code { "ssh-keygen -t ed25519" } ", and paste its public half below."
                    }))
                } @else {
                    ul.list { @for key in &keys { (row(visitor, key)) } }
                }
            }
            details.security-add open[keys.is_empty() || !ssh.1.is_empty()] {
                summary { "Add an SSH key" }
                (add_form(visitor, &ssh.0, &ssh.1))
            }
        }
        section.security-section { (gpg_section) }
    };
    let status = ssh.1.status().max(gpg.1.status());
    Ok((status, Page { title, content }.in_user_settings(visitor)).into_response())
}

fn add_form(visitor: &Visitor, input: &AddForm, errors: &Errors) -> Form {
    let key = Field::textarea("key", "Public key")
        .value(&input.key)
        .placeholder("ssh-ed25519 AAAA…")
        .hint(html! { "The content of a file such as " code { "~/.ssh/id_ed25519.pub" } "." })
        .monospace()
        .required();
    let title = Field::text("title", "Title")
        .value(&input.title)
        .hint("If empty, the key's comment is used.");
    let form = Form::post(visitor, KEYS_PATH).errors(errors);
    form.field(key).field(title).submit("Add SSH key")
}

fn row(visitor: &Visitor, key: &Key) -> Markup {
    let consequence = "Clients that use it lose access at once, and commits signed with it are no longer verified.";
    html! {
        li.entry {
            span.entry-icon { (icon(icons::LuKeyRound)) }
            div.grow {
                strong.wrap { (key.title) }
                div.mono.small.wrap { (key.fingerprint) }
                div.meta {
                    span { (key.kind()) }
                    span { "Added " (relative_time(visitor, key.created)) }
                    @match key.last_used {
                        Some(used) => span { "Last used " (relative_time(visitor, used)) },
                        None => span { "Never used" },
                    }
                }
            }
            (remove_button(visitor, REMOVE_PATH, key.id, &key.title).message(consequence))
        }
    }
}

/// Returns the button and dialog that remove a key.
pub(super) fn remove_button(visitor: &Visitor, action: &str, id: KeyId, name: &str) -> Confirm {
    let trigger = Button::plain("Remove").small().danger();
    Confirm::new(visitor, action, "Remove key")
        .trigger(trigger.aria_label(format!("Remove {name}")))
        .title(format!("Remove the key “{name}”?"))
        .hidden("id", id)
}
