//! Secrets that stand for an account: access tokens, which people make and
//! name, and sessions of the web pages.
//!
//! A secret is shown once and kept only as its SHA-256. Last-used times are
//! summed in memory and written in batches: no read writes a fact.
//!
//! Not here: what a scope allows (`permissions`).

mod age;
mod authenticate;
mod create;
mod delegated;
mod expiry;
mod job;
mod job_origin;
mod list;
mod package_scope;
mod permission;
mod reach;
mod revoke;
mod scope;
mod secret;
mod service;
mod service_account;
mod session;
mod token;

pub(crate) use age::AGE_LIMITS;
pub use age::AgedToken;
pub(crate) use age::accepts_token_age;
pub use authenticate::{AuthenticateError, Authenticated};
pub use create::{CreateTokenError, NewToken};
pub use expiry::{ExpiringToken, ExpiryWarning};
pub use job::{ACTIONS_ACCOUNT, ACTIONS_NAME, JobGrant};
pub use job_origin::JobOrigin;
pub use package_scope::PackageScope;
pub use permission::TokenPermission;
pub use revoke::RevokeTokenError;
pub use scope::{Category, Level, MAX_REPOSITORIES, ScopeError, Scopes};
pub use secret::TokenSecret;
pub use service::Tokens;
pub(crate) use service_account::SERVICE_TOKENS;
pub use session::SessionInfo;
pub use token::Token;
