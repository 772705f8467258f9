use axum::response::{IntoResponse, Response};
use domain::permissions::Reason;
use frontend_core::error::{ToFailure, public_message, set_retry_after};
use http::{HeaderValue, StatusCode, header};

const NOT_FOUND: &str = "repository not found";

/// An error response for a git client. Git shows the message to the user, except for a 401, on
/// which it prompts for credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GitError {
    status: StatusCode,
    message: String,
}

impl GitError {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
        }
    }

    pub(crate) fn status(&self) -> StatusCode {
        self.status
    }

    /// Returns the message for the user.
    pub(crate) fn message(&self) -> &str {
        &self.message
    }

    /// Returns the message for an authenticated user, for whom a 401 means "not found".
    pub(crate) fn message_when_signed_in(&self) -> &str {
        match self.status {
            StatusCode::UNAUTHORIZED => NOT_FOUND,
            _ => &self.message,
        }
    }

    /// Returns the error for a repository that does not exist or is hidden from the viewer.
    pub(crate) fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, NOT_FOUND)
    }

    /// Returns the error for an anonymous request that needs authentication.
    pub(crate) fn sign_in() -> Self {
        let message = "authentication required: use your user name and password or access token";
        Self::new(StatusCode::UNAUTHORIZED, message)
    }

    pub(crate) fn forbidden(reason: Reason) -> Self {
        Self::new(StatusCode::FORBIDDEN, reason.to_string())
    }
}

impl<E: ToFailure> From<E> for GitError {
    fn from(error: E) -> Self {
        Self {
            status: error.status(),
            message: public_message(&error),
        }
    }
}

impl IntoResponse for GitError {
    fn into_response(self) -> Response {
        let mut response = (self.status, format!("{}\n", self.message)).into_response();
        let headers = response.headers_mut();
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("text/plain; charset=utf-8"),
        );
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        if self.status == StatusCode::UNAUTHORIZED {
            let challenge =
                HeaderValue::from_static("Basic realm=\"DevFlow Code\", charset=\"UTF-8\"");
            headers.insert(header::WWW_AUTHENTICATE, challenge);
        }
        set_retry_after(&mut response);
        response
    }
}
