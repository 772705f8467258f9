//! The module's error type.

use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::ViewError;
use integrations_webhooks::payload::HookError;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// An error from finding or starting workflows.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The request was refused, or the engine failed.
    #[error(transparent)]
    Engine(#[from] ci_engine::Error),
    /// The event could not be described.
    #[error(transparent)]
    Payload(#[from] HookError),
    /// The repository could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The origin of a commit could not be read.
    #[error(transparent)]
    Origin(#[from] review_pulls::PullError),
    /// A required workflow could not be read.
    #[error(transparent)]
    Required(#[from] review_merge::MergeError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl Error {
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        ci_engine::Error::Invalid(message.into()).into()
    }

    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        ci_engine::Error::Forbidden(message.into()).into()
    }
}

impl ToFailure for Error {
    fn failure(&self) -> Failure {
        match self {
            Self::Engine(error) => error.failure(),
            Self::Payload(error) => error.failure(),
            Self::View(error) => error.failure(),
            Self::Origin(error) => error.failure(),
            Self::Required(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}
