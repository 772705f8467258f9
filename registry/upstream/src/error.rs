//! Errors of remote and virtual registries.

use domain::secrets::SecretError;
use frontend_core::error::{ToFailure, status};
use http::StatusCode;
use platform_blobs::BlobError;
use platform_db::{DbError, Failure};
use platform_outbound::{Transient, TransientKind};
use registry_core::RegistryError;

/// The reason why a registry could not be changed or an upstream could not be read.
#[derive(Clone, Debug, thiserror::Error)]
pub enum UpstreamError {
    /// The registry does not exist.
    #[error("registry not found")]
    NotFound,
    /// A setting is malformed.
    #[error("invalid {field}: {rule}")]
    Invalid {
        /// The name of the setting.
        field: &'static str,
        /// The rule that it breaks.
        rule: String,
    },
    /// The change conflicts with another registry.
    #[error("{0}")]
    Conflict(String),
    /// The upstream failed, refused the request or sent wrong content, and nothing is cached.
    #[error("the upstream of the remote {remote} failed: {cause}")]
    Unavailable {
        /// The remote's name.
        remote: String,
        /// The cause, without URL or credentials.
        cause: String,
        /// Set if the upstream asks its clients to come back later.
        backpressure: Option<Backpressure>,
    },
    /// Another part of the server failed or refused.
    #[error("{1}")]
    Other(Failure, String),
}

/// The status and `Retry-After` that clients get in place of 502, so that they back off and try again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backpressure {
    status: StatusCode,
    seconds: u64,
}

impl Backpressure {
    pub(crate) fn of(failure: Transient) -> Option<Self> {
        let status = match failure.kind {
            TransientKind::RateLimited => StatusCode::TOO_MANY_REQUESTS,
            TransientKind::Busy => StatusCode::SERVICE_UNAVAILABLE,
            TransientKind::Failed | TransientKind::Closed => return None,
        };
        Some(Self {
            status,
            seconds: failure.pause.unwrap_or_default().as_secs().max(1),
        })
    }

    /// Sets the status and the header of an error response.
    pub fn apply(self, response: &mut axum::response::Response) {
        *response.status_mut() = self.status;
        response
            .headers_mut()
            .insert(http::header::RETRY_AFTER, self.seconds.into());
    }
}

impl UpstreamError {
    /// Returns the upstream's request to come back later.
    pub fn backpressure(&self) -> Option<Backpressure> {
        match self {
            Self::Unavailable { backpressure, .. } => *backpressure,
            _ => None,
        }
    }

    /// Returns whether the disk is full.
    pub fn is_full(&self) -> bool {
        matches!(self, Self::Other(Failure::Full, _))
    }

    pub(crate) fn invalid(field: &'static str, rule: impl ToString) -> Self {
        let rule = rule.to_string();
        Self::Invalid { field, rule }
    }
}

macro_rules! other_errors {
    ($($error:ty),*) => {
        $(impl From<$error> for UpstreamError {
            fn from(error: $error) -> Self {
                Self::Other(ToFailure::failure(&error), frontend_core::error::error_chain(&error))
            }
        })*
    };
}

other_errors!(
    DbError,
    BlobError,
    platform_resources::DiskFull,
    RegistryError,
    domain::quotas::QuotaError
);

impl From<SecretError> for UpstreamError {
    fn from(error: SecretError) -> Self {
        match error {
            SecretError::Db(error) => error.into(),
            error => Self::Other(Failure::Unavailable, error.to_string()),
        }
    }
}

impl ToFailure for UpstreamError {
    fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Invalid { .. } => Failure::Invalid,
            Self::Conflict(_) => Failure::Conflict,
            // Unlike `Unavailable`, this kind is not logged as a failure of the storage tier.
            Self::Unavailable { .. } => Failure::Overloaded,
            Self::Other(failure, _) => *failure,
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Unavailable { .. } => StatusCode::BAD_GATEWAY,
            _ => status(self.failure()),
        }
    }
}
