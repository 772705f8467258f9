//! Clients as the protocol sees them: registered applications, and the built-in ones.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use platform_db::{DbError, Guard, Statement, sql};
use serde::Deserialize;

use crate::limits::{ACCESS_TOKEN_LIFE, LONG_TOKEN_LIFE};
use crate::{OauthModule, redirect_uri, secret};

/// The id that `gh` sends to every host. It has no redirect URI, and so only the device flow.
pub(crate) const GITHUB_CLI: &str = "178c6fc778ccc68e1d6a";

/// The start of the id of a client that registered itself. The rest encodes its name and its redirect URIs.
const REGISTERED: &str = "self.";
const REGISTERED_ID_BYTES: usize = 600;
const REGISTERED_NAME_CHARS: usize = 60;

/// Public clients whose programs come with these ids.
const BUILT_IN: [(&str, &str); 4] = [
    (
        "a4792ccc-144e-407e-86c9-5e7d8d9c3269",
        "git-credential-oauth",
    ),
    (
        "e90ee53c-94e2-48ac-9358-a874fb9e0662",
        "Git Credential Manager",
    ),
    ("d57cb8c4-630c-4168-8324-ec79935e18d4", "tea"),
    (GITHUB_CLI, "GitHub CLI"),
];

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Client {
    pub(crate) id: String,
    pub(crate) name: String,
    /// The name of the account that registered it; `None` if it is built in.
    pub(crate) owner: Option<String>,
    redirect_uris: String,
    secret_hash: Option<String>,
    skips_consent: bool,
}

impl Client {
    /// Creates a public client from its own description.
    pub(crate) fn register(name: &str, redirect_uris: &[String]) -> Option<Self> {
        let name = String::from_iter(
            name.chars()
                .filter(|it| it.is_alphanumeric() || " .-_()".contains(*it))
                .take(REGISTERED_NAME_CHARS),
        );
        let is_native =
            !redirect_uris.is_empty() && redirect_uris.iter().all(|it| redirect_uri::is_native(it));
        let redirect_uris = redirect_uris.join("\n");
        let id = format!(
            "{REGISTERED}{}",
            URL_SAFE_NO_PAD.encode(format!("{name}\n{redirect_uris}"))
        );
        (is_native && id.len() <= REGISTERED_ID_BYTES).then(|| Self {
            id,
            name: format!("{name} (unverified)"),
            owner: None,
            redirect_uris,
            secret_hash: None,
            skips_consent: false,
        })
    }

    /// Returns a client that needs no row: a built-in one, or one that registered itself.
    pub(crate) fn built_in(id: &str) -> Option<Self> {
        if let Some(encoded) = id.strip_prefix(REGISTERED) {
            let text = String::from_utf8(URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()?;
            let (name, uris) = text.split_once('\n')?;
            return Self::register(name, &Vec::from_iter(uris.lines().map(str::to_owned)))
                .filter(|it| it.id == id);
        }
        let (id, name) = BUILT_IN.into_iter().find(|(known, _)| *known == id)?;
        Some(Self {
            id: id.to_owned(),
            name: name.to_owned(),
            owner: None,
            redirect_uris: match id {
                GITHUB_CLI => String::new(),
                _ => "http://127.0.0.1/".to_owned(),
            },
            secret_hash: None,
            skips_consent: false,
        })
    }

    /// Returns whether the client cannot refresh a token.
    pub(crate) fn has_long_lived_tokens(&self) -> bool {
        self.id == GITHUB_CLI
    }

    pub(crate) fn access_token_life(&self) -> Duration {
        match self.has_long_lived_tokens() {
            true => LONG_TOKEN_LIFE,
            false => ACCESS_TOKEN_LIFE,
        }
    }

    pub(crate) fn is_confidential(&self) -> bool {
        self.secret_hash.is_some()
    }

    /// Returns whether an earlier grant spares the user the question. Any program can use the id of
    /// a public client, so by default it does not there (RFC 8252, section 8.6).
    pub(crate) fn may_reuse_grant(&self) -> bool {
        self.is_confidential() || self.skips_consent
    }

    /// Returns whether it may use the device flow. That flow has no redirect URI, so without a secret
    /// anyone could ask for tokens under the name of a registered application.
    pub(crate) fn may_use_device_flow(&self) -> bool {
        self.is_confidential() || self.owner.is_none() && !self.id.starts_with(REGISTERED)
    }

    /// Returns whether a secret is right. A public client has none to check.
    pub(crate) fn accepts_secret(&self, given: &str) -> bool {
        let is_right = |stored: &String| *stored == secret::hash(given);
        self.secret_hash.as_ref().is_none_or(is_right)
    }

    pub(crate) fn accepts_redirect_uri(&self, requested: &str) -> bool {
        self.redirect_uris.lines().any(|registered| {
            registered == requested
                || !self.is_confidential()
                    && redirect_uri::is_same_on_loopback(registered, requested)
        })
    }

    /// Returns the redirect URI of a request that names none, if there is no choice.
    pub(crate) fn only_redirect_uri(&self) -> Option<&str> {
        Some(self.redirect_uris.as_str()).filter(|uris| !uris.contains('\n'))
    }

    /// Returns a statement that fails its batch if the application was deleted meanwhile.
    pub(crate) fn exists(&self) -> Option<Statement> {
        let query = "SELECT id FROM oauth_applications WHERE client_id = $1";
        let guard = || sql!(query, self.id).guarded(Guard::Rows(1));
        self.owner.is_some().then(guard)
    }
}

impl OauthModule {
    /// Returns a client, unless its owner is disabled.
    pub(crate) async fn client(&self, id: &str) -> Result<Option<Client>, DbError> {
        if let Some(client) = Client::built_in(id) {
            return Ok(Some(client));
        }
        let query = "SELECT a.client_id AS id, a.name, u.name AS owner, a.redirect_uris, \
                     a.secret_hash, a.skips_consent \
                     FROM oauth_applications a JOIN users u ON u.id = a.owner_id \
                     WHERE a.client_id = $1 AND u.is_active = 1";
        self.db.fetch_optional(sql!(query, id)).await
    }
}
