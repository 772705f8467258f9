//! The routes of the SAML service provider.
//!
//! A provider's POST comes from another site, so the browser sends no cookie with it. The verified
//! identity therefore waits in a row while the browser is redirected to `finish`. That needs both the
//! attempt's cookie and a code from the redirect, so the browser that started the attempt is the one
//! that signed in at the provider.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use frontend_core::AppState;
use frontend_core::request::read_body;
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use maud::{PreEscaped, html};
use platform_db::{Guard, sql};
use runtime::run_blocking;
use serde::Deserialize;
use sha2::{Digest, Sha256};

use crate::attempt::Attempt;
use crate::error::SsoError;
use crate::identity::Identity;
use crate::limits::{ATTEMPT_LIFE, CONCEALED_DELAY, RESPONSE_BYTES};
use crate::pages::NamedProvider;
use crate::pages::sign_in::{self, failure, not_started};
use crate::protocols::saml::Saml;
use crate::provider::{Protocol, Provider};
use crate::reports;

const SUBMIT_SCRIPT: &str = r#"document.getElementById("saml-request").submit();"#;

#[derive(Deserialize)]
struct ResponseForm {
    #[serde(rename = "SAMLResponse")]
    response: String,
}

fn saml(provider: &Provider) -> Result<&Saml, SsoError> {
    match &provider.protocol {
        Protocol::Saml(saml) => Ok(saml),
        _ => Err(SsoError::Provider("it does not use SAML".to_owned())),
    }
}

/// `GET /user/saml/{provider}/metadata`: describes this service provider.
pub(super) async fn metadata(
    NamedProvider(provider): NamedProvider,
) -> Result<Response, PageError> {
    let saml = saml(&provider).map_err(|_| PageError::not_found())?;
    let content_type = [(header::CONTENT_TYPE, "application/samlmetadata+xml")];
    Ok((content_type, saml.metadata().to_owned()).into_response())
}

/// `GET /user/saml/{provider}/request`: posts a request for the browser's attempt to the provider.
pub(super) async fn request(
    visitor: Visitor,
    NamedProvider(provider): NamedProvider,
    headers: HeaderMap,
) -> Result<Response, PageError> {
    let saml = saml(&provider).map_err(|_| PageError::not_found())?;
    let Some(mut attempt) = Attempt::of(&visitor, &headers, &provider.name).await? else {
        return failure(&visitor, &provider, "/", not_started());
    };
    let form = match Box::pin(saml.request_form()).await {
        Ok(form) => form,
        Err(error) => return failure(&visitor, &provider, &attempt.target, error),
    };
    attempt.challenge = form.challenge;
    let cookie = attempt.cookie(&visitor).await?;
    let title = &format!("Continue to {}", provider.label);
    let content = html! {
        h1 { (title) }
        form #saml-request method="post" action=(form.action) data-full-load data-no-draft {
            input type="hidden" name="SAMLRequest" value=(form.request);
            (Button::submit("Continue").primary())
        }
        script { (PreEscaped(SUBMIT_SCRIPT)) }
    };
    let mut response = Page { title, content }.narrow(&visitor);
    allow_leaving_form(response.headers_mut());
    Ok(([(header::SET_COOKIE, cookie)], response).into_response())
}

/// Lets a page run [`SUBMIT_SCRIPT`], and post to other sites. Browsers apply the policy to the
/// provider's own redirects too, so it cannot name a host.
fn allow_leaving_form(headers: &mut HeaderMap) {
    let policy = headers.get(header::CONTENT_SECURITY_POLICY);
    let policy = policy.and_then(|it| it.to_str().ok()).unwrap_or_default();
    let hash = STANDARD.encode(Sha256::digest(SUBMIT_SCRIPT));
    let policy = policy
        .replace("script-src ", &format!("script-src 'sha256-{hash}' "))
        .replace("form-action ", "form-action https: http: ");
    if let Ok(policy) = HeaderValue::from_str(&policy) {
        headers.insert(header::CONTENT_SECURITY_POLICY, policy);
    }
}

/// `POST /user/saml/{provider}/acs`: verifies a response.
pub(super) async fn consume(
    visitor: Visitor,
    NamedProvider(provider): NamedProvider,
    body: Body,
) -> Result<Response, PageError> {
    let body = read_body(body, &visitor.state().runtime, RESPONSE_BYTES).await?;
    let form: ResponseForm = serde_html_form::from_bytes(&body)
        .map_err(|_| PageError::new(StatusCode::BAD_REQUEST, "The form has no SAMLResponse."))?;
    let clock = &visitor.state().runtime.clock;
    let started = clock.monotonic();
    match Box::pin(store(visitor.state(), &provider, form.response)).await {
        Ok(code) => {
            let next = format!("/user/saml/{}/finish?code={code}", provider.name);
            Ok(redirect(next).into_response())
        }
        Err(error) => {
            reports::record_failure(visitor.state(), &provider, &error).await;
            if let SsoError::Concealed(_) = error {
                let elapsed = clock.monotonic().saturating_sub(started);
                let excess = elapsed.as_nanos() % CONCEALED_DELAY.as_nanos();
                let excess = Duration::from_nanos(excess as u64);
                clock.sleep(CONCEALED_DELAY - excess).await;
            }
            failure(&visitor, &provider, "/", error)
        }
    }
}

/// Verifies a response and stores its identity. Returns the code that collects it.
async fn store(
    state: &AppState,
    provider: &Arc<Provider>,
    response: String,
) -> Result<String, SsoError> {
    let (descriptor, shared) = (saml(provider)?.provider().await?, Arc::clone(provider));
    let verify = move || saml(&shared)?.verify(&descriptor, &response);
    let verified = run_blocking(&*state.runtime.tasks, "verify a SAML response", verify).await;
    let verified = verified.map_err(SsoError::provider("the SAML response"))??;
    let identity = serde_json::to_string(&verified.identity);
    let identity = identity.map_err(SsoError::provider("the identity"))?;
    let (db, code) = (
        &state.forge.db,
        format!("{:032x}", state.runtime.random.id128()),
    );
    // The row outlives the attempt's cookie, without which a response is of no use.
    let insert = sql!(
        "INSERT INTO sso_responses (provider, request, code, identity_json, expires) \
         VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING",
        provider.name,
        verified.request,
        code,
        identity,
        db.now().plus(2 * ATTEMPT_LIFE),
    );
    let sweep = sql!("DELETE FROM sso_responses WHERE expires < $1", db.now());
    match db
        .execute(vec![insert.guarded(Guard::Rows(1)), sweep])
        .await
    {
        Ok(_) => Ok(code),
        Err(error) if error.failed_guard().is_some() => {
            let used = SsoError::Provider("this SAML response was already used".to_owned());
            // Otherwise a replay would show whether an altered ciphertext is still valid.
            Err(match verified.is_concealed {
                true => used.conceal(),
                false => used,
            })
        }
        Err(error) => Err(error.into()),
    }
}

/// `GET /user/saml/{provider}/finish`: finishes an attempt with the stored identity.
pub(super) async fn finish(
    visitor: Visitor,
    NamedProvider(provider): NamedProvider,
    headers: HeaderMap,
) -> Result<Response, PageError> {
    let Some(attempt) = Attempt::of(&visitor, &headers, &provider.name).await? else {
        return failure(&visitor, &provider, "/", not_started());
    };
    let identity = collect(&visitor, &attempt).await;
    sign_in::finish(&visitor, &headers, &provider, &attempt, identity).await
}

async fn collect(visitor: &Visitor, attempt: &Attempt) -> Result<Identity, SsoError> {
    let code = visitor.query("code");
    let code =
        code.filter(|code| code.len() == 32 && code.bytes().all(|it| it.is_ascii_hexdigit()));
    let code = code.ok_or_else(not_started)?;
    let statement = |start: &str| {
        let text = format!("{start} WHERE provider = $1 AND request = $2 AND code = $3");
        sql!(text, attempt.provider, attempt.challenge.id, code).guarded(Guard::Rows(1))
    };
    let batch = vec![
        statement("SELECT identity_json FROM sso_responses"),
        statement("UPDATE sso_responses SET code = NULL, identity_json = ''"),
    ];
    let identity: String = match visitor.state().forge.db.execute(batch).await {
        Err(error) if error.failed_guard().is_some() => return Err(not_started()),
        results => results?.one(0)?,
    };
    serde_json::from_str(&identity).map_err(SsoError::provider("the stored identity"))
}
