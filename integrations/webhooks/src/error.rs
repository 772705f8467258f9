//! The module's error type.

use domain::secrets::SecretError;
use domain::{DbError, Failure};
use frontend_core::api::ApiError;
use frontend_core::error::ToFailure;
use git_store::ViewError;
use http::StatusCode;
use review_pulls::PullError;

use crate::limits::HOOKS_PER_SCOPE;

/// An error from reading or changing a hook, or from building a payload.
#[derive(Debug, thiserror::Error)]
pub enum HookError {
    /// A field's value is refused.
    #[error("`{field}` {problem}")]
    Invalid {
        /// The name of the field in REST and in forms.
        field: &'static str,
        /// The rest of the sentence that begins with that name.
        problem: String,
    },
    /// The hook or delivery is missing, or belongs to another scope.
    #[error("the webhook or delivery does not exist")]
    NotFound,
    /// Another request changed the hook first.
    #[error("the webhook was changed or deleted meanwhile; load it again")]
    Changed,
    /// The scope has as many hooks as it may.
    #[error("there are already {HOOKS_PER_SCOPE} webhooks here; delete one first")]
    TooMany,
    /// A secret could not be encrypted or decrypted.
    #[error("the webhook's secrets are unavailable: {0}")]
    Secret(SecretError),
    /// A model of the REST API could not be built.
    #[error("{}", .0.message())]
    Model(ApiError),
    /// A pull request could not be brought up to date.
    #[error(transparent)]
    Pull(#[from] PullError),
    /// The repository's content could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl HookError {
    pub(crate) fn invalid(field: &'static str, problem: impl Into<String>) -> Self {
        let problem = problem.into();
        Self::Invalid { field, problem }
    }
}

impl From<SecretError> for HookError {
    fn from(error: SecretError) -> Self {
        match error {
            SecretError::Db(error) => Self::Db(error),
            error => Self::Secret(error),
        }
    }
}

impl From<github_core::Error> for HookError {
    fn from(error: github_core::Error) -> Self {
        Self::Model(ApiError::new(error.status(), error.to_string()))
    }
}

impl ToFailure for HookError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooMany => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::Changed => Failure::Conflict,
            Self::Secret(error) => error.failure(),
            Self::Model(error) if error.status() == StatusCode::NOT_FOUND => Failure::NotFound,
            Self::Model(_) => Failure::Unavailable,
            Self::Pull(error) => error.failure(),
            Self::View(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}
