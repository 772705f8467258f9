//! The authorization endpoint.

use axum::Extension;
use axum::extract::{RawQuery, Request};
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::permissions::Means;
use frontend_core::auth::Session;
use frontend_core::request::{Peer, read_body};
use frontend_ui::error::PageError;
use frontend_ui::form::CsrfForm;
use frontend_ui::format::encode_query;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::{HeaderMap, StatusCode, header};
use platform_db::sql;
use runtime::Timestamp;
use serde::Deserialize;

use crate::OauthModule;
use crate::error::ProtocolError;
use crate::limits::{BODY_BYTES, GRANTS_PER_ACCOUNT};
use crate::pages::{AUTHORIZE_PATH, consent};
use crate::request::AuthorizationRequest;
use crate::scope::Scope;

/// A form that continues an authorization request, which is checked again.
#[derive(Deserialize)]
pub(super) struct ContinueForm {
    request: String,
    #[serde(default)]
    granted: bool,
}

struct Flow {
    module: OauthModule,
    visitor: Visitor,
    request: AuthorizationRequest,
    /// Whether the browser comes from a page of this site.
    is_from_own_page: bool,
}

pub(super) async fn show(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    headers: HeaderMap,
    RawQuery(query): RawQuery,
) -> Result<Response, PageError> {
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let own = format!("{}/", visitor.base().origin());
    let flow = Flow {
        is_from_own_page: header("sec-fetch-site") == Some("same-origin")
            || header("referer").is_some_and(|referrer| referrer.starts_with(&own)),
        request: parse(&module, query.unwrap_or_default().as_bytes()).await?,
        module,
        visitor,
    };
    flow.start().await
}

/// Handles a request by POST, which OpenID Connect allows. It comes from another site, and so without
/// the session's cookie.
pub(super) async fn repeat_as_get(
    Extension(module): Extension<OauthModule>,
    request: Request,
) -> Result<Redirect, PageError> {
    let body = read_body(request.into_body(), &module.state.runtime, BODY_BYTES).await?;
    let query = parse(&module, &body).await?.parameters.to_query();
    Ok(redirect(format!("{AUTHORIZE_PATH}?{query}")))
}

pub(super) async fn decide(
    Extension(module): Extension<OauthModule>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<ContinueForm>,
) -> Result<Response, PageError> {
    let flow = Flow {
        request: parse(&module, form.request.as_bytes()).await?,
        is_from_own_page: true,
        module,
        visitor,
    };
    let scope = flow.request.check().map_err(page_error)?;
    if !form.granted {
        let denied = ProtocolError::new("access_denied", "the user did not agree");
        return Ok(flow.respond(Err(&denied)));
    }
    flow.agree(&user, &scope).await
}

/// Ends the session for a client that asks for a new sign-in.
pub(super) async fn sign_in_again(
    Extension(module): Extension<OauthModule>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    CsrfForm(form): CsrfForm<ContinueForm>,
) -> Result<Redirect, PageError> {
    let request = parse(&module, form.request.as_bytes()).await?;
    if let Some(secret) = Session::of(&module.state, &headers, peer).await?.secret {
        module.state.forge.tokens.close_session(&secret).await?;
    }
    Ok(sign_in(&request))
}

async fn parse(module: &OauthModule, query: &[u8]) -> Result<AuthorizationRequest, PageError> {
    AuthorizationRequest::parse(module, query)
        .await
        .map_err(page_error)
}

fn page_error(error: ProtocolError) -> PageError {
    let message = match error.status {
        StatusCode::BAD_REQUEST => format!(
            "The application’s request is invalid: {}.",
            error.description
        ),
        _ => error.description,
    };
    PageError::new(error.status, message)
}

fn sign_in(request: &AuthorizationRequest) -> Redirect {
    let target = format!("{AUTHORIZE_PATH}?{}", request.query_after_sign_in());
    redirect(format!("/login?redirect_to={}", encode_query(&target)))
}

/// Returns when the visitor's session began.
pub(super) async fn session_start(
    module: &OauthModule,
    visitor: &Visitor,
) -> Result<Timestamp, PageError> {
    let ended = || PageError::new(StatusCode::FORBIDDEN, "Your session has ended.");
    let Some(Means::Session(id)) = visitor.viewer.means() else {
        return Err(ended());
    };
    let query = sql!("SELECT created FROM tokens WHERE id = $1", id);
    module.db.fetch_optional(query).await?.ok_or_else(ended)
}

impl Flow {
    async fn start(&self) -> Result<Response, PageError> {
        let (visitor, request) = (&self.visitor, &self.request);
        let is_silent = request.has_prompt("none");
        let scope = match request.check() {
            Ok(scope) => scope,
            Err(error) if is_silent => return Ok(self.respond(Err(&error))),
            // Anyone can register a redirect URI, so an error must not send the browser there.
            Err(error) => return Ok(consent::invalid_request(visitor, request, &error)),
        };
        let needs = |code| self.respond(Err(&ProtocolError::new(code, "the prompt is none")));
        let Some(user) = visitor.user() else {
            return Ok(match is_silent {
                true => needs("login_required"),
                false => sign_in(request).into_response(),
            });
        };
        let signed_in = session_start(&self.module, &self.visitor).await?;
        if request.needs_new_sign_in(signed_in, visitor.now()) {
            return Ok(match is_silent {
                true => needs("login_required"),
                false => consent::sign_in_again(visitor, request),
            });
        }
        let must_ask = request.has_prompt("consent") || request.has_prompt("select_account");
        if request.client.may_reuse_grant()
            && !must_ask
            && let Some(grant) = self
                .module
                .earlier_grant(user, &request.client, &scope)
                .await?
        {
            let (code, mut batch) = self.module.new_code(user, signed_in, request, &scope);
            batch.push(grant);
            match self.module.db.execute(batch).await {
                Ok(_) => return Ok(self.respond(Ok(&code))),
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(match is_silent {
            true => needs("consent_required"),
            false => consent::question(visitor, user, request, &scope),
        })
    }

    async fn agree(&self, user: &User, scope: &Scope) -> Result<Response, PageError> {
        let (module, signed_in) = (
            &self.module,
            session_start(&self.module, &self.visitor).await?,
        );
        let (code, mut batch) = module.new_code(user, signed_in, &self.request, scope);
        batch.extend(module.new_grant(user, &self.request.client, scope));
        match module.db.execute(batch).await {
            Ok(_) => Ok(self.respond(Ok(&code))),
            Err(error) if error.failed_guard().is_some() => {
                let message = format!(
                    "The application was deleted, or you have {GRANTS_PER_ACCOUNT} grants already \
                     and must revoke some in your settings."
                );
                Err(PageError::new(StatusCode::CONFLICT, message))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Sends the browser to the client.
    ///
    /// Chromium applies a page's `form-action` policy to every redirect that follows its form, such
    /// as the sign-in or consent form. After a page of this site, a page that refreshes itself
    /// therefore takes the place of the redirect.
    fn respond(&self, result: Result<&str, &ProtocolError>) -> Response {
        let url = self.request.response(self.visitor.base().as_str(), result);
        if self.is_from_own_page {
            let page = consent::leaving(&self.visitor, &self.request, &url);
            return ([(header::REFRESH, format!("0; url={url}"))], page).into_response();
        }
        let headers = [
            (header::LOCATION, url.as_str()),
            (header::CACHE_CONTROL, "no-store"),
        ];
        (StatusCode::SEE_OTHER, headers).into_response()
    }
}
