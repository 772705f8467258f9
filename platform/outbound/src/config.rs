//! The `[mail]` settings.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use serde::Deserialize;

use crate::{OutboundConfig, OutboundConfigError};

/// The SMTP server through which mail is sent. Without a host, mail is off.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MailConfig {
    /// The server's host name or address.
    pub host: Option<String>,
    /// The server's port; by default the usual one for `encryption`.
    pub port: Option<u16>,
    /// How the connection is encrypted.
    pub encryption: Encryption,
    /// A PEM file with certificate authorities to trust besides the system's.
    pub ca_file: Option<PathBuf>,
    /// The user name, if the server needs authentication.
    pub user: Option<String>,
    /// The user's password.
    pub password: Option<Password>,
    /// A file with the password. The program that loads the settings reads it into `password`.
    pub password_file: Option<PathBuf>,
    /// The source of the access tokens that take the place of a password.
    pub oauth: Option<OauthConfig>,
    /// The sender, such as `DevFlow Code <code@example.org>`.
    pub from: Option<String>,
    /// The time limit of one delivery attempt.
    #[serde(with = "humantime_serde")]
    pub timeout: Duration,
    /// The private networks in which the server may be. It is set for a host that comes from the stored settings.
    #[serde(skip)]
    pub allow: Option<crate::Networks>,
}

impl Default for MailConfig {
    fn default() -> Self {
        Self {
            host: None,
            port: None,
            encryption: Encryption::StartTls,
            ca_file: None,
            user: None,
            password: None,
            password_file: None,
            oauth: None,
            from: None,
            timeout: Duration::from_secs(30),
            allow: None,
        }
    }
}

/// The OAuth 2 client that gets access tokens for `AUTH XOAUTH2`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OauthConfig {
    /// The provider's token endpoint.
    pub token_url: String,
    /// The client's id.
    pub client_id: String,
    /// The client's secret.
    pub client_secret: Option<Password>,
    /// A file with the secret. The program that loads the settings reads it into `client_secret`.
    pub client_secret_file: Option<PathBuf>,
    /// A user's refresh token. Without one, the client credentials grant is used.
    pub refresh_token: Option<Password>,
    /// A file with the token. The program that loads the settings reads it into `refresh_token`.
    pub refresh_token_file: Option<PathBuf>,
    /// The scopes to request, separated by spaces.
    pub scope: Option<String>,
    /// The settings for calling the endpoint. The program that loads the settings fills them in.
    #[serde(skip)]
    pub outbound: OutboundConfig,
}

/// The encryption of an SMTP connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Encryption {
    /// TLS from the first byte.
    Tls,
    /// An upgrade with `STARTTLS`. Nothing is sent to a server that does not offer it.
    StartTls,
    /// No encryption.
    None,
}

impl Encryption {
    pub(crate) fn default_port(self) -> u16 {
        match self {
            Self::Tls => 465,
            Self::StartTls => 587,
            Self::None => 25,
        }
    }
}

impl TryFrom<String> for Encryption {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.trim().to_ascii_lowercase().as_str() {
            "tls" => Ok(Self::Tls),
            "starttls" => Ok(Self::StartTls),
            "none" => Ok(Self::None),
            _ => Err("expected starttls, tls or none"),
        }
    }
}

/// A password that `Debug` does not print.
#[derive(Clone, Deserialize)]
#[serde(transparent)]
pub struct Password(pub String);

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password(…)")
    }
}

/// The reason why the `[mail]` settings are invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MailConfigError {
    /// Other settings are given without a host.
    #[error("set mail.host, or remove the other mail settings")]
    NoHost,
    /// The host has a scheme, a port or other stray characters.
    #[error("mail.host {0:?}: use the form smtp.example.org, and set the port with mail.port")]
    Host(String),
    /// The sender is missing or malformed.
    #[error("set mail.from in the form code@example.org or \"DevFlow Code <code@example.org>\"")]
    Sender,
    /// Only one of user name and password is given.
    #[error("set both mail.user and mail.password (or mail.password_file), or neither")]
    Credentials,
    /// OAuth lacks the mailbox, or is combined with a password.
    #[error("with mail.oauth, set mail.user to the mailbox's address and remove mail.password")]
    OauthUser,
    /// The token endpoint is missing, malformed or unencrypted.
    #[error("set mail.oauth.token_url to the https address of the provider's token endpoint")]
    TokenUrl,
    /// The OAuth client has no id, or nothing to authenticate with.
    #[error(
        "set mail.oauth.client_id, and mail.oauth.client_secret or mail.oauth.refresh_token (or their files)"
    )]
    OauthClient,
    /// The client for the token endpoint could not be created.
    #[error(transparent)]
    Outbound(#[from] OutboundConfigError),
    /// The time limit is zero.
    #[error("mail.timeout must be more than 0")]
    Timeout,
    /// The certificate authorities could not be loaded.
    #[error("load the certificate authorities for mail (mail.ca_file): {0}")]
    Authorities(String),
}
