//! The errors of this crate.

use domain::automations::Pause;
use domain::secrets::SecretError;
use frontend_core::error::ToFailure;
use http::StatusCode;
use platform_blobs::BlobError;
use platform_db::{DbError, Failure};
use registry_core::RegistryError;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// The reason why an operation on a rule or a bundle failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("rule not found")]
    RuleNotFound,
    #[error("invalid {field}: {rule}")]
    Invalid { field: &'static str, rule: String },
    #[error("the rule is paused; resume it first")]
    Paused,
    #[error("{}", .0.refusal("rule"))]
    Unauthorized(Pause),
    /// The bundle is truncated, damaged or no bundle at all.
    #[error("{0}")]
    Bundle(String),
    /// The target of a replication gave no response, or one with this status.
    #[error("{1}")]
    Target(Option<StatusCode>, String),
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Registry(#[from] RegistryError),
}

/// Returns the error for a field that breaks a rule.
pub(crate) fn invalid(field: &'static str, rule: impl ToString) -> Error {
    let rule = rule.to_string();
    Error::Invalid { field, rule }
}

impl Error {
    /// Whether the operation was refused, so that repeating it would not help.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(
            self.failure(),
            Failure::Invalid | Failure::Conflict | Failure::NotFound | Failure::Forbidden
        )
    }
}

impl From<DbError> for Error {
    fn from(error: DbError) -> Self {
        Self::Registry(error.into())
    }
}

impl From<BlobError> for Error {
    fn from(error: BlobError) -> Self {
        Self::Registry(error.into())
    }
}

impl ToFailure for Error {
    fn failure(&self) -> Failure {
        match self {
            Self::RuleNotFound => Failure::NotFound,
            Self::Invalid { .. } | Self::Bundle(_) => Failure::Invalid,
            Self::Paused | Self::Unauthorized(_) => Failure::Conflict,
            // Unlike `Unavailable`, this kind is not logged as a failure of the storage tier.
            Self::Target(..) => Failure::Overloaded,
            Self::Secret(error) => error.failure(),
            Self::Registry(error) => error.failure(),
        }
    }
}
