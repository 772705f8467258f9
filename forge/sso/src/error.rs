//! The reasons why a sign-in fails.

use std::error::Error;

use frontend_core::error::error_chain;
use platform_db::DbError;

/// Why a sign-in or a link failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SsoError {
    /// The provider could not be reached, or its response is invalid.
    #[error("{0}")]
    Provider(String),
    /// The provider vouches for the user, who may not sign in here.
    #[error("{0}")]
    Refused(String),
    /// An encrypted assertion failed for a reason that only administrators may learn.
    #[error("the encrypted SAML response is invalid; an administrator can see why")]
    Concealed(String),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl SsoError {
    /// Hides from the client why a provider's response is invalid.
    pub(crate) fn conceal(self) -> Self {
        match self {
            Self::Provider(reason) => Self::Concealed(reason),
            other => other,
        }
    }

    /// Returns a function that wraps an error of an exchange with the provider.
    pub(crate) fn provider<E: Error + 'static>(context: &str) -> impl FnOnce(E) -> Self {
        move |error| Self::Provider(format!("{context}: {}", error_chain(&error)))
    }
}
