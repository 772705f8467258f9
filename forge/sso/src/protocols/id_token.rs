//! The verification of an ID token.

use platform_jwt::signed_claims;
use serde_json::Value;

use crate::config::ProviderType;
use crate::error::SsoError;
use crate::protocols::oauth::{Endpoints, OAuth};

/// Google's tokens may name it without the scheme.
const GOOGLE: &str = "accounts.google.com";

/// Verifies the token's signature, issuer, audience, expiry and nonce, and returns its claims.
pub(super) async fn verify(
    oauth: &OAuth,
    endpoints: &Endpoints,
    token: Option<&str>,
    nonce: &str,
) -> Result<Value, SsoError> {
    let missing = |what: &str| SsoError::Provider(format!("the provider sent no {what}"));
    let invalid = |reason| SsoError::Provider(format!("the ID token is invalid: {reason}"));
    let token = token.ok_or_else(|| missing("ID token"))?;
    let url = endpoints.jwks_uri.as_ref().ok_or_else(|| missing("keys"))?;
    let keys = oauth.http.json(url, None).await?;
    let claims = signed_claims(token, &keys).map_err(invalid)?;
    check_claims(oauth, endpoints.issuer.as_str(), &claims, nonce).map_err(invalid)?;
    Ok(claims)
}

fn check_claims(oauth: &OAuth, issuer: &str, claims: &Value, nonce: &str) -> Result<(), String> {
    let (stated, client) = (&claims["iss"], oauth.client_id.as_str());
    let is_google = issuer.strip_prefix("https://") == Some(GOOGLE)
        || oauth.config.kind == ProviderType::Google;
    if !(stated == issuer || (is_google && stated == GOOGLE)) {
        return Err(format!("its issuer is {stated}, not {issuer}"));
    }
    // Some providers add audiences. The token came straight from the token endpoint.
    let is_audience = match &claims["aud"] {
        Value::Array(audiences) => audiences.iter().any(|it| it == client),
        audience => audience == client,
    };
    if !is_audience {
        return Err("it is for another client".to_owned());
    }
    let (expiry, now) = (&claims["exp"], oauth.http.runtime.clock.now().seconds());
    let expiry = expiry.as_f64().or_else(|| expiry.as_str()?.parse().ok());
    if !expiry.is_some_and(|expiry| (now as f64) < expiry) {
        return Err("it has expired: compare the clocks of the two servers".to_owned());
    }
    match claims["nonce"] == nonce {
        true => Ok(()),
        false => Err("it belongs to another sign-in".to_owned()),
    }
}
