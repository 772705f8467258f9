//! Leaving for a provider, and coming back with an identity.

use axum::body::Body;
use axum::response::{IntoResponse, Redirect, Response};
use frontend_accounts::complete_sign_in;
use frontend_core::request::read_body;
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::form::equal;
use frontend_ui::format::encode_query;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{local_path, redirect};
use frontend_ui::visitor::Visitor;
use http::{HeaderMap, HeaderValue, header};
use maud::html;

use crate::attempt::{Attempt, Intent};
use crate::error::SsoError;
use crate::identity::Identity;
use crate::limits::RESPONSE_BYTES;
use crate::pages::reports::finish_test;
use crate::pages::{NamedProvider, SETTINGS_PATH};
use crate::provider::{Protocol, Provider};
use crate::{accounts, grants, reports};

/// `GET /user/sso/{provider}`: sends the browser to the provider.
pub(super) async fn start(
    visitor: Visitor,
    NamedProvider(provider): NamedProvider,
) -> Result<Response, PageError> {
    let target = visitor.query("redirect_to").unwrap_or_default();
    if visitor.user().is_some() {
        return Ok(redirect(target).into_response());
    }
    let path = local_path(&target).unwrap_or("/");
    match begin(&visitor, &provider, path, Intent::SignIn).await {
        Ok((url, cookie)) => {
            Ok(([(header::SET_COOKIE, cookie)], Redirect::to(&url)).into_response())
        }
        Err(error) => failure(&visitor, &provider, &target, error),
    }
}

/// Returns the provider's address for a new attempt, and its cookie. A signed-in user's attempt
/// links the identity to their account.
pub(super) async fn begin(
    visitor: &Visitor,
    provider: &Provider,
    target: &str,
    intent: Intent,
) -> Result<(String, HeaderValue), SsoError> {
    let started = match &provider.protocol {
        Protocol::OAuth(oauth) => Box::pin(oauth.start(&callback_url(visitor, provider))).await,
        Protocol::Saml(saml) => Box::pin(saml.start()).await,
        Protocol::Ldap(_) => return Err(SsoError::Refused("enter your name and password".into())),
    };
    if let Err(error) = &started {
        reports::record_failure(visitor.state(), provider, error).await;
    }
    let (url, challenge) = started?;
    let is_web = url.starts_with("https://") || url.starts_with("http://");
    if !is_web || HeaderValue::from_str(&url).is_err() {
        return Err(SsoError::Provider(
            "its sign-in address is invalid".to_owned(),
        ));
    }
    let attempt = Attempt::new(visitor, &provider.name, challenge, target, intent);
    Ok((url, attempt.cookie(visitor).await?))
}

/// Responds to a form with a page that leads to the provider. The pages' security policy forbids a
/// form's response to redirect to another site.
pub(super) fn leave(
    visitor: &Visitor,
    provider: &Provider,
    url: &str,
    cookie: HeaderValue,
) -> Response {
    let title = &format!("Continue to {}", provider.label);
    let content = html! { h1 { (title) } (Button::link("Continue", url).primary()) };
    let refresh = [(header::REFRESH, format!("0; url={url}"))];
    let page = Page { title, content }.narrow(visitor);
    ([(header::SET_COOKIE, cookie)], refresh, page).into_response()
}

pub(super) fn callback_url(visitor: &Visitor, provider: &Provider) -> String {
    let base = visitor.base().as_str();
    format!("{base}/user/oauth2/{}/callback", provider.name)
}

/// `GET /user/oauth2/{provider}/callback`: finishes an attempt with OAuth 2.
pub(super) async fn callback(
    visitor: Visitor,
    NamedProvider(provider): NamedProvider,
    headers: HeaderMap,
) -> Result<Response, PageError> {
    let Protocol::OAuth(oauth) = &provider.protocol else {
        return Err(PageError::not_found());
    };
    let state = visitor.query("state").unwrap_or_default();
    let attempt = Attempt::of(&visitor, &headers, &provider.name).await?;
    let Some(attempt) = attempt.filter(|it| equal(&it.challenge.id, &state)) else {
        return failure(&visitor, &provider, "/", not_started());
    };
    let identity = match visitor.query("code") {
        Some(code) => {
            let callback = callback_url(&visitor, &provider);
            Box::pin(oauth.finish(&callback, code, &attempt.challenge)).await
        }
        None => {
            let reason = visitor
                .query("error_description")
                .or(visitor.query("error"));
            Err(SsoError::Provider(
                reason.unwrap_or_else(|| "it sent no code".to_owned()),
            ))
        }
    };
    finish(&visitor, &headers, &provider, &attempt, identity).await
}

/// `POST /user/oauth2/{provider}/callback`: receives the response of `response_mode=form_post`. A
/// form from another site comes without the attempt's cookie, which the redirect gets.
pub(super) async fn posted_callback(
    visitor: Visitor,
    NamedProvider(provider): NamedProvider,
    body: Body,
) -> Result<Response, PageError> {
    const NAMES: [&str; 4] = ["code", "state", "error", "error_description"];
    let body = read_body(body, &visitor.state().runtime, RESPONSE_BYTES).await?;
    let mut fields: Vec<(String, String)> = serde_html_form::from_bytes(&body).unwrap_or_default();
    fields.retain(|(name, _)| NAMES.contains(&name.as_str()));
    let query = serde_html_form::to_string(fields).unwrap_or_default();
    let next = format!("{}?{query}", callback_url(&visitor, &provider));
    Ok(Redirect::to(&next).into_response())
}

pub(super) fn not_started() -> SsoError {
    SsoError::Refused(
        "the attempt has expired, or was started in another browser. Try again".into(),
    )
}

/// Ends an attempt: signs the identity in, links it, or reports the failure.
pub(super) async fn finish(
    visitor: &Visitor,
    headers: &HeaderMap,
    provider: &Provider,
    attempt: &Attempt,
    identity: Result<Identity, SsoError>,
) -> Result<Response, PageError> {
    let (state, target) = (visitor.state(), &attempt.target);
    if let Err(error) = &identity {
        reports::record_failure(state, provider, error).await;
    }
    let administrator = visitor.user().filter(|user| user.is_admin);
    let is_test = administrator.is_some_and(|user| attempt.tested_by == Some(user.id.0));
    let outcome = match (identity, attempt.link_to) {
        (identity, _) if is_test => Ok(Box::pin(finish_test(visitor, provider, identity)).await?),
        // The administrator who began the test has signed out, or lost that role.
        _ if attempt.tested_by.is_some() => Err(not_started()),
        (Ok(identity), None) => match Box::pin(accounts::resolve(state, provider, &identity)).await
        {
            Ok(user) => Ok(complete_sign_in(visitor, headers, user, target).await?),
            Err(error) => Err(error),
        },
        (Ok(identity), Some(account)) => {
            let linked = Box::pin(link(visitor, provider, &identity, account)).await;
            let outcome = linked.as_ref().map(|_| "Linked by its user.".to_owned());
            Box::pin(reports::record_sign_in(state, provider, &identity, outcome)).await;
            linked
        }
        (Err(error), _) => Err(error),
    };
    let mut response = outcome.or_else(|error| failure(visitor, provider, target, error))?;
    let cookie = Attempt::clear(visitor);
    response.headers_mut().append(header::SET_COOKIE, cookie);
    Ok(response)
}

async fn link(
    visitor: &Visitor,
    provider: &Provider,
    identity: &Identity,
    account: i64,
) -> Result<Response, SsoError> {
    let user = visitor.user().filter(|user| user.id.0 == account);
    let user = user.ok_or_else(not_started)?;
    identity.validate()?;
    let identity = &provider
        .with_provisioned_groups(identity, Some(user.id))
        .await?;
    identity.check_admission(&provider.config)?;
    accounts::link(visitor.state(), provider, identity, user).await?;
    grants::apply(visitor.state(), provider, identity, user).await?;
    let message = format!("You can now sign in with {}.", provider.label);
    Ok(redirect(SETTINGS_PATH).success(message).into_response())
}

/// Returns to the page on which the attempt began, with the reason.
pub(super) fn failure(
    visitor: &Visitor,
    provider: &Provider,
    target: &str,
    error: SsoError,
) -> Result<Response, PageError> {
    if let SsoError::Db(error) = error {
        return Err(error.into());
    }
    let reason = error.to_string();
    tracing::warn!(provider = provider.name, reason, "single sign-on failed");
    let page = match (visitor.user(), local_path(target).filter(|it| *it != "/")) {
        (Some(_), _) => SETTINGS_PATH.to_owned(),
        (None, Some(target)) => format!("/login?redirect_to={}", encode_query(target)),
        (None, None) => "/login".to_owned(),
    };
    let reason = reason.trim_end_matches('.');
    let message = format!("Signing in with {} failed: {reason}.", provider.label);
    Ok(redirect(page).error(message).into_response())
}
