use domain::tokens::{AuthenticateError, TokenSecret};
use domain::{Forge, Viewer};
use http::HeaderMap;
use platform_db::scope;

use crate::AppState;
use crate::auth::credentials::Credentials;
use crate::auth::{AuthError, check_password, check_second_factor};
use crate::reads::WriteMarker;
use crate::request::Peer;

/// The header in which a REST client sends a two-factor code with its password, as in Gitea.
const OTP_HEADER: &str = "x-gitea-otp";

/// Returns the viewer of a request, anonymous if it has no credentials. Wrong credentials are an
/// error even where none are needed, so that a missing permission is never a mystery. So is the
/// password of an account with two-factor authentication.
#[boxed::future]
pub async fn authenticate(
    state: &AppState,
    headers: &HeaderMap,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    verify(state, Credentials::of(headers)?, None, peer).await
}

/// Like [`authenticate`], but also accepts a password with a two-factor code.
pub(crate) async fn authenticate_api(
    state: &AppState,
    headers: &HeaderMap,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let code = headers.get(OTP_HEADER).and_then(|code| code.to_str().ok());
    let code = code.filter(|code| !code.is_empty());
    verify(state, Credentials::of(headers)?, code, peer).await
}

/// Returns the viewer of an access token that was sent outside the headers.
#[boxed::future]
pub async fn authenticate_token(
    state: &AppState,
    token: &str,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    verify(state, Some(Credentials::token(token)), None, peer).await
}

fn require_usable(viewer: Viewer) -> Result<Viewer, AuthError> {
    match viewer.user() {
        Some(user) if user.must_change_password => Err(AuthError::PasswordChangeRequired),
        Some(user) if user.must_enroll_two_factor => Err(AuthError::TwoFactorRequired),
        _ => Ok(viewer),
    }
}

/// Returns the viewer of a request's access token according to `forge`, which may be stale.
#[boxed::future]
pub async fn holder(forge: &Forge, headers: &HeaderMap, peer: Peer) -> Option<Viewer> {
    let Ok(Some(Credentials::Token(secret))) = Credentials::of(headers) else {
        return None;
    };
    let found = forge.tokens.authenticate(&secret).await;
    let viewer = require_usable(Viewer::with_token(found.ok()?)).ok()?;
    forge.allow_lists.locate(viewer, peer.0).await.ok()
}

/// Returns the access token of a request without verifying it.
pub fn presented_token(headers: &HeaderMap) -> Option<TokenSecret> {
    match Credentials::of(headers) {
        Ok(Some(Credentials::Token(secret))) => Some(secret),
        _ => None,
    }
}

/// Confirms the password of a user who already has a session. It ignores the second factor, so it
/// must not be the only check before a session is opened.
#[boxed::future]
pub async fn sign_in(
    state: &AppState,
    name: &str,
    password: &str,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let found = check_password(state, name, password, peer).await?;
    let viewer = Viewer::with_password(found.user);
    Ok(state.forge.allow_lists.locate(viewer, peer.0).await?)
}

/// Verifies credentials. Tokens cannot be guessed and are not throttled, so that a forgotten job
/// with an old token does not lock out everyone behind its address.
async fn verify(
    state: &AppState,
    credentials: Option<Credentials>,
    code: Option<&str>,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let found = match credentials {
        None => return Ok(Viewer::Anonymous),
        Some(Credentials::NoToken) => Err(AuthenticateError::Unknown),
        Some(Credentials::Token(secret)) => state.forge.tokens.authenticate(&secret).await,
        Some(Credentials::Password { name, password }) => {
            // A failure is counted and a code is used up, so neither may be repeated by a second attempt.
            scope::require_exact().await;
            if code.is_some() {
                scope::require_unscoped().await;
            }
            let found = scope::enter(None, check_password(state, &name, &password, peer)).await?;
            if found.needs_second_factor {
                let code = code.ok_or(AuthError::TokenRequired)?;
                check_second_factor(state, &found.user, code, peer).await?;
            }
            let viewer = require_usable(Viewer::with_password(found.user))?;
            return Ok(state.forge.allow_lists.locate(viewer, peer.0).await?);
        }
    };
    match found {
        Ok(found) => {
            if found.user.job.is_some()
                && scope::is_stale()
                && scope::offline_age().is_none()
                && state
                    .reads
                    .max_age(Some(WriteMarker::Job(found.token.id.0)))
                    < state.reads.max_age(None)
            {
                scope::require_exact().await;
            }
            let viewer = require_usable(Viewer::with_token(found))?;
            Ok(state.forge.allow_lists.locate(viewer, peer.0).await?)
        }
        Err(AuthenticateError::Db(error)) => Err(error.into()),
        Err(error) => {
            scope::require_exact().await;
            state.metrics.failed_sign_ins.inc();
            Err(AuthError::Token(error))
        }
    }
}
