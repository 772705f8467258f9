//! The crate's error type.

use frontend_core::error::ToFailure;
use platform_db::{DbError, Failure};
use registry_core::RegistryError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum TrustError {
    #[error("trusted publisher not found")]
    NotFound,
    #[error("invalid {field}: {rule}")]
    Invalid { field: &'static str, rule: String },
    #[error("the ID token was refused: {0}")]
    Refused(String),
    #[error("the keys of the token's issuer cannot be read; the server's log has the cause")]
    Issuer,
    #[error(transparent)]
    Db(#[from] DbError),
    #[error(transparent)]
    Registry(#[from] RegistryError),
}

pub(crate) type Result<T, E = TrustError> = std::result::Result<T, E>;

pub(crate) fn invalid(field: &'static str, rule: impl ToString) -> TrustError {
    TrustError::Invalid {
        field,
        rule: rule.to_string(),
    }
}

impl ToFailure for TrustError {
    fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Invalid { .. } => Failure::Invalid,
            Self::Refused(_) => Failure::Forbidden,
            Self::Issuer => Failure::Overloaded,
            Self::Db(error) => error.failure(),
            Self::Registry(error) => error.failure(),
        }
    }
}
