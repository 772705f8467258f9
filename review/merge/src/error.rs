//! The crate's error type.

use domain::repositories::MergeMethod;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_id::ObjectId;
use git_store::{CommitWriteError, ViewError};
use http::StatusCode;
use review_protection::ProtectionError;
use review_pulls::PullError;
use review_reviews::ReviewError;
use tracker_core::TrackerError;

use crate::Requirement;
use crate::limits::QUEUE_LENGTH;

/// An error from merging.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum MergeError {
    #[error("{field}: {message}")]
    Invalid {
        field: &'static str,
        message: String,
    },
    #[error("not found")]
    NotFound,
    #[error("the pull request is closed; reopen it to merge it")]
    Closed,
    #[error("the pull request is already merged")]
    AlreadyMerged,
    #[error("the pull request is not merged")]
    NotMerged,
    #[error("the pull request cannot be merged. {}", sentences(.0))]
    Unmet(Vec<Requirement>),
    #[error("the merge method \"{method}\" is not allowed here; allowed: {}", names(.allowed))]
    Method {
        method: &'static str,
        allowed: Vec<MergeMethod>,
    },
    #[error("the head of the pull request is now {0}; review the new commits and merge again")]
    HeadMoved(ObjectId),
    #[error("the base branch already has all changes of the pull request")]
    NothingToMerge,
    #[error("the base branch has commits that the head lacks; update the branch to fast-forward")]
    NotFastForward,
    #[error("a rebase would give other files than the pull request shows; merge or squash it")]
    RebaseDiffers,
    #[error("the base branch no longer has the changes of the pull request")]
    NothingToRevert,
    #[error("the pull request is already in the merge queue or set to merge automatically")]
    AlreadyPending,
    #[error("the pull request is neither in the merge queue nor set to merge automatically")]
    NotPending,
    #[error("the merge queue is full with {QUEUE_LENGTH} pull requests; try again later")]
    QueueFull,
    #[error("changes must be made through the merge queue")]
    QueueRequired,
    #[error("the pull request or its base branch is changing; try again")]
    Busy,
    /// The reason why a pending merge ends, as the timeline shows it.
    #[error("{0}")]
    Cancelled(String),
    #[error(transparent)]
    Write(#[from] CommitWriteError),
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Tracker(#[from] TrackerError),
    #[error(transparent)]
    Pull(#[from] PullError),
    #[error(transparent)]
    Review(#[from] ReviewError),
    #[error(transparent)]
    Protection(#[from] ProtectionError),
    #[error(transparent)]
    Db(#[from] DbError),
}

pub(crate) type Result<T, E = MergeError> = std::result::Result<T, E>;

fn sentences(unmet: &[Requirement]) -> String {
    Vec::from_iter(unmet.iter().map(|item| item.message.as_str())).join(" ")
}

fn names(methods: &[MergeMethod]) -> String {
    match methods {
        [] => "none".to_owned(),
        _ => Vec::from_iter(methods.iter().map(|method| method.as_str())).join(", "),
    }
}

impl MergeError {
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

    pub(crate) fn cancelled(reason: &str) -> Self {
        Self::Cancelled(reason.to_owned())
    }

    /// Returns whether a job that tries again would be refused again.
    pub(crate) fn is_final(&self) -> bool {
        match self {
            Self::Busy
            | Self::HeadMoved(_)
            | Self::Db(_)
            | Self::Write(CommitWriteError::Busy { .. })
            | Self::Pull(PullError::Tracker(TrackerError::Changed) | PullError::Db(_)) => false,
            _ => matches!(
                self.failure(),
                Failure::Invalid
                    | Failure::Unauthenticated
                    | Failure::Forbidden
                    | Failure::NotFound
                    | Failure::Conflict
            ),
        }
    }

    fn source_failure(&self) -> Option<&dyn ToFailure> {
        Some(match self {
            Self::Write(error) => error,
            Self::View(error) => error,
            Self::Tracker(error) => error,
            Self::Pull(error) => error,
            Self::Review(error) => error,
            Self::Protection(error) => error,
            Self::Db(error) => error,
            _ => return None,
        })
    }
}

impl ToFailure for MergeError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } => Failure::Invalid,
            // Gitea reports a closed pull request with 404.
            Self::NotFound | Self::Closed | Self::NotPending => Failure::NotFound,
            _ => self
                .source_failure()
                .map_or(Failure::Conflict, ToFailure::failure),
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::AlreadyMerged
            | Self::NotMerged
            | Self::Unmet(_)
            | Self::Method { .. }
            | Self::NothingToMerge => StatusCode::METHOD_NOT_ALLOWED,
            _ => {
                let own = frontend_core::error::status(self.failure());
                self.source_failure().map_or(own, ToFailure::status)
            }
        }
    }
}
