//! Errors for jobs, as plain text that their logs show.

use axum::response::{IntoResponse, Response};
use ci_protocol::extension::UPSTREAM_FAILURE_HEADER;
use frontend_core::error::{ToFailure, public_message, set_retry_after};
use http::{HeaderValue, StatusCode};

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Debug)]
pub(crate) struct Error {
    pub(crate) status: StatusCode,
    pub(crate) message: String,
}

impl Error {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
        }
    }

    /// Returns the one error for a repository that is missing and for one that may not be used.
    pub(crate) fn no_repository() -> Self {
        Self::new(
            StatusCode::NOT_FOUND,
            "the repository does not exist, or is not shared with this one",
        )
    }

    pub(crate) fn no_reference() -> Self {
        Self::new(
            StatusCode::NOT_FOUND,
            "there is no such tag, branch or commit; a commit needs its full id",
        )
    }
}

impl<E: ToFailure> From<E> for Error {
    fn from(error: E) -> Self {
        Self::new(error.status(), public_message(&error))
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let mut response = (self.status, self.message).into_response();
        set_retry_after(&mut response);
        if response.status() == StatusCode::BAD_GATEWAY {
            let headers = response.headers_mut();
            headers.insert(UPSTREAM_FAILURE_HEADER, HeaderValue::from_static("1"));
        }
        response
    }
}
