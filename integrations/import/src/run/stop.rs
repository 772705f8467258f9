//! The reasons why a run ends early.

use domain::repositories::{CreateRepositoryError, CreateWikiError};
use domain::secrets::SecretError;
use domain::{DbError, Failure};
use frontend_core::error::{ToFailure, public_message};
use git_client::{AddressError, ClientError};
use integrations_sources::SourceError;
use runtime::Timestamp;

#[derive(Clone, Debug)]
pub(crate) enum Stop {
    /// The import was cancelled or retried, or another run has advanced it.
    Superseded,
    RateLimited(Timestamp),
    /// Trying again may help.
    Temporary(String),
    /// Somebody has to act.
    Permanent(String),
}

impl Stop {
    fn local(failure: Failure, message: String) -> Self {
        match failure {
            Failure::Invalid | Failure::Forbidden | Failure::Full | Failure::Lost => {
                Self::Permanent(message)
            }
            _ => Self::Temporary(message),
        }
    }
}

impl From<DbError> for Stop {
    fn from(error: DbError) -> Self {
        match error.failed_guard() {
            Some(0) => Self::Superseded,
            _ => Self::local(error.failure(), public_message(&error)),
        }
    }
}

impl From<SourceError> for Stop {
    fn from(error: SourceError) -> Self {
        match error {
            SourceError::RateLimited(until) => Self::RateLimited(until),
            SourceError::Unavailable(_) => Self::Temporary(error.to_string()),
            error => Self::Permanent(error.to_string()),
        }
    }
}

impl From<ClientError> for Stop {
    fn from(error: ClientError) -> Self {
        match error.is_transient() {
            true => Self::Temporary(error.to_string()),
            false => Self::Permanent(error.to_string()),
        }
    }
}

impl From<AddressError> for Stop {
    fn from(error: AddressError) -> Self {
        Self::Permanent(error.to_string())
    }
}

impl From<SecretError> for Stop {
    fn from(error: SecretError) -> Self {
        Self::local(error.failure(), error.to_string())
    }
}

macro_rules! local_errors {
    ($($error:ty),* $(,)?) => {
        $(impl From<$error> for Stop {
            fn from(error: $error) -> Self {
                Self::local(ToFailure::failure(&error), public_message(&error))
            }
        })*
    };
}

local_errors! {
    CreateRepositoryError,
    CreateWikiError,
    domain::repositories::EditRepositoryError,
    domain::quotas::QuotaError,
    git_store::CommitWriteError,
    git_store::ViewError,
    integrations_mirrors::MirrorError,
    platform_blobs::BlobError,
    registry_core::RegistryError,
    review_reviews::ReviewError,
}
