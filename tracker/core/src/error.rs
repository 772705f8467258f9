//! The crate's error type.

use domain::permissions::Reason;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::ViewError;
use http::StatusCode;
use platform_blobs::BlobError;
use platform_search::SearchError;
use runtime::TaskFailed;

use crate::limits::ATTACHMENT_BYTES;

/// An error from a use case of the tracker.
#[derive(Debug, thiserror::Error)]
pub enum TrackerError {
    /// The input breaks a rule.
    #[error("{message}")]
    Invalid {
        /// The name of the field in REST and in forms.
        field: &'static str,
        /// The rule.
        message: String,
    },
    /// The resource does not exist, or the viewer may not read it.
    #[error("not found")]
    NotFound,
    /// The action needs an account.
    #[error("sign in with a password or access token")]
    SignIn,
    /// The viewer lacks a permission.
    #[error(transparent)]
    Forbidden(Reason),
    /// The owner of the repository or the author of the issue has blocked the viewer.
    #[error("you cannot take part here, because the owner or the author has blocked you")]
    Blocked,
    /// The issue is locked.
    #[error("this conversation is locked: only those with write access can take part")]
    Locked,
    /// Somebody else changed it first.
    #[error("this was changed meanwhile; load it again and repeat your edit")]
    Changed,
    /// The issue cannot be closed yet.
    #[error("this issue is blocked by open issues: close them, or remove the relations first")]
    HasOpenBlockers,
    /// A merged pull request cannot be reopened.
    #[error("this pull request is merged and cannot be reopened")]
    Merged,
    /// Reopening would give two open pull requests for the same branches.
    #[error("another pull request for the same branches is open")]
    DuplicatePull,
    /// An upload exceeds [`ATTACHMENT_BYTES`].
    #[error("an attachment has at most {} MiB", ATTACHMENT_BYTES >> 20)]
    TooLarge,
    /// The search index is too far behind.
    #[error("the search index is being rebuilt; try again in a moment")]
    Indexing,
    /// The search index failed.
    #[error(transparent)]
    Search(#[from] SearchError),
    /// A blocking task failed.
    #[error(transparent)]
    Task(#[from] TaskFailed),
    /// The repository could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// A file could not be stored or read.
    #[error(transparent)]
    Blob(BlobError),
    /// The uploader has no storage left.
    #[error(transparent)]
    Quota(#[from] domain::quotas::QuotaError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

pub(crate) type Result<T, E = TrackerError> = std::result::Result<T, E>;

impl TrackerError {
    /// Creates an error about a field.
    pub fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::Invalid { field, message }
    }

    /// Returns the field that caused the error, if one did.
    pub fn field(&self) -> Option<&'static str> {
        match self {
            Self::Invalid { field, .. } => Some(*field),
            _ => None,
        }
    }

    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooLarge => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::SignIn => Failure::Unauthenticated,
            Self::Forbidden(_) | Self::Blocked | Self::Locked => Failure::Forbidden,
            Self::Changed | Self::HasOpenBlockers | Self::Merged | Self::DuplicatePull => {
                Failure::Conflict
            }
            Self::Indexing => Failure::Overloaded,
            Self::Search(_) | Self::Task(_) => Failure::Internal,
            Self::View(error) => error.failure(),
            Self::Blob(error) => error.failure(),
            Self::Quota(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl From<BlobError> for TrackerError {
    fn from(error: BlobError) -> Self {
        match error {
            BlobError::TooLarge { .. } => Self::TooLarge,
            BlobError::Db(error) => Self::Db(error),
            error => Self::Blob(error),
        }
    }
}

impl ToFailure for TrackerError {
    fn failure(&self) -> Failure {
        Self::failure(self)
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Self::Forbidden(Reason::Archived) => StatusCode::LOCKED,
            Self::HasOpenBlockers | Self::Merged => StatusCode::PRECONDITION_FAILED,
            _ => frontend_core::error::status(self.failure()),
        }
    }
}
