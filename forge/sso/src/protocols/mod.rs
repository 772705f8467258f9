//! The clients of identity providers. They know nothing of accounts.

mod entra;
mod github;
pub(crate) mod http;
mod id_token;
pub(crate) mod ldap;
pub(crate) mod oauth;
mod oidc;
pub(crate) mod saml;
