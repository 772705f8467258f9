//! Errors in the JSON form of the distribution specification.

use axum::Json;
use axum::response::{IntoResponse, Response};
use frontend_core::admission::AdmissionError;
use frontend_core::auth::AuthError;
use frontend_core::backpressure::BacklogFull;
use frontend_core::error::{ToFailure, public_message, set_retry_after};
use frontend_core::request::BodyError;
use http::StatusCode;
use platform_blobs::BlobError;
use platform_db::DbError;
use registry_core::RegistryError;
use registry_upstream::UpstreamError;
use serde::Serialize;
use serde_json::json;

/// The longest piece of client input that an error message repeats.
const MAX_EXCERPT_CHARS: usize = 160;

/// An error code. The last two are not in the specification, which has none for server errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Code {
    BlobUnknown,
    BlobUploadInvalid,
    BlobUploadUnknown,
    DigestInvalid,
    ManifestBlobUnknown,
    ManifestInvalid,
    ManifestUnknown,
    NameInvalid,
    NameUnknown,
    SizeInvalid,
    Unauthorized,
    Denied,
    Unsupported,
    #[serde(rename = "TOOMANYREQUESTS")]
    TooManyRequests,
    Unavailable,
    Unknown,
}

/// A failed request.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct OciError {
    pub(crate) code: Code,
    pub(crate) status: StatusCode,
    message: String,
    /// The scopes that the client's registry token lacks.
    pub(crate) missing_scope: Option<String>,
    backpressure: Option<registry_upstream::Backpressure>,
}

impl Code {
    /// Creates an error with this code's usual status.
    pub(crate) fn error(self, message: impl Into<String>) -> OciError {
        let status = match self {
            Self::BlobUnknown
            | Self::BlobUploadUnknown
            | Self::ManifestUnknown
            | Self::NameUnknown => StatusCode::NOT_FOUND,
            Self::BlobUploadInvalid
            | Self::DigestInvalid
            | Self::ManifestBlobUnknown
            | Self::ManifestInvalid
            | Self::NameInvalid
            | Self::SizeInvalid
            | Self::Unsupported => StatusCode::BAD_REQUEST,
            Self::Unauthorized => StatusCode::UNAUTHORIZED,
            Self::Denied => StatusCode::FORBIDDEN,
            Self::TooManyRequests => StatusCode::TOO_MANY_REQUESTS,
            Self::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
            Self::Unknown => StatusCode::INTERNAL_SERVER_ERROR,
        };
        OciError {
            code: self,
            status,
            message: message.into(),
            missing_scope: None,
            backpressure: None,
        }
    }
}

impl OciError {
    pub(crate) fn with_status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// Asks the client to fetch a token with more scopes.
    pub(crate) fn insufficient_scope(scope: String) -> Self {
        let error = Code::Unauthorized.error(format!("the registry token lacks the scope {scope}"));
        Self {
            missing_scope: Some(scope),
            ..error
        }
    }

    /// Converts an error that has no code of its own.
    fn from_failure(error: &dyn ToFailure) -> Self {
        let code = match error.status() {
            StatusCode::UNAUTHORIZED => Code::Unauthorized,
            StatusCode::FORBIDDEN | StatusCode::CONFLICT | StatusCode::INSUFFICIENT_STORAGE => {
                Code::Denied
            }
            StatusCode::PAYLOAD_TOO_LARGE => Code::SizeInvalid,
            StatusCode::TOO_MANY_REQUESTS => Code::TooManyRequests,
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::BAD_GATEWAY => Code::Unavailable,
            status if status.is_client_error() => Code::BlobUploadInvalid,
            _ => Code::Unknown,
        };
        code.error(public_message(error))
            .with_status(error.status())
    }
}

/// Quotes client input for an error message, truncated if it is long.
pub(crate) fn excerpt(text: &str) -> String {
    format!(
        "{:?}",
        text.chars().take(MAX_EXCERPT_CHARS).collect::<String>()
    )
}

impl From<RegistryError> for OciError {
    fn from(error: RegistryError) -> Self {
        let code = match &error {
            RegistryError::PackageNotFound => {
                return Code::NameUnknown.error("the image does not exist, or you may not read it");
            }
            RegistryError::VersionNotFound => Code::ManifestUnknown,
            RegistryError::MissingContent(_) => Code::ManifestBlobUnknown,
            RegistryError::Invalid { .. } | RegistryError::TooMany { .. } => Code::ManifestInvalid,
            RegistryError::ImmutableTag(_) => Code::Denied,
            // The only status that the specification allows for refusing to delete a blob.
            RegistryError::InUse(_) => {
                return Code::Denied
                    .error(error.to_string())
                    .with_status(StatusCode::METHOD_NOT_ALLOWED);
            }
            RegistryError::Blob(cause) => match cause {
                BlobError::DigestMismatch { .. } => Code::DigestInvalid,
                BlobError::SizeMismatch { .. } => Code::SizeInvalid,
                BlobError::TooLarge { .. } => {
                    return Code::SizeInvalid
                        .error(error.to_string())
                        .with_status(StatusCode::PAYLOAD_TOO_LARGE);
                }
                BlobError::WrongOffset { .. } => {
                    let error = Code::BlobUploadInvalid.error(error.to_string());
                    return error.with_status(StatusCode::RANGE_NOT_SATISFIABLE);
                }
                BlobError::Body(_) | BlobError::TooManyParts => Code::BlobUploadInvalid,
                BlobError::UnknownSession => Code::BlobUploadUnknown,
                BlobError::NotFound => Code::BlobUnknown,
                _ => return Self::from_failure(&error),
            },
            _ => return Self::from_failure(&error),
        };
        code.error(error.to_string())
    }
}

impl From<BlobError> for OciError {
    fn from(error: BlobError) -> Self {
        RegistryError::from(error).into()
    }
}

macro_rules! from_failure {
    ($($error:ty),*) => {
        $(impl From<$error> for OciError {
            fn from(error: $error) -> Self {
                Self::from_failure(&error)
            }
        })*
    };
}

from_failure!(AdmissionError, AuthError, BacklogFull, BodyError, DbError);

impl From<UpstreamError> for OciError {
    fn from(error: UpstreamError) -> Self {
        Self {
            backpressure: error.backpressure(),
            ..Self::from_failure(&error)
        }
    }
}

impl IntoResponse for OciError {
    fn into_response(self) -> Response {
        let body = json!({"errors": [{"code": self.code, "message": self.message}]});
        let mut response = (self.status, Json(body)).into_response();
        set_retry_after(&mut response);
        if let Some(backpressure) = self.backpressure {
            backpressure.apply(&mut response);
        }
        response
    }
}
