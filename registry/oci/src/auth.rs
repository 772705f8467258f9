//! Docker's token authentication.
//!
//! A registry token is signed with a key that all frontends share. It names the credential that it
//! was issued for, and every request looks that credential up again, so revocation is immediate.

use axum::Json;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::auth::{Proof, authenticate};
use frontend_core::request::{BaseUrl, Peer};
use frontend_core::signed_token::{Purpose, SigningKey};
use frontend_core::time::rfc3339;
use http::{HeaderMap, HeaderValue, Method, header};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::context::{Context, Query};
use crate::error::{Code, OciError};
use crate::limits::{MAX_TOKEN_FORM_BYTES, TOKEN_LIFETIME};
use crate::name::ImageName;
use crate::scope::{Action, Scopes};

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-25 container registry tokens");

/// Tells registry tokens from access tokens in an `Authorization` header.
const TOKEN_PREFIX: &str = "oci.";

/// Basic credentials with an empty name and password, which some clients send when logged out.
const EMPTY_BASIC: &str = "Basic Og==";

#[derive(Serialize, Deserialize)]
struct Claims {
    proof: Proof,
    scopes: Scopes,
}

/// The sender of a request.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) viewer: Viewer,
    pub(crate) scopes: Scopes,
}

impl Caller {
    /// Accepts a registry token, an access token, Basic credentials or nothing.
    pub(crate) async fn authenticate(
        state: &AppState,
        headers: &HeaderMap,
        peer: Peer,
    ) -> Result<Self, OciError> {
        let Some(token) = registry_token(headers) else {
            return Ok(Self {
                viewer: authenticate_directly(state, headers, peer).await?,
                scopes: Scopes::default(),
            });
        };
        let key = SigningKey::of(state, PURPOSE).await?;
        let Some(Claims { proof, scopes }) = key.verify(token, state.runtime.clock.now()) else {
            return Err(Code::Unauthorized.error("the registry token is invalid or has expired"));
        };
        let viewer = proof.viewer(state, peer).await?;
        if viewer == Viewer::Anonymous && proof != Proof::None {
            return Err(Code::Unauthorized.error(
                "the credentials of this registry token are no longer valid; log in again",
            ));
        }
        Ok(Self { viewer, scopes })
    }

    pub(crate) fn require_scope(&self, action: Action, image: &ImageName) -> Result<(), OciError> {
        match self.scopes.allows(action, image) {
            true => Ok(()),
            false => Err(OciError::insufficient_scope(action.scope(image))),
        }
    }
}

fn registry_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers
        .get(header::AUTHORIZATION)?
        .to_str()
        .ok()?
        .split_once(' ')?;
    token
        .trim()
        .strip_prefix(TOKEN_PREFIX)
        .filter(|_| scheme.eq_ignore_ascii_case("bearer"))
}

async fn authenticate_directly(
    state: &AppState,
    headers: &HeaderMap,
    peer: Peer,
) -> Result<Viewer, OciError> {
    if let Some(migration) = registry_core::Migration::current() {
        return Ok(migration.viewer);
    }
    if headers
        .get(header::AUTHORIZATION)
        .is_some_and(|value| value == EMPTY_BASIC)
    {
        return Ok(Viewer::Anonymous);
    }
    Ok(authenticate(state, headers, peer).await?)
}

/// Builds the `WWW-Authenticate` value that sends a client to the token endpoint.
pub(crate) fn challenge(base: &BaseUrl, error: &OciError, scope: Option<String>) -> String {
    let mut value = format!(
        "Bearer realm=\"{}/v2/token\",service=\"container_registry\"",
        base.origin()
    );
    if let Some(missing) = &error.missing_scope {
        value.push_str(&format!(
            ",scope=\"{missing}\",error=\"insufficient_scope\""
        ));
    } else if let Some(scope) = scope {
        value.push_str(&format!(",scope=\"{scope}\""));
    }
    value
}

/// `GET` and `POST /v2/token`. It does not look at packages, so it reveals nothing about them.
pub(crate) async fn issue_token(context: &Context) -> Result<Response, OciError> {
    let state = &context.state;
    let form;
    let (parameters, headers) = if context.parts.method == Method::POST {
        // The body of an anonymous client is read only under a permit.
        let _permit = context.admit(&Viewer::Anonymous).await?;
        form = Query::parse(&context.read_body(MAX_TOKEN_FORM_BYTES).await?);
        (&form, &oauth_credentials(&form)?)
    } else {
        (&context.query, &context.parts.headers)
    };
    let scopes = Scopes::parse(parameters.all("scope"))?;
    let proof = Proof::of(&authenticate_directly(state, headers, context.peer()).await?);
    let now = state.runtime.clock.now();
    let key = SigningKey::of(state, PURPOSE).await?;
    let token = format!(
        "{TOKEN_PREFIX}{}",
        key.sign(&Claims { proof, scopes }, now.plus(TOKEN_LIFETIME))
    );
    let body = json!({
        "token": token,
        "access_token": token,
        "token_type": "Bearer",
        "expires_in": TOKEN_LIFETIME.as_secs(),
        "issued_at": rfc3339(now),
    });
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(body)).into_response())
}

/// Rewrites an OAuth2 grant as a Basic header. A refresh token is an access token.
fn oauth_credentials(form: &Query) -> Result<HeaderMap, OciError> {
    let field = |name| form.get(name).unwrap_or_default();
    let pair = match field("grant_type") {
        "password" => format!("{}:{}", field("username"), field("password")),
        "refresh_token" => format!("token:{}", field("refresh_token")),
        _ => return Err(Code::Unsupported.error("grant_type must be password or refresh_token")),
    };
    let value = HeaderValue::try_from(format!("Basic {}", STANDARD.encode(pair)))
        .expect("Base64 is valid in a header");
    Ok(HeaderMap::from_iter([(header::AUTHORIZATION, value)]))
}
