//! OAuth's authorization code flow with PKCE, by which a user lets this forge read a source.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::{HeaderValue, Method, header};
use platform_outbound::{HttpClient, Password, Url};
use runtime::Runtime;
use sha2::{Digest, Sha256};

use crate::client::Client;
use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::{Credentials, Service};

/// An OAuth application that is registered at a source.
#[derive(Clone, Debug)]
pub struct Application {
    /// The kind of the source.
    pub service: Service,
    /// The address of the source's front page, with a slash at its end.
    pub url: Url,
    /// The application's id.
    pub client_id: String,
    /// The application's secret.
    pub client_secret: Password,
    /// The scopes to ask for, in place of the service's defaults.
    pub scopes: Option<String>,
}

impl Application {
    /// Returns the paths for authorization and for tokens, and the scopes that an import needs.
    fn protocol(&self) -> (&'static str, &'static str, &'static str) {
        let (authorize, token) = ("login/oauth/authorize", "login/oauth/access_token");
        match self.service {
            Service::GitHub => (authorize, token, "repo read:packages"),
            Service::Gitea => (
                authorize,
                token,
                "read:repository read:issue read:organization read:user read:package",
            ),
            Service::GitLab => (
                "oauth/authorize",
                "oauth/token",
                "read_api read_repository read_registry",
            ),
            // The scopes are a setting of the application.
            Service::Bitbucket => ("site/oauth2/authorize", "site/oauth2/access_token", ""),
        }
    }

    /// Returns whether an address is on the application's server, which alone may get its tokens.
    pub fn covers(&self, address: &str) -> bool {
        let url = Url::parse(&format!("{}/", address.trim()));
        url.is_ok_and(|url| url.as_str().starts_with(self.url.as_str()))
    }

    /// Returns the address of the consent page.
    pub fn authorization_url(&self, redirect: &str, state: &str, verifier: &str) -> String {
        let (path, _, scopes) = self.protocol();
        let scopes = self.scopes.as_deref().unwrap_or(scopes);
        let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(verifier));
        let query = form_urlencoded::Serializer::new(String::new())
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.client_id)
            .append_pair("redirect_uri", redirect)
            .append_pair("state", state)
            .append_pair("code_challenge", &challenge)
            .append_pair("code_challenge_method", "S256")
            .extend_pairs((!scopes.is_empty()).then_some(("scope", scopes)))
            .finish();
        format!("{}{path}?{query}", self.url)
    }

    /// Exchanges the code of a callback for a token.
    #[boxed::future]
    pub async fn redeem(
        &self,
        (http, runtime): (HttpClient, Runtime),
        redirect: &str,
        code: &str,
        verifier: &str,
    ) -> Result<Credentials> {
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect),
            ("code_verifier", verifier),
        ];
        self.request_token(http, runtime, &grant).await
    }

    /// Exchanges a refresh token for a new token. The source may then refuse both old ones.
    #[boxed::future]
    pub async fn refresh(
        &self,
        (http, runtime): (HttpClient, Runtime),
        token: &str,
    ) -> Result<Credentials> {
        let grant = [("grant_type", "refresh_token"), ("refresh_token", token)];
        let mut credentials = self.request_token(http, runtime, &grant).await?;
        if credentials.refresh_token.is_empty() {
            token.clone_into(&mut credentials.refresh_token);
        }
        Ok(credentials)
    }

    fn form(&self, grant: &[(&str, &str)]) -> String {
        let client = [
            ("client_id", self.client_id.as_str()),
            ("client_secret", self.client_secret.0.as_str()),
        ];
        let is_in_form = self.service != Service::Bitbucket;
        form_urlencoded::Serializer::new(String::new())
            .extend_pairs(grant)
            .extend_pairs(client.iter().filter(|_| is_in_form))
            .finish()
    }

    async fn request_token(
        &self,
        http: HttpClient,
        runtime: Runtime,
        grant: &[(&str, &str)],
    ) -> Result<Credentials> {
        let now = runtime.clock.now();
        let pair = STANDARD.encode(format!("{}:{}", self.client_id, self.client_secret.0));
        let basic = (self.service == Service::Bitbucket).then(|| format!("Basic {pair}"));
        let client = Client::new(http, runtime, basic, None)?;
        let mut request = client.json_request(&format!("{}{}", self.url, self.protocol().1))?;
        (request.method, request.max_redirects) = (Method::POST, 0);
        request.body = self.form(grant).into();
        let form = HeaderValue::from_static("application/x-www-form-urlencoded");
        request.headers.insert(header::CONTENT_TYPE, form);
        let (json, _) = client.read_json(request).await?;
        let secret = json.text("/access_token");
        // GitHub reports errors with the status 200.
        if secret.is_empty() {
            let cause = json.first_text(&["/error_description", "/error"]);
            let message = format!("the source issued no token: {cause:.300}");
            return Err(SourceError::Refused(message));
        }
        let seconds = json["expires_in"].as_u64().filter(|it| *it < 1 << 32);
        Ok(Credentials {
            secret,
            refresh_token: json.text("/refresh_token"),
            expires: seconds.map(|it| now.plus(Duration::from_secs(it))),
            ..Credentials::default()
        })
    }
}
