//! The page that signs in with a passkey, without a user name.

use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use domain::User;
use frontend_accounts::open_session;
use frontend_core::AppState;
use frontend_core::auth::record_failure;
use frontend_core::request::Peer;
use frontend_core::routing::{get, post};
use frontend_ui::components::{Alert, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::format::encode_query;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{local_path, redirect};
use frontend_ui::visitor::Visitor;
use http::HeaderMap;
use maud::{Markup, Render, html};
use platform_db::ReadPoint;
use serde::Deserialize;
use webauthn_rs::prelude::{DiscoverableAuthentication, PublicKeyCredential};

use crate::challenge::{Ceremony, Challenge, relying_party};
use crate::error::PasskeyError;
use crate::limits::FORM_BYTES;
use crate::store::{self, user_handle};

pub(crate) const PATH: &str = "/login/passkey";
pub(crate) const TITLE: &str = "Sign in with a passkey";

impl Ceremony for DiscoverableAuthentication {
    const PURPOSE: &'static str = "DevFlow Code 2026-12-27 passkey sign-in";
    const METHOD: &'static str = "get";
}

#[derive(Deserialize)]
struct SignInForm {
    challenge: String,
    credential: String,
    #[serde(default)]
    redirect_to: String,
}

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new().route(PATH, get(show).merge(post(submit)))
}

async fn show(visitor: Visitor) -> Result<Response, PageError> {
    let target = visitor.query("redirect_to").unwrap_or_default();
    match visitor.user() {
        Some(_) => Ok(redirect(target).into_response()),
        None => page(&visitor, &target, &Errors::new()).await,
    }
}

async fn submit(
    visitor: Visitor,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    form: Result<CsrfForm<SignInForm, FORM_BYTES>, PageError>,
) -> Result<Response, PageError> {
    let form = match form {
        Ok(CsrfForm(form)) => form,
        // The form's cookie expires while a page is left open, so offer a new form.
        Err(error) => return page(&visitor, "", &Errors::from_page_error("", error)).await,
    };
    match Box::pin(authenticate(&visitor, &form, peer)).await {
        Ok(user) => open_session(&visitor, &headers, &user, &form.redirect_to).await,
        Err(error) => {
            page(
                &visitor,
                &form.redirect_to,
                &Errors::from_failure("", &error),
            )
            .await
        }
    }
}

/// Returns the user whose passkey has answered the form's challenge.
async fn authenticate(
    visitor: &Visitor,
    form: &SignInForm,
    peer: Peer,
) -> Result<User, PasskeyError> {
    let (state, party) = (visitor.state(), relying_party(visitor)?);
    let (db, accounts) = (&state.forge.db, &state.forge.accounts);
    let challenge =
        Challenge::<DiscoverableAuthentication>::verify(visitor, &form.challenge).await?;
    let response: PublicKeyCredential =
        serde_json::from_str(&form.credential).map_err(|_| PasskeyError::Malformed)?;
    let identified = party.identify_discoverable_authentication(&response);
    let (handle, id) = identified.map_err(|_| PasskeyError::Unknown)?;
    let stored = store::by_credential(db, id).await?;
    let stored = stored.filter(|stored| user_handle(stored.user_id) == handle);
    let stored = stored.ok_or(PasskeyError::Unknown)?;
    let user = accounts
        .by_id(stored.user_id, ReadPoint::Linearizable)
        .await?;
    let user = user.ok_or(PasskeyError::Unknown)?;
    let (consume, mut passkey) = (challenge.consume(db), stored.passkey()?);
    match party.finish_discoverable_authentication_v2(&response, challenge.state, &passkey) {
        Ok(result) => {
            passkey.update_credential(&result);
            stored.record_use(db, &user, &passkey, consume).await?;
            Ok(user)
        }
        Err(error) => {
            record_failure(state, &user.name, "passkey", peer).await;
            Err(error.into())
        }
    }
}

async fn page(visitor: &Visitor, target: &str, errors: &Errors) -> Result<Response, PageError> {
    let target = local_path(target).unwrap_or("/");
    let form = match form(visitor, target, errors).await {
        Err(error @ PasskeyError::Address(_)) => Alert::warning(error.to_string()).render(),
        form => form?,
    };
    let content = html! {
        (Heading::page(TITLE).description("Your browser or device asks which passkey to use."))
        (form)
        p.security-center { a href={ "/login?redirect_to=" (encode_query(target)) } { "Sign in another way" } }
    };
    Ok((
        errors.status(),
        Page {
            title: TITLE,
            content,
        }
        .narrow(visitor),
    )
        .into_response())
}

async fn form(visitor: &Visitor, target: &str, errors: &Errors) -> Result<Markup, PasskeyError> {
    let (options, state) = relying_party(visitor)?.start_discoverable_authentication()?;
    let options = serde_json::to_value(options.public_key)?;
    let form = Form::post(visitor, PATH)
        .errors(errors)
        .hidden("redirect_to", target);
    Challenge::form(visitor, form, state, &options, "Use a passkey").await
}
