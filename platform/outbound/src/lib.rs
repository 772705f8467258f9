//! Outbound calls: HTTP requests, and mail over SMTP.
//!
//! Every request to an address that a user chose goes through [`HttpClient`]. It refuses addresses
//! that are not public, after DNS and after each redirect, unless `outbound.allow` lists them.
//!
//! A [`Mailer`] makes one delivery attempt. Callers send from a job, which supplies the retries.

mod client;
mod config;
mod mailer;
mod oauth;

pub use client::{
    DEFAULT_PAUSE, HttpClient, HttpError, HttpRequest, HttpResponse, Networks, OutboundConfig,
    OutboundConfigError, Proxies, RefusedAddress, Retries, Transient, TransientKind, quota_reset,
};
pub use config::{Encryption, MailConfig, MailConfigError, OauthConfig, Password};
pub use mailer::{Mail, Mailer, SendError};
pub use oauth::TokenError;
pub use retry::RetryPolicy;
pub use url::Url;
