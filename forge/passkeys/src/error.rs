//! The module's error type.

use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use webauthn_rs::prelude::WebauthnError;

use crate::limits::{NAME_CHARS, PASSKEYS_PER_ACCOUNT};

/// An error from adding, changing or using a passkey.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PasskeyError {
    #[error(
        "Browsers offer passkeys only to sites with a host name and HTTPS, or on localhost. This \
         site was opened as {0}."
    )]
    Address(String),
    #[error("A passkey’s name has 1 to {NAME_CHARS} characters on one line.")]
    Name,
    #[error("An account has at most {PASSKEYS_PER_ACCOUNT} passkeys. Remove one first.")]
    TooMany,
    #[error("This passkey is already registered.")]
    Duplicate,
    #[error("The passkey does not exist.")]
    NotFound,
    #[error("The request has expired, was already used, or is from another browser. Try again.")]
    Challenge,
    #[error("The browser sent no valid passkey.")]
    Malformed,
    #[error("This passkey is not registered here, or its account is disabled.")]
    Unknown,
    #[error("The passkey was not accepted: {0}.")]
    Refused(#[from] WebauthnError),
    #[error("The passkey was used or removed at the same time. Try again.")]
    Changed,
    #[error("cannot encode or decode a passkey")]
    Encoding(#[from] serde_json::Error),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ToFailure for PasskeyError {
    fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Unknown => Failure::Unauthenticated,
            Self::Duplicate | Self::Changed => Failure::Conflict,
            Self::Encoding(_) => Failure::Internal,
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }
}
