//! A sign-in that has left for its provider. Its state is a signed cookie, so any frontend can finish
//! it, and only the browser that started it.

use frontend_core::auth::{cookie, set_cookie};
use frontend_core::signed_token::{Purpose, SigningKey};
use frontend_ui::visitor::Visitor;
use http::{HeaderMap, HeaderValue};
use platform_db::DbError;
use serde::{Deserialize, Serialize};

use crate::limits::ATTEMPT_LIFE;

const COOKIE: &str = "devflow_sso";
const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-27 single sign-on attempts");

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Attempt {
    pub(crate) provider: String,
    pub(crate) challenge: Challenge,
    /// The page to return to.
    pub(crate) target: String,
    /// The signed-in account that the identity is to be linked to.
    pub(crate) link_to: Option<i64>,
    /// The administrator who only wants to see what the provider sends.
    pub(crate) tested_by: Option<i64>,
}

/// The purpose of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// Signing in, or linking if the user is signed in.
    SignIn,
    /// A report for an administrator.
    Test,
}

/// The values that tie a provider's response to the request.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Challenge {
    /// OAuth's `state`, or the id of the SAML request.
    pub(crate) id: String,
    pub(crate) nonce: String,
    /// The PKCE code verifier.
    pub(crate) verifier: String,
}

impl Attempt {
    pub(crate) fn new(
        visitor: &Visitor,
        provider: &str,
        challenge: Challenge,
        target: &str,
        intent: Intent,
    ) -> Self {
        let (user, is_test) = (visitor.user().map(|user| user.id.0), intent == Intent::Test);
        Self {
            provider: provider.to_owned(),
            challenge,
            target: target.to_owned(),
            link_to: user.filter(|_| !is_test),
            tested_by: user.filter(|_| is_test),
        }
    }

    /// Returns the header that stores the attempt in the browser.
    pub(crate) async fn cookie(&self, visitor: &Visitor) -> Result<HeaderValue, DbError> {
        let key = SigningKey::of(visitor.state(), PURPOSE).await?;
        let token = key.sign(self, visitor.now().plus(ATTEMPT_LIFE));
        let is_secure = visitor.base().is_secure();
        Ok(set_cookie(
            COOKIE,
            &token,
            ATTEMPT_LIFE.as_secs(),
            is_secure,
        ))
    }

    /// Returns the browser's attempt with a provider, unless it has expired.
    pub(crate) async fn of(
        visitor: &Visitor,
        headers: &HeaderMap,
        provider: &str,
    ) -> Result<Option<Self>, DbError> {
        let key = SigningKey::of(visitor.state(), PURPOSE).await?;
        let attempt = cookie(headers, COOKIE).and_then(|it| key.verify::<Self>(it, visitor.now()));
        Ok(attempt.filter(|attempt| attempt.provider == provider))
    }

    /// Returns the header that ends the browser's attempt.
    pub(crate) fn clear(visitor: &Visitor) -> HeaderValue {
        set_cookie(COOKIE, "", 0, visitor.base().is_secure())
    }
}
