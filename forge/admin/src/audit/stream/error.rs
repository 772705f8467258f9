//! The errors of streams.

use domain::automations::Pause;
use domain::secrets::SecretError;
use frontend_core::error::ToFailure;
use http::StatusCode;
use platform_db::{DbError, Failure};
use platform_outbound::HttpError;

/// An error from reading, changing or testing a stream.
#[derive(Debug, thiserror::Error)]
pub(super) enum StreamError {
    #[error("invalid field `{0}`: {1}")]
    Invalid(&'static str, String),
    #[error("there is no audit stream")]
    Missing,
    #[error("the audit stream has changed meanwhile; load it again")]
    Changed,
    #[error("{}", .0.refusal("audit stream"))]
    Paused(Pause),
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ToFailure for StreamError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid(..) => Failure::Invalid,
            Self::Missing => Failure::NotFound,
            Self::Changed | Self::Paused(_) => Failure::Conflict,
            Self::Secret(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

/// The reason why a batch was not delivered. It never quotes a response, which could repeat the secret.
#[derive(Debug, thiserror::Error)]
pub(super) enum SendError {
    #[error("{}", .0.refusal("audit stream"))]
    Paused(Pause),
    #[error("the collector responded with {0}")]
    Status(StatusCode),
    #[error("the stored address or secret is unusable; enter both again")]
    Settings,
    #[error("read the secret: {0}")]
    Secret(#[from] SecretError),
    #[error("encode the events: {0}")]
    Encode(#[from] serde_json::Error),
    #[error(transparent)]
    Http(#[from] HttpError),
}
