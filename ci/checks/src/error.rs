//! The error of a change to a check.

use domain::statuses::SetStatusError;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;

/// The reason why a check run or suite was not changed.
#[derive(Debug, thiserror::Error)]
pub enum CheckError {
    /// A field is not acceptable.
    #[error("{field} {problem}")]
    Invalid {
        /// The field's name in the REST API.
        field: &'static str,
        /// The rest of the sentence.
        problem: String,
    },
    /// It is missing, or the viewer may not change it.
    #[error("the check run does not exist")]
    NotFound,
    /// The state of a CI job was to be changed.
    #[error("this check run is a CI job, of which only the output can be changed")]
    IsJob,
    /// Other changes kept coming first.
    #[error("the check run was changed meanwhile; try again")]
    Changed,
    /// Its commit status was refused.
    #[error(transparent)]
    Status(#[from] SetStatusError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl CheckError {
    pub(crate) fn invalid(field: &'static str, problem: impl Into<String>) -> Self {
        Self::Invalid {
            field,
            problem: problem.into(),
        }
    }
}

impl ToFailure for CheckError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::IsJob => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::Changed => Failure::Conflict,
            Self::Status(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}
