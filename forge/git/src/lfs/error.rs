//! Error and JSON responses of the LFS API.

use axum::response::{IntoResponse, Response};
use git_wire::lfs::RequestError;
use http::{HeaderValue, StatusCode, header};
use serde_json::json;

use crate::smart_http::GitError;
use frontend_core::error::{ToFailure, public_message, set_retry_after};

/// The media type of all bodies except object content.
pub(super) const MEDIA_TYPE: &str = "application/vnd.git-lfs+json";

const CHALLENGE: HeaderValue =
    HeaderValue::from_static("Basic realm=\"DevFlow Code\", charset=\"UTF-8\"");

/// An error response in the format of the LFS API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LfsError {
    pub(crate) status: StatusCode,
    pub(crate) message: String,
}

impl LfsError {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
        }
    }

    /// Creates a 422, for a request that breaks the protocol or content that fails verification.
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    }

    /// Converts the error of parsing a request body.
    pub(super) fn from_request(error: RequestError) -> Self {
        let status = match error {
            RequestError::LongBatch { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            RequestError::OtherHash => StatusCode::CONFLICT,
            RequestError::Json(_) | RequestError::NoTransfer => StatusCode::UNPROCESSABLE_ENTITY,
        };
        Self::new(status, error.to_string())
    }
}

impl From<GitError> for LfsError {
    fn from(error: GitError) -> Self {
        Self::new(error.status(), error.message())
    }
}

impl<E: ToFailure> From<E> for LfsError {
    fn from(error: E) -> Self {
        Self::new(error.status(), public_message(&error))
    }
}

impl IntoResponse for LfsError {
    fn into_response(self) -> Response {
        let mut response = json_response(self.status, &json!({ "message": self.message }));
        let headers = response.headers_mut();
        if self.status == StatusCode::UNAUTHORIZED {
            headers.insert("lfs-authenticate", CHALLENGE);
            headers.insert(header::WWW_AUTHENTICATE, CHALLENGE);
        }
        set_retry_after(&mut response);
        response
    }
}

pub(crate) fn no_object() -> LfsError {
    LfsError::new(StatusCode::NOT_FOUND, "the repository has no such object")
}

/// Builds a JSON response of the LFS API.
pub(super) fn json_response(status: StatusCode, body: &serde_json::Value) -> Response {
    let mut response = (status, body.to_string()).into_response();
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    let control = HeaderValue::from_static("private, no-store");
    headers.insert(header::CACHE_CONTROL, control);
    response
}
