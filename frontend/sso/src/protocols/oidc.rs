//! OpenID Connect: discovery, and the identity in an ID token.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use openidconnect::core::{CoreIdTokenVerifier, CoreJwsSigningAlgorithm, CoreTokenResponse};
use openidconnect::{Nonce, OAuth2TokenResponse, TokenResponse};
use serde_json::Value;

use crate::config::ProviderType;
use crate::error::SsoError;
use crate::identity::Identity;
use crate::protocols::http::below;
use crate::protocols::oauth::{Endpoints, OAuth};

/// The accepted signatures: those with a public key.
const ALGORITHMS: [CoreJwsSigningAlgorithm; 9] = [
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha256,
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha384,
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha512,
    CoreJwsSigningAlgorithm::RsaSsaPssSha256,
    CoreJwsSigningAlgorithm::RsaSsaPssSha384,
    CoreJwsSigningAlgorithm::RsaSsaPssSha512,
    CoreJwsSigningAlgorithm::EcdsaP256Sha256,
    CoreJwsSigningAlgorithm::EcdsaP384Sha384,
    CoreJwsSigningAlgorithm::EdDsa,
];

pub(super) async fn discover(oauth: &OAuth) -> Result<Endpoints, SsoError> {
    let url = below(&oauth.url, ".well-known/openid-configuration");
    let document = oauth.http.document(&url).await?;
    let endpoints: Endpoints =
        serde_json::from_str(&document).map_err(SsoError::provider(url.path()))?;
    let stated = endpoints.issuer.as_str();
    match stated.trim_end_matches('/') == oauth.url.as_str().trim_end_matches('/') {
        true => Ok(endpoints),
        false => Err(SsoError::Provider(format!(
            "the provider calls itself {stated}: set its url to that"
        ))),
    }
}

pub(super) async fn identity(
    oauth: &OAuth,
    endpoints: &Endpoints,
    tokens: &CoreTokenResponse,
    nonce: &str,
) -> Result<Identity, SsoError> {
    let config = &oauth.config;
    let claims = verified_claims(oauth, endpoints, tokens, nonce).await?;
    let email = config.email_attribute.as_deref().unwrap_or("email");
    let groups = config.groups_attribute.as_deref().unwrap_or("groups");
    if config.uses_groups() && claims["_claim_names"].get(groups).is_some() {
        let reason = "the user has too many groups for a token: send only this application's";
        return Err(SsoError::Provider(reason.to_owned()));
    }
    let mut sources = vec![claims];
    let lacks = |name| claim(&sources[0], name).is_none();
    // Older releases of GitLab leave the names out of the token.
    let is_gitlab = config.kind == ProviderType::Gitlab;
    let is_incomplete = is_gitlab || lacks(email) || (config.uses_groups() && lacks(groups));
    if let Some(url) = endpoints
        .userinfo_endpoint
        .as_ref()
        .filter(|_| is_incomplete)
    {
        let token = tokens.access_token().secret();
        let info: Value = oauth.http.json(url, Some(token)).await?;
        if info["sub"] != sources[0]["sub"] {
            let reason = "the user information is about another user";
            return Err(SsoError::Provider(reason.to_owned()));
        }
        sources.push(info);
    }
    let find = |name: &str| sources.iter().find_map(|source| claim(source, name));
    let text = |name: &str| find(name).and_then(Value::as_str).unwrap_or_default();
    // The flag is about the claim `email` of the same document.
    let confirms = |source: &Value| {
        let flag = &source["email_verified"];
        source["email"] == text(email) && (flag == true || flag == "true")
    };
    let groups = match find(groups) {
        Some(Value::Array(groups)) => groups.iter().filter_map(Value::as_str).collect(),
        group => Vec::from_iter(group.and_then(Value::as_str)),
    };
    let login = config.login_attribute.as_deref();
    Ok(Identity {
        issuer: endpoints.issuer.as_str().to_owned(),
        subject: text("sub").to_owned(),
        login: text(login.unwrap_or("preferred_username")).to_owned(),
        full_name: text(config.name_attribute.as_deref().unwrap_or("name")).to_owned(),
        email: text(email).to_owned(),
        is_email_verified: sources.iter().any(confirms),
        is_email_disclaimed: find("email_verified")
            .is_some_and(|flag| *flag == false || *flag == "false"),
        // A private Google account can keep a company's address after its user has left.
        domain: (config.kind == ProviderType::Google).then(|| text("hd").to_owned()),
        groups: groups.into_iter().map(str::to_owned).collect(),
    })
}

/// Verifies the ID token's signature, issuer, audience, expiry and nonce, and returns its claims.
async fn verified_claims(
    oauth: &OAuth,
    endpoints: &Endpoints,
    tokens: &CoreTokenResponse,
    nonce: &str,
) -> Result<Value, SsoError> {
    let missing = |what: &str| SsoError::Provider(format!("the provider sent no {what}"));
    let token = tokens.id_token().ok_or_else(|| missing("ID token"))?;
    let url = endpoints.jwks_uri.as_ref().ok_or_else(|| missing("keys"))?;
    let keys = oauth.http.json(url, None).await?;
    let (id, issuer) = (oauth.client_id.clone(), endpoints.issuer.clone());
    // Some providers add audiences. The token came straight from the token endpoint.
    let verifier = CoreIdTokenVerifier::new_public_client(id, issuer, keys)
        .set_allowed_algs(ALGORITHMS)
        .set_other_audience_verifier_fn(|_| true);
    let verified = token.claims(&verifier, &Nonce::new(nonce.to_owned()));
    verified.map_err(SsoError::provider("the ID token is invalid"))?;
    let token = token.to_string();
    let payload = URL_SAFE_NO_PAD.decode(token.split('.').nth(1).unwrap_or_default());
    let payload = payload.map_err(SsoError::provider("the ID token"))?;
    serde_json::from_slice(&payload).map_err(SsoError::provider("the ID token"))
}

/// Returns a claim by its name, or a nested one by a path such as `realm_access.roles`.
fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    let nested = || {
        name.split('.')
            .try_fold(claims, |value, key| value.get(key))
    };
    claims.get(name).or_else(nested).filter(|it| !it.is_null())
}
