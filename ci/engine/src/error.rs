//! The engine's error type.

use domain::secrets::SecretError;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::ViewError;

/// The result of the engine's methods.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error from reading or changing a run or its settings.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The input or the workflow is faulty.
    #[error("{0}")]
    Invalid(String),
    /// The named kind of thing does not exist.
    #[error("the {0} does not exist")]
    NotFound(&'static str),
    /// The request does not fit the current state.
    #[error("{0}")]
    Conflict(String),
    /// The caller may not do this.
    #[error("{0}")]
    Forbidden(String),
    /// A runtime token is not valid.
    #[error("the runtime token is not valid, or its job has ended")]
    Unauthenticated,
    /// A secret could not be encrypted or decrypted.
    #[error("secrets are unavailable: {0}")]
    Secret(SecretError),
    /// A repository's content could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl From<SecretError> for Error {
    fn from(error: SecretError) -> Self {
        match error {
            SecretError::Db(error) => Self::Db(error),
            error => Self::Secret(error),
        }
    }
}

impl ToFailure for Error {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid(_) => Failure::Invalid,
            Self::NotFound(_) => Failure::NotFound,
            Self::Conflict(_) => Failure::Conflict,
            Self::Forbidden(_) => Failure::Forbidden,
            Self::Unauthenticated => Failure::Unauthenticated,
            Self::Secret(error) => error.failure(),
            Self::View(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}
