//! A sign-in whose password was right, and which awaits its two-factor code.
//!
//! Its state is a signed cookie, so any frontend can take the second step.

use domain::{DbError, User, Viewer};
use http::{HeaderMap, HeaderValue};

use crate::AppState;
use crate::auth::Proof;
use crate::auth::session::{cookie, set_cookie};
use crate::limits::PENDING_SIGN_IN_LIFE;
use crate::signed_token::{Purpose, SigningKey};

const COOKIE: &str = "devflow_two_factor";
const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-26 pending sign-ins");

/// Returns the header that starts a pending sign-in.
#[boxed::future]
pub async fn pending_cookie(
    state: &AppState,
    user: User,
    is_secure: bool,
) -> Result<HeaderValue, DbError> {
    let proof = Proof::of(&Viewer::with_password(user));
    let until = state.runtime.clock.now().plus(PENDING_SIGN_IN_LIFE);
    let token = SigningKey::of(state, PURPOSE).await?.sign(&proof, until);
    let seconds = PENDING_SIGN_IN_LIFE.as_secs();
    Ok(set_cookie(COOKIE, &token, seconds, is_secure))
}

/// Returns the user of a request's pending sign-in, unless it has expired or the account has changed.
#[boxed::future]
pub async fn pending_user(state: &AppState, headers: &HeaderMap) -> Result<Option<User>, DbError> {
    let Some(token) = cookie(headers, COOKIE) else {
        return Ok(None);
    };
    let key = SigningKey::of(state, PURPOSE).await?;
    let proof = key.verify(token, state.runtime.clock.now());
    let viewer = proof.unwrap_or(Proof::None).holder(state).await?;
    Ok(viewer.user().cloned())
}

/// Returns the header that ends a pending sign-in.
pub fn clear_pending_cookie(is_secure: bool) -> HeaderValue {
    set_cookie(COOKIE, "", 0, is_secure)
}
