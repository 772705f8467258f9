use std::sync::Arc;

use axum::Extension;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Redirect, Response};
use domain::keys::{AddKeyError, Key, KeyOwner, NewKey, PublicKeyError};
use domain::{KeyId, Slice, User};
use frontend_core::AppState;
use frontend_core::error::{ToFailure, public_message};
use frontend_core::time::day;
use frontend_ui::error::PageError;
use frontend_ui::form::{check_own, read_form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;
use storage_node_api::Timestamp;

/// The page's path, as in Gitea.
pub(crate) const KEYS_PATH: &str = "/user/settings/keys";

/// A slice large enough for all keys that an account can have.
const ALL_KEYS: Slice = Slice {
    limit: 1_000,
    offset: 0,
};

#[derive(Deserialize)]
struct AddForm {
    #[serde(default)]
    title: String,
    key: String,
    #[serde(default)]
    token: String,
}

#[derive(Deserialize)]
struct RemoveForm {
    id: i64,
    #[serde(default)]
    token: String,
}

/// `GET /user/settings/keys`: lists the user's keys, with a form to add one.
pub(super) async fn show(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
) -> Result<Response, PageError> {
    let Some(user) = visitor.user() else {
        return Ok(Redirect::to("/login").into_response());
    };
    page(&state, &visitor, user, None).await
}

/// `POST /user/settings/keys`: adds a key.
pub(super) async fn add(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    request: Request,
) -> Result<Response, PageError> {
    let mut form: AddForm = read_form(&state, request).await?;
    let user = form_user(&visitor, &form.token)?;
    let new = NewKey {
        title: &form.title,
        text: &form.key,
        read_only: false,
    };
    match state.forge.keys.add(KeyOwner::Account(user.id), new).await {
        Ok(_) => Ok(Redirect::to(KEYS_PATH).into_response()),
        Err(error) => {
            if error == AddKeyError::Text(PublicKeyError::Private) {
                // Do not send a private key back in the page.
                form.key.clear();
            }
            let (status, message) = (error.status(), public_message(&error));
            page(
                &state,
                &visitor,
                user,
                Some((status, message.as_str(), &form)),
            )
            .await
        }
    }
}

/// `POST /user/settings/keys/remove`: removes a key.
pub(super) async fn remove(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    request: Request,
) -> Result<Response, PageError> {
    let form: RemoveForm = read_form(&state, request).await?;
    let owner = KeyOwner::Account(form_user(&visitor, &form.token)?.id);
    state.forge.keys.remove(owner, KeyId(form.id)).await?;
    Ok(Redirect::to(KEYS_PATH).into_response())
}

/// Checks a form's CSRF token and returns the signed-in user.
fn form_user<'a>(visitor: &'a Visitor, token: &str) -> Result<&'a User, PageError> {
    check_own(visitor.form_token.as_deref(), token)?;
    visitor.user().ok_or_else(PageError::not_found)
}

async fn page(
    state: &AppState,
    visitor: &Visitor,
    user: &User,
    rejection: Option<(StatusCode, &str, &AddForm)>,
) -> Result<Response, PageError> {
    let keys = state
        .forge
        .keys
        .list(KeyOwner::Account(user.id), ALL_KEYS)
        .await?;
    let token = visitor.form_token.as_deref().unwrap_or_default();
    let (title, text) = rejection.map_or(("", ""), |(_, _, form)| {
        (form.title.as_str(), form.key.as_str())
    });
    let content = html! {
        h1 { "SSH keys" }
        p.lead { "Anyone who holds one of these keys can clone and push as you." }
        @if keys.items.is_empty() { p { "You have added no key yet." } }
        @else {
            table {
                thead { tr {
                    th { "Title" } th { "Fingerprint" } th { "Added" } th { "Last used" } th {}
                } }
                tbody { @for key in &keys.items { (row(key, token)) } }
            }
        }
        form.form method="post" action=(KEYS_PATH) {
            h2 { "Add a key" }
            @if let Some((_, message, _)) = rejection { p.notice role="alert" { (message) } }
            input type="hidden" name="token" value=(token);
            label for="title" { "Title (if empty, the comment of the key)" }
            input #title name="title" type="text" value=(title);
            label for="key" { "Public key, such as the content of ~/.ssh/id_ed25519.pub" }
            textarea #key name="key" rows="4" spellcheck="false" required { (text) }
            button type="submit" { "Add" }
        }
    };
    let mut response = Page {
        title: "SSH keys",
        content,
    }
    .in_user_settings(visitor);
    if let Some((status, _, _)) = rejection {
        *response.status_mut() = status;
    }
    Ok(response)
}

fn row(key: &Key, token: &str) -> Markup {
    let format_day = |time: Timestamp| day(time.seconds().cast_signed());
    html! {
        tr {
            td { (key.title) }
            td { code { (key.kind()) " " (key.fingerprint) } }
            td { (format_day(key.created)) }
            td { (key.last_used.map_or_else(|| "never".to_owned(), format_day)) }
            td {
                form method="post" action={ (KEYS_PATH) "/remove" } {
                    input type="hidden" name="token" value=(token);
                    input type="hidden" name="id" value=(key.id);
                    button.plain type="submit" aria-label={ "Remove " (key.title) } { "Remove" }
                }
            }
        }
    }
}
