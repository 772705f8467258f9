use domain::accounts::SignInError;
use domain::tokens::{AuthenticateError, TokenSecret};
use domain::{Forge, Viewer};
use http::HeaderMap;

use crate::AppState;
use crate::auth::AuthError;
use crate::auth::credentials::Credentials;
use crate::request::Peer;

/// Returns the viewer of a request, anonymous if it has no credentials. Wrong credentials are an
/// error even where none are needed, so that a missing permission is never a mystery.
pub async fn authenticate(
    state: &AppState,
    headers: &HeaderMap,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let Some(credentials) = Credentials::of(headers)? else {
        return Ok(Viewer::Anonymous);
    };
    require_usable(verify(state, credentials, peer).await?)
}

/// Returns the viewer of an access token that was sent outside the headers.
pub async fn authenticate_token(
    state: &AppState,
    token: &str,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    require_usable(verify(state, Credentials::token(token), peer).await?)
}

fn require_usable(viewer: Viewer) -> Result<Viewer, AuthError> {
    match viewer.user() {
        Some(user) if user.must_change_password => Err(AuthError::PasswordChangeRequired),
        _ => Ok(viewer),
    }
}

/// Returns the viewer of a request's access token according to `forge`, which may be stale.
pub async fn holder(forge: &Forge, headers: &HeaderMap) -> Option<Viewer> {
    let Ok(Some(Credentials::Token(secret))) = Credentials::of(headers) else {
        return None;
    };
    let found = forge.tokens.authenticate(&secret).await;
    require_usable(Viewer::with_token(found.ok()?)).ok()
}

/// Returns the access token of a request without verifying it.
pub fn presented_token(headers: &HeaderMap) -> Option<TokenSecret> {
    match Credentials::of(headers) {
        Ok(Some(Credentials::Token(secret))) => Some(secret),
        _ => None,
    }
}

/// Signs in to the web pages with a user name and password, even one that must be changed.
pub async fn sign_in(
    state: &AppState,
    name: &str,
    password: &str,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let (name, password) = (name.to_owned(), password.to_owned());
    verify(state, Credentials::Password { name, password }, peer).await
}

async fn verify(
    state: &AppState,
    credentials: Credentials,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let verified = match credentials {
        Credentials::NoToken => Err(AuthError::Token(AuthenticateError::Unknown)),
        Credentials::Token(secret) => match state.forge.tokens.authenticate(&secret).await {
            Ok(found) => Ok(Viewer::with_token(found)),
            Err(AuthenticateError::Db(error)) => Err(error.into()),
            Err(error) => Err(AuthError::Token(error)),
        },
        Credentials::Password { name, password } => {
            check_password(state, &name, &password, peer).await
        }
    };
    if let Err(AuthError::Wrong | AuthError::Token(_)) = verified {
        state.metrics.failed_sign_ins.inc();
    }
    verified
}

/// Checks a password. Tokens cannot be guessed and are not throttled, so that a forgotten job with
/// an old token does not lock out everyone behind its address.
async fn check_password(
    state: &AppState,
    name: &str,
    password: &str,
    peer: Peer,
) -> Result<Viewer, AuthError> {
    let now = state.runtime.clock.monotonic();
    if !state.throttle.allows(peer, name, now) {
        return Err(AuthError::Throttled);
    }
    let found = state.forge.accounts.sign_in(name, password).await;
    // Checked again, so that parallel guesses do not reveal which one was right.
    if !state.throttle.allows(peer, name, now) {
        return Err(AuthError::Throttled);
    }
    match found {
        Ok(user) => Ok(Viewer::with_password(user)),
        Err(SignInError::Wrong) => {
            state.throttle.failed(peer, name, now);
            Err(AuthError::Wrong)
        }
        Err(SignInError::Password(error)) => Err(AuthError::Password(error)),
        Err(SignInError::Db(error)) => Err(error.into()),
    }
}
