//! The crate's error type.

use frontend_core::admission::AdmissionError;
use frontend_core::error::{ToFailure, status};
use frontend_core::request::BodyError;
use http::StatusCode;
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
    #[error(
        "the request has no ID token; npm sends it only if --registry or publishConfig.registry names this registry"
    )]
    NoIdToken,
    #[error("the keys of the token's issuer cannot be read; the server's log has the cause")]
    Issuer,
    #[error(transparent)]
    Body(#[from] BodyError),
    #[error(transparent)]
    Admission(#[from] AdmissionError),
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
            Self::Refused(_) | Self::NoIdToken => Failure::Forbidden,
            Self::Issuer => Failure::Overloaded,
            Self::Body(error) => error.failure(),
            Self::Admission(error) => error.failure(),
            Self::Db(error) => error.failure(),
            Self::Registry(error) => error.failure(),
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Body(error) => error.status(),
            Self::Admission(error) => error.status(),
            _ => status(self.failure()),
        }
    }
}
