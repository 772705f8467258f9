//! The crate's error type.

use domain::permissions::Reason;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::{CommitWriteError, ViewError};
use http::StatusCode;
use review_pulls::PullError;
use tracker_core::TrackerError;

/// An error from a use case of reviews.
#[derive(Debug, thiserror::Error)]
pub enum ReviewError {
    /// The request no longer fits the pull request.
    #[error("{0}")]
    Conflict(&'static str),
    /// The input or the viewer was refused, or the storage failed.
    #[error(transparent)]
    Tracker(#[from] TrackerError),
    /// The pull request could not be loaded.
    #[error(transparent)]
    Pull(#[from] PullError),
    /// A commit was refused or failed.
    #[error(transparent)]
    Commit(#[from] CommitWriteError),
}

pub(crate) type Result<T, E = ReviewError> = std::result::Result<T, E>;

impl ReviewError {
    pub(crate) const NOT_FOUND: Self = Self::Tracker(TrackerError::NotFound);
    pub(crate) const FORBIDDEN: Self = Self::Tracker(TrackerError::Forbidden(Reason::NotPermitted));

    pub(crate) fn invalid(field: &'static str, message: impl AsRef<str>) -> Self {
        TrackerError::invalid(field, message.as_ref()).into()
    }

    /// Returns the field that caused the error, if one did.
    pub fn field(&self) -> Option<&'static str> {
        match self {
            Self::Tracker(error) => error.field(),
            _ => None,
        }
    }

    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Conflict(_) => Failure::Conflict,
            Self::Tracker(error) => error.failure(),
            Self::Pull(error) => error.failure(),
            Self::Commit(error) => error.failure(),
        }
    }
}

impl From<DbError> for ReviewError {
    fn from(error: DbError) -> Self {
        match error.failure() {
            Failure::Conflict => TrackerError::Changed.into(),
            _ => Self::Tracker(error.into()),
        }
    }
}

impl From<ViewError> for ReviewError {
    fn from(error: ViewError) -> Self {
        Self::Tracker(error.into())
    }
}

impl ToFailure for ReviewError {
    fn failure(&self) -> Failure {
        Self::failure(self)
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Tracker(error) => error.status(),
            Self::Pull(error) => error.status(),
            _ => frontend_core::error::status(self.failure()),
        }
    }
}
