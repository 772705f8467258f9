//! The crate's error type.

use domain::permissions::Reason;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_serve::RefRejection;
use git_store::{CommitWriteError, ViewError};
use http::StatusCode;
use tracker_core::TrackerError;

/// An error from a use case of pull requests.
#[derive(Debug, thiserror::Error)]
pub enum PullError {
    /// The base or the head does not exist, or the viewer may not read it.
    #[error("the {field} branch {name:?} does not exist")]
    NoBranch {
        /// `base` or `head`.
        field: &'static str,
        /// The name as it was given.
        name: String,
    },
    /// Another pull request is open for the same branches.
    #[error("a pull request already exists for these branches: #{0}")]
    Exists(u64),
    /// The pull request's state does not allow the action.
    #[error("{0}")]
    Conflict(&'static str),
    /// The viewer may not do this, for the given reason.
    #[error("{0}")]
    Forbidden(&'static str),
    /// Commits would reach a wider audience, for the given reason.
    #[error("the commits cannot be copied, because {0}")]
    WiderAudience(String),
    /// A diff or patch is over its limit.
    #[error("the patch is too large to be sent; fetch the pull request's head with git instead")]
    TooLarge,
    /// Invalid input, a missing permission, or a failure of the tracker.
    #[error(transparent)]
    Tracker(#[from] TrackerError),
    /// A ref could not be written.
    #[error(transparent)]
    Write(#[from] CommitWriteError),
    /// A repository could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

pub(crate) type Result<T, E = PullError> = std::result::Result<T, E>;

pub(crate) const NO_COMMITS: &str =
    "there are no changes between the head and the base: the base has all commits of the head";

impl PullError {
    pub(crate) const NOT_FOUND: Self = Self::Tracker(TrackerError::NotFound);
    pub(crate) const CHANGED: Self = Self::Tracker(TrackerError::Changed);
    pub(crate) const NOT_PERMITTED: Self =
        Self::Tracker(TrackerError::Forbidden(Reason::NotPermitted));
    pub(crate) const CLOSED: Self = Self::Conflict("the pull request is closed");

    /// Creates an error about a field.
    pub fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        TrackerError::invalid(field, message).into()
    }

    /// Returns the field that caused the error, if one did.
    pub fn field(&self) -> Option<&'static str> {
        match self {
            Self::NoBranch { field, .. } => Some(field),
            Self::Tracker(error) => error.field(),
            _ => None,
        }
    }

    /// Returns whether objects or refs were refused in a way that a repetition would meet again.
    pub(crate) fn is_refusal(&self) -> bool {
        match self {
            Self::Write(CommitWriteError::Rejected(rejection)) => !matches!(
                rejection,
                RefRejection::Locked | RefRejection::Commit | RefRejection::MissingObjects
            ),
            Self::Write(CommitWriteError::TimedOut) => false,
            Self::Write(error) => error.failure() == Failure::Invalid,
            _ => false,
        }
    }

    /// Returns whether the head was refused because the base has all its commits.
    pub fn is_without_commits(&self) -> bool {
        matches!(self, Self::Tracker(TrackerError::Invalid { message, .. }) if message == NO_COMMITS)
    }

    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NoBranch { .. } => Failure::NotFound,
            Self::Exists(_) | Self::Conflict(_) => Failure::Conflict,
            Self::Forbidden(_) | Self::WiderAudience(_) => Failure::Forbidden,
            Self::TooLarge => Failure::Invalid,
            Self::Tracker(error) => error.failure(),
            Self::Write(error) => error.failure(),
            Self::View(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl ToFailure for PullError {
    fn failure(&self) -> Failure {
        Self::failure(self)
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Self::Tracker(error) => error.status(),
            _ => frontend_core::error::status(self.failure()),
        }
    }
}
