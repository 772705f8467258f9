//! Signing in at a source in place of pasting a token.
//!
//! The server stores nothing meanwhile. The `state` is the PKCE verifier, encrypted for one session and
//! one service, and the token travels encrypted in the wizard's forms.

use axum::Extension;
use axum::extract::Path;
use axum::response::{IntoResponse, Redirect};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use frontend_core::api::ApiError;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use integrations_sources::{Application, Credentials, Service};
use runtime::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Result, WIZARD, page_error, sentence, wizard};
use crate::ImportModule;
use crate::import::to_json;
use crate::limits::SIGN_IN_TIME;

pub(super) const EXPIRED: &str =
    "the sign-in at the source has expired or is from another browser; start it again";

/// Returns the path that starts a sign-in.
pub(super) fn path(service: Service) -> String {
    format!("{WIZARD}/oauth/{}", service.name().to_lowercase())
}

fn callback_url(visitor: &Visitor, service: Service) -> String {
    format!("{}{}/callback", visitor.base().as_str(), path(service))
}

fn application<'a>(module: &'a ImportModule, name: &str) -> Result<&'a Application> {
    let found = Service::parse(name).and_then(|service| module.application(service));
    found.ok_or_else(|| page_error(ApiError::not_found()))
}

fn purpose(visitor: &Visitor, step: &str, service: Service) -> String {
    let viewer = &visitor.viewer;
    let session = to_json(&frontend_core::auth::Proof::of(viewer)).unwrap_or_default();
    format!("import/oauth/{step}/{}/{session}", service.name())
}

async fn seal(visitor: &Visitor, purpose: &str, value: impl Serialize) -> Result<String> {
    let json = to_json(&(visitor.now().plus(SIGN_IN_TIME), value))?;
    let sealed = visitor.state().forge.secrets.encrypt(purpose, &json).await;
    let sealed = sealed.map_err(|it| page_error(ApiError::invalid(it.to_string())))?;
    Ok(URL_SAFE_NO_PAD.encode(sealed))
}

fn open<T: DeserializeOwned>(visitor: &Visitor, purpose: &str, sealed: &str) -> Option<T> {
    let sealed = String::from_utf8(URL_SAFE_NO_PAD.decode(sealed).ok()?).ok()?;
    let json = visitor.state().forge.secrets.decrypt(purpose, &sealed);
    let (end, value): (Timestamp, T) = serde_json::from_str(&json.ok()?).ok()?;
    (visitor.now() < end).then_some(value)
}

/// Returns the token that a callback has put into the wizard's form.
pub(super) fn granted(visitor: &Visitor, service: Service, sealed: &str) -> Option<Credentials> {
    open(visitor, &purpose(visitor, "token", service), sealed)
}

/// `GET /repo/migrate/oauth/{service}`. It is a link, because a form may not lead to another site.
pub(super) async fn start(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
    Path(name): Path<String>,
) -> Result {
    let application = application(&module, &name)?;
    let (service, mut bytes) = (application.service, [0; 32]);
    module.state.runtime.random.fill(&mut bytes);
    let verifier = URL_SAFE_NO_PAD.encode(bytes);
    let state = seal(&visitor, &purpose(&visitor, "state", service), &verifier).await?;
    let url = application.authorization_url(&callback_url(&visitor, service), &state, &verifier);
    Ok(Redirect::to(&url).into_response())
}

/// `GET /repo/migrate/oauth/{service}/callback`
pub(super) async fn callback(
    visitor: Visitor,
    _: CurrentUser,
    Extension(module): Extension<ImportModule>,
    Path(name): Path<String>,
) -> Result {
    let application = application(&module, &name)?;
    let service = application.service;
    let refuse = |cause: &str| Ok(redirect(WIZARD).error(sentence(cause)).into_response());
    let state = visitor.query("state").unwrap_or_default();
    let Some(verifier) = open::<String>(&visitor, &purpose(&visitor, "state", service), &state)
    else {
        return refuse(EXPIRED);
    };
    let Some(code) = visitor.query("code") else {
        let cause = (visitor.query("error_description")).or_else(|| visitor.query("error"));
        let cause = cause.unwrap_or_default();
        return refuse(&format!("{} gave no access: {cause:.200}", service.name()));
    };
    let url = callback_url(&visitor, service);
    match application
        .redeem(module.outbound(), &url, &code, &verifier)
        .await
    {
        Ok(token) => {
            let grant = seal(&visitor, &purpose(&visitor, "token", service), token).await?;
            wizard::signed_in_page(&visitor, &module, application, grant)
        }
        Err(error) => refuse(&error.to_string()),
    }
}
