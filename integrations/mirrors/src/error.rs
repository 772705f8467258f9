//! The module's error type.

use domain::automations::Pause;
use domain::policy::PolicyError;
use domain::secrets::SecretError;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_client::{ClientError, KeyError};
use git_store::ViewError;

use crate::limits::PUSH_MIRRORS;

/// An error from reading or changing a mirror.
#[derive(Debug, thiserror::Error)]
pub enum MirrorError {
    /// A field's value is refused.
    #[error("invalid field `{field}`: {problem}")]
    Invalid {
        /// The name of the field in REST and in forms.
        field: &'static str,
        /// The reason why it is invalid.
        problem: String,
    },
    /// The repository has no such mirror.
    #[error("the mirror does not exist")]
    NotFound,
    /// Another request changed the mirror first.
    #[error("the mirror was changed or deleted meanwhile; load it again")]
    Changed,
    /// The mirror does not sync until it is taken over.
    #[error("{}", .0.refusal("mirror"))]
    Paused(Pause),
    /// A confirmation does not name the updates that are held.
    #[error("these are not the updates that wait for a confirmation; load the mirror again")]
    OtherUpdates,
    /// No ref of that name keeps a replaced tip.
    #[error("the repository has no such replaced tip")]
    NoReplacedTip,
    /// A ref could not be changed.
    #[error(transparent)]
    Git(ClientError),
    /// The repository has as many push mirrors as it may.
    #[error("a repository has at most {PUSH_MIRRORS} push mirrors; delete one first")]
    TooMany,
    /// A sync would replace the repository's own content.
    #[error(
        "only an empty repository can become a pull mirror, because a sync replaces its content"
    )]
    NotEmpty,
    /// The credentials could not be encrypted or decrypted.
    #[error("the mirror's credentials are unavailable: {0}")]
    Secret(SecretError),
    /// A policy forbids the copy.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// A stored key is damaged.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The repository's content could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl MirrorError {
    pub(crate) fn invalid(field: &'static str, problem: impl ToString) -> Self {
        let problem = problem.to_string();
        Self::Invalid { field, problem }
    }
}

impl From<SecretError> for MirrorError {
    fn from(error: SecretError) -> Self {
        match error {
            SecretError::Db(error) => Self::Db(error),
            error => Self::Secret(error),
        }
    }
}

impl ToFailure for MirrorError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooMany => Failure::Invalid,
            Self::NotFound | Self::NoReplacedTip => Failure::NotFound,
            Self::Git(error) if error.is_transient() => Failure::Unavailable,
            Self::Git(ClientError::Refused(_)) | Self::OtherUpdates => Failure::Conflict,
            Self::Changed | Self::NotEmpty | Self::Paused(_) => Failure::Conflict,
            Self::Secret(error) => error.failure(),
            Self::Policy(error) => error.failure(),
            Self::Key(_) | Self::Git(_) => Failure::Internal,
            Self::View(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}
