//! The authorization code flow with PKCE, which OpenID Connect and GitHub share.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use frontend_ui::format::encode_query;
use http::{StatusCode, header};
use openidconnect::core::{CoreAuthenticationFlow, CoreClient, CoreJsonWebKeySet};
use openidconnect::{
    AuthUrl, ClientId, CsrfToken, IssuerUrl, Nonce, PkceCodeChallenge, RedirectUrl, Scope,
};
use platform_outbound::Url;
use serde::Deserialize;
use serde_json::Value;

use crate::attempt::Challenge;
use crate::config::{ClientAuthMethod, ProviderConfig, ProviderType, required};
use crate::error::SsoError;
use crate::identity::Identity;
use crate::protocols::http::{ProviderHttp, parse_url};
use crate::protocols::{github, oidc};
use crate::trace::hide;

#[derive(Debug)]
pub(crate) struct OAuth {
    pub(super) http: ProviderHttp,
    pub(super) config: ProviderConfig,
    /// The issuer, or GitHub's web address.
    pub(super) url: Url,
    pub(super) client_id: ClientId,
}

/// A provider's addresses, named as in OpenID Connect Discovery.
#[derive(Debug, Deserialize)]
pub(super) struct Endpoints {
    pub(super) issuer: IssuerUrl,
    pub(super) authorization_endpoint: AuthUrl,
    pub(super) token_endpoint: Url,
    pub(super) jwks_uri: Option<Url>,
    pub(super) userinfo_endpoint: Option<Url>,
    #[serde(default)]
    pub(super) token_endpoint_auth_methods_supported: Vec<String>,
    /// The host of Microsoft Graph, if the provider is Entra ID.
    pub(super) msgraph_host: Option<String>,
}

/// The required fields of the token endpoint's response. The library's type would also parse the
/// rest, and refuse it for a lifetime in text, as Entra ID's first version writes it.
#[derive(Deserialize)]
pub(super) struct Tokens {
    pub(super) access_token: String,
    pub(super) id_token: Option<String>,
}

impl OAuth {
    pub(crate) fn new(config: &ProviderConfig, http: ProviderHttp) -> Result<Self, String> {
        let default = match config.kind {
            ProviderType::Github => Some("https://github.com"),
            ProviderType::Gitlab => Some("https://gitlab.com"),
            ProviderType::Google => Some("https://accounts.google.com"),
            _ => None,
        };
        let secret = config.client_secret.as_ref().map(|it| it.0.as_str());
        required("client_secret", secret)?;
        Ok(Self {
            http,
            url: parse_url(required("url", config.url.as_deref().or(default))?)?,
            client_id: ClientId::new(required("client_id", config.client_id.as_deref())?.into()),
            config: config.clone(),
        })
    }

    /// Returns the address to which the browser is sent.
    pub(crate) async fn start(&self, callback: &str) -> Result<(String, Challenge), SsoError> {
        let (endpoints, keys) = (self.endpoints().await?, CoreJsonWebKeySet::default());
        let callback = RedirectUrl::new(callback.to_owned());
        let client = CoreClient::new(self.client_id.clone(), endpoints.issuer, keys)
            .disable_openid_scope()
            .set_auth_uri(endpoints.authorization_endpoint)
            .set_redirect_uri(callback.map_err(SsoError::provider("the callback address"))?);
        let standard: &[&str] = match (self.config.kind, self.config.uses_groups()) {
            (ProviderType::Github, true) => &["user:email", "read:org"],
            (ProviderType::Github, false) => &["user:email"],
            _ => &["openid", "profile", "email"],
        };
        let extra = self.config.scopes.iter().flatten().cloned();
        let scopes = standard.iter().map(|it| (*it).to_owned()).chain(extra);
        let (code_challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let flow = CoreAuthenticationFlow::AuthorizationCode;
        let (mut url, state, nonce) = client
            .authorize_url(flow, CsrfToken::new_random, Nonce::new_random)
            .add_scopes(scopes.map(Scope::new))
            .set_pkce_challenge(code_challenge)
            .url();
        let parameters = self.config.authorization_parameters.iter().flatten();
        url.query_pairs_mut().extend_pairs(parameters);
        let challenge = Challenge {
            id: state.secret().clone(),
            nonce: nonce.secret().clone(),
            verifier: verifier.secret().clone(),
        };
        Ok((url.into(), challenge))
    }

    /// Exchanges the code that the browser brought back for its user's identity.
    pub(crate) async fn finish(
        &self,
        callback: &str,
        code: String,
        challenge: &Challenge,
    ) -> Result<Identity, SsoError> {
        let endpoints = self.endpoints().await?;
        let tokens = self
            .exchange(&endpoints, callback, &code, challenge)
            .await?;
        match self.config.kind {
            ProviderType::Github => github::identity(self, &tokens.access_token).await,
            _ => oidc::identity(self, &endpoints, &tokens, &challenge.nonce).await,
        }
    }

    /// Checks that the provider describes itself.
    pub(crate) async fn check(&self) -> Result<(), SsoError> {
        self.endpoints().await.map(drop)
    }

    async fn endpoints(&self) -> Result<Endpoints, SsoError> {
        match self.config.kind {
            ProviderType::Github => Ok(github::endpoints(&self.url)),
            _ => oidc::discover(self).await,
        }
    }

    pub(super) fn secret(&self) -> &str {
        let secret = self.config.client_secret.as_ref();
        secret.map_or("", |secret| secret.0.trim())
    }

    /// Returns the ways to send the secret, in the order in which they are tried. Discovery lists
    /// those of all clients, and some servers accept only one for each.
    fn auth_methods(&self, endpoints: &Endpoints) -> Vec<ClientAuthMethod> {
        use ClientAuthMethod::{ClientSecretBasic, ClientSecretPost};
        let offered = &endpoints.token_endpoint_auth_methods_supported;
        let offers = |name: &str| offered.iter().any(|it| it == name);
        let offered = (offers("client_secret_post"), offers("client_secret_basic"));
        match (self.config.client_auth_method, offered) {
            (Some(method), _) => vec![method],
            // Basic is the standard's default, but servers disagree on how secrets are encoded in it.
            (None, (true, true)) => vec![ClientSecretPost, ClientSecretBasic],
            (None, (true, false)) => vec![ClientSecretPost],
            (None, (false, true)) => vec![ClientSecretBasic],
            (None, (false, false)) => vec![ClientSecretBasic, ClientSecretPost],
        }
    }

    async fn exchange(
        &self,
        endpoints: &Endpoints,
        callback: &str,
        code: &str,
        challenge: &Challenge,
    ) -> Result<Tokens, SsoError> {
        let fields = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("code_verifier", &challenge.verifier),
            ("redirect_uri", callback),
        ];
        let mut reasons = Vec::new();
        for method in self.auth_methods(endpoints) {
            let url = &endpoints.token_endpoint;
            let (status, body) = self.request_tokens(url, &fields, method).await?;
            let body: Value = serde_json::from_slice(&body).unwrap_or_default();
            if let (true, Ok(tokens)) = (status.is_success(), Tokens::deserialize(&body)) {
                return Ok(tokens);
            }
            // GitHub reports errors with status 200.
            let error = body["error"].as_str();
            let parts = [error, body["error_description"].as_str()];
            reasons.push(
                match Vec::from_iter(parts.into_iter().flatten()).join(": ") {
                    reason if reason.is_empty() => format!("status {status} without a token"),
                    reason => hide(&reason, &[self.secret(), code, &challenge.verifier]),
                },
            );
            // A server that does not accept the client leaves the code unused.
            let is_about_client = matches!(error, Some("invalid_client" | "unauthorized_client"));
            if !is_about_client && status != StatusCode::UNAUTHORIZED {
                break;
            }
        }
        reasons.dedup();
        let reasons = reasons.join("; then ");
        Err(SsoError::Provider(format!(
            "the code was refused: {reasons}"
        )))
    }

    async fn request_tokens(
        &self,
        url: &Url,
        fields: &[(&str, &str)],
        method: ClientAuthMethod,
    ) -> Result<(StatusCode, Vec<u8>), SsoError> {
        let (id, secret) = (self.client_id.as_str(), self.secret());
        let credentials = format!("{}:{}", encode_query(id), encode_query(secret));
        let basic = format!("Basic {}", STANDARD.encode(credentials));
        let mut fields = fields.to_vec();
        let mut headers = vec![
            (header::ACCEPT, "application/json"),
            (header::CONTENT_TYPE, "application/x-www-form-urlencoded"),
        ];
        match method {
            ClientAuthMethod::ClientSecretBasic => headers.push((header::AUTHORIZATION, &basic)),
            ClientAuthMethod::ClientSecretPost => {
                fields.extend([("client_id", id), ("client_secret", secret)]);
            }
        }
        let body = serde_html_form::to_string(&fields);
        let body = body.map_err(SsoError::provider("the token request"))?;
        self.http.post(url, &headers, body).await
    }
}
