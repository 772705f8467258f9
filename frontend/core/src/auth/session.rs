use cookie::Cookie;
use domain::tokens::{AuthenticateError, TokenSecret};
use domain::{DbError, Viewer};
use http::{HeaderMap, HeaderValue, header};
use platform_db::scope;
use sha2::{Digest, Sha256};

use crate::AppState;
use crate::request::Peer;

/// The page on which a password is changed, as in Gitea.
pub const PASSWORD_PATH: &str = "/user/settings/account";

/// The page that sets up two-factor authentication.
pub const ENROLL_PATH: &str = "/user/settings/security/two_factor/enroll";

/// The cookie that holds the secret of a session.
const SESSION: &str = "devflow_session";
/// The cookie that ties a form to its browser before there is a session.
const FORM: &str = "devflow_form";

/// A browser's session.
#[derive(Clone, Debug)]
pub struct Session {
    /// The signed-in account, or anonymous.
    pub viewer: Viewer,
    /// The secret of the session, if there is one.
    pub secret: Option<TokenSecret>,
}

impl Session {
    /// Returns a request's session. An invalid or expired cookie counts as none.
    #[boxed::future]
    pub async fn of(state: &AppState, headers: &HeaderMap, peer: Peer) -> Result<Self, DbError> {
        let none = Self {
            viewer: Viewer::Anonymous,
            secret: None,
        };
        let Some(secret) = cookie(headers, SESSION).and_then(TokenSecret::parse) else {
            return Ok(none);
        };
        match state.forge.tokens.resume_session(&secret).await {
            Ok(found) => {
                let viewer = Viewer::with_session(found);
                Ok(Self {
                    viewer: state.forge.allow_lists.locate(viewer, peer.0).await?,
                    secret: Some(secret),
                })
            }
            Err(AuthenticateError::Db(error)) => Err(error),
            Err(AuthenticateError::Unknown | AuthenticateError::Expired { .. }) => {
                // Offline, public pages stay readable.
                if scope::offline_age().is_none() {
                    scope::require_exact().await;
                }
                Ok(none)
            }
        }
    }

    /// Returns the CSRF token of the session's forms.
    pub fn form_token(&self) -> Option<String> {
        self.secret
            .as_ref()
            .map(|secret| digest("form of a session", secret.reveal()))
    }
}

/// Returns the request's form cookie, if it is well-formed.
pub fn form_cookie(headers: &HeaderMap) -> Option<&str> {
    let is_well_formed =
        |value: &&str| value.len() == 32 && value.bytes().all(|byte| byte.is_ascii_hexdigit());
    cookie(headers, FORM).filter(is_well_formed)
}

/// Returns the CSRF token for a form cookie.
pub fn form_token(cookie: &str) -> String {
    digest("form before a session", cookie)
}

/// Returns the header that starts a session.
pub fn session_cookie(secret: &TokenSecret, is_secure: bool) -> HeaderValue {
    let life = domain::limits::SESSION_LIFE.as_secs();
    set_cookie(SESSION, secret.reveal(), life, is_secure)
}

/// Returns the header that ties a form to the browser for an hour.
pub fn set_form_cookie(value: &str, is_secure: bool) -> HeaderValue {
    set_cookie(FORM, value, 3600, is_secure)
}

/// Returns the header that ends a session.
pub fn clear_cookie(is_secure: bool) -> HeaderValue {
    set_cookie(SESSION, "", 0, is_secure)
}

/// Returns the header that sets a cookie, which scripts cannot read. The value must be ASCII.
pub fn set_cookie(name: &str, value: &str, max_age: u64, is_secure: bool) -> HeaderValue {
    let secure = if is_secure { "; Secure" } else { "" };
    let text = format!("{name}={value}; Path=/; HttpOnly; SameSite=Lax; Max-Age={max_age}{secure}");
    let mut header = HeaderValue::from_str(&text).expect("secrets are letters and digits");
    header.set_sensitive(true);
    header
}

/// Returns the value of a request's cookie.
pub fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let values = headers
        .get_all(header::COOKIE)
        .iter()
        .filter_map(|value| value.to_str().ok());
    let mut cookies = values.flat_map(Cookie::split_parse).flatten();
    cookies.find(|cookie| cookie.name() == name)?.value_raw()
}

fn digest(purpose: &str, secret: &str) -> String {
    let hash = Sha256::new()
        .chain_update(purpose)
        .chain_update([0])
        .chain_update(secret)
        .finalize();
    hex::encode(hash)
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, header};

    use super::{cookie, form_token, set_form_cookie};

    #[test]
    fn cookies_are_found_among_others() {
        let mut headers = HeaderMap::new();
        headers.append(header::COOKIE, HeaderValue::from_static("a=1; b=2"));
        headers.append(header::COOKIE, HeaderValue::from_static("c=3=4"));
        assert_eq!(cookie(&headers, "b"), Some("2"));
        assert_eq!(cookie(&headers, "c"), Some("3=4"));
        assert_eq!(cookie(&headers, "d"), None);
    }

    #[test]
    fn cookies_are_out_of_reach_of_scripts_and_other_sites() {
        let header = set_form_cookie("x", true);
        let text = header.to_str().unwrap();
        assert!(
            text.contains("HttpOnly; SameSite=Lax") && text.ends_with("; Secure"),
            "{text}"
        );
        assert_ne!(form_token("a"), form_token("b"));
    }
}
