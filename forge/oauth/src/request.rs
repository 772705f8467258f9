//! The checks of an authorization request.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use runtime::Timestamp;
use sha2::{Digest, Sha256};
use url::Url;

use crate::client::Client;
use crate::error::ProtocolError;
use crate::limits::QUERY_BYTES;
use crate::parameters::Parameters;
use crate::scope::Scope;
use crate::{OauthModule, redirect_uri};

const PROMPTS: [&str; 4] = ["none", "login", "consent", "select_account"];

/// An authorization request whose client and redirect URI are valid, so that it may get a response.
#[derive(Debug)]
pub(crate) struct AuthorizationRequest {
    pub(crate) client: Client,
    pub(crate) redirect_uri: Url,
    pub(crate) parameters: Parameters,
}

impl AuthorizationRequest {
    /// Parses a query. Its errors are for the user: the browser must not be sent anywhere.
    pub(crate) async fn parse(module: &OauthModule, query: &[u8]) -> Result<Self, ProtocolError> {
        let parameters = Parameters::from_form(query)?;
        if parameters.to_query().len() > QUERY_BYTES {
            let message = format!("the parameters are longer than {QUERY_BYTES} bytes");
            return Err(ProtocolError::request(message));
        }
        let client = module.client(parameters.require("client_id")?).await?;
        let unknown = "no application has this client_id, or its owner is disabled";
        let client = client.ok_or_else(|| ProtocolError::request(unknown))?;
        let uri = match (parameters.get("redirect_uri"), client.only_redirect_uri()) {
            (None, Some(only)) => only,
            _ => parameters.require("redirect_uri")?,
        };
        let registered = Some(uri).filter(|uri| client.accepts_redirect_uri(uri));
        let Some(redirect_uri) = registered.and_then(|uri| redirect_uri::parse(uri).ok()) else {
            let message =
                "the redirect_uri is not one of those that the application has registered";
            return Err(ProtocolError::request(message));
        };
        Ok(Self {
            client,
            redirect_uri,
            parameters,
        })
    }

    /// Checks the remaining parameters, and returns the scope. Its errors are for the client.
    pub(crate) fn check(&self) -> Result<Scope, ProtocolError> {
        let get = |name| self.parameters.get(name);
        if get("response_type").is_some_and(|it| it != "code") {
            let message = "the response_type must be code";
            return Err(ProtocolError::new("unsupported_response_type", message));
        }
        if get("response_mode").is_some_and(|mode| mode != "query") {
            return Err(ProtocolError::request("the response_mode must be query"));
        }
        for (name, code) in [
            ("request", "request_not_supported"),
            ("request_uri", "request_uri_not_supported"),
        ] {
            if get(name).is_some() {
                return Err(ProtocolError::new(
                    code,
                    "request objects are not supported",
                ));
            }
        }
        if self.prompts().any(|prompt| !PROMPTS.contains(&prompt))
            || self.has_prompt("none") && self.prompts().count() > 1
        {
            let message = "the prompt must be none, or some of login, consent and select_account";
            return Err(ProtocolError::request(message));
        }
        if get("max_age").is_some() && self.max_age().is_none() {
            return Err(ProtocolError::request(
                "max_age must be a number of seconds",
            ));
        }
        self.check_challenge()?;
        let scope = get("scope").unwrap_or_default();
        match self.is_github() {
            true if scope.trim_matches([' ', ',']).is_empty() => {
                Scope::parse(crate::github_scope::BASE)
            }
            true => crate::github_scope::parse(scope),
            false => Scope::parse(scope),
        }
    }

    /// Returns whether the client was written for GitHub: it sends no `response_type`, or a scope that only GitHub has.
    pub(crate) fn is_github(&self) -> bool {
        self.parameters.get("response_type").is_none()
            || self
                .parameters
                .get("scope")
                .is_some_and(|it| Scope::parse(it).is_err())
    }

    fn check_challenge(&self) -> Result<(), ProtocolError> {
        let is_digest = |text| BASE64.decode(text).is_ok_and(|bytes| bytes.len() == 32);
        let get = |name| self.parameters.get(name);
        let problem = match (get("code_challenge"), get("code_challenge_method")) {
            (None, None) if self.client.is_confidential() => return Ok(()),
            (Some(challenge), Some("S256")) if is_digest(challenge) => return Ok(()),
            (None, None) => "a public client must use PKCE: send a code_challenge",
            (_, Some("S256")) => {
                "the code_challenge must be a SHA-256 in base64url without padding"
            }
            _ => "the code_challenge_method must be S256",
        };
        Err(ProtocolError::request(problem))
    }

    fn prompts(&self) -> impl Iterator<Item = &str> {
        (self.parameters.get("prompt").unwrap_or_default()).split_whitespace()
    }

    pub(crate) fn has_prompt(&self, prompt: &str) -> bool {
        self.prompts().any(|given| given == prompt)
    }

    fn max_age(&self) -> Option<Duration> {
        let seconds: u32 = self.parameters.get("max_age")?.parse().ok()?;
        Some(Duration::from_secs(seconds.into()))
    }

    /// Returns whether the client asks for a more recent sign-in than the session's.
    pub(crate) fn needs_new_sign_in(&self, signed_in: Timestamp, now: Timestamp) -> bool {
        self.has_prompt("login") || self.max_age().is_some_and(|age| signed_in.plus(age) <= now)
    }

    /// Returns the query with which the request resumes after the user has signed in.
    pub(crate) fn query_after_sign_in(&self) -> String {
        let prompts = Vec::from_iter(self.prompts().filter(|prompt| *prompt != "login"));
        let parameters = self.parameters.with("prompt", &prompts.join(" "));
        parameters.with("max_age", "").to_query()
    }

    /// Returns the address that brings a code or an error to the client.
    pub(crate) fn response(&self, issuer: &str, result: Result<&str, &ProtocolError>) -> Url {
        let mut url = self.redirect_uri.clone();
        let mut pairs = match result {
            Ok(code) => vec![("code", code)],
            Err(error) => vec![
                ("error", error.code),
                ("error_description", &error.description),
            ],
        };
        pairs.extend(self.parameters.get("state").map(|state| ("state", state)));
        pairs.push(("iss", issuer));
        url.query_pairs_mut().extend_pairs(pairs);
        url
    }
}

/// Checks a PKCE verifier against the challenge of the authorization request (RFC 7636). A verifier
/// without a challenge means that the challenge was removed on the way.
pub(crate) fn check_verifier(
    challenge: Option<&str>,
    verifier: Option<&str>,
) -> Result<(), ProtocolError> {
    Err(ProtocolError::grant(match (challenge, verifier) {
        (None, None) => return Ok(()),
        (None, Some(_)) => "the authorization request had no code_challenge",
        (Some(_), None) => "the code_verifier is missing",
        (_, Some(verifier)) if !(43..=128).contains(&verifier.len()) => {
            "a code_verifier has 43 to 128 characters"
        }
        (Some(challenge), Some(verifier))
            if BASE64.encode(Sha256::digest(verifier)) == challenge =>
        {
            return Ok(());
        }
        _ => "the code_verifier does not match the code_challenge",
    }))
}
