//! The error of a request, which each package type renders in its own form.

use std::any::Any;
use std::fmt;

use frontend_core::error::{ToFailure, public_message};
use http::StatusCode;
use registry_upstream::{Backpressure, UpstreamError};

use crate::limits::MAX_MESSAGE_BYTES;

/// A result with this crate's [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A status and a message for the client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// The HTTP status.
    pub status: StatusCode,
    /// The cause, on one line.
    pub message: String,
    /// The response that replaces 502 if the upstream asks clients to come back later.
    pub backpressure: Option<Backpressure>,
}

impl Error {
    /// Creates an error. The message is shortened and loses its control characters.
    pub fn new(status: StatusCode, message: impl fmt::Display) -> Self {
        let message = message.to_string();
        let message = message[..message.floor_char_boundary(MAX_MESSAGE_BYTES)]
            .replace(char::is_control, " ");
        Self {
            status,
            message,
            backpressure: None,
        }
    }

    /// Creates a 400 error for bad input.
    pub fn invalid(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    /// Creates a 403 error.
    pub fn forbidden(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    /// Creates a 404 error. An anonymous client gets 401 instead if signing in might help.
    pub fn not_found(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    /// Creates a 409 error.
    pub fn conflict(message: impl fmt::Display) -> Self {
        Self::new(StatusCode::CONFLICT, message)
    }

    /// Creates a 413 error for input past a limit.
    pub fn too_large(what: &str, limit: u64) -> Self {
        Self::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            format!("{what} is larger than the limit of {limit} bytes"),
        )
    }

    /// Logs a cause that is the server's fault and returns a 500 error.
    pub fn internal(cause: impl fmt::Display) -> Self {
        tracing::error!(error = %cause, "a package request failed");
        Self::new(
            StatusCode::INTERNAL_SERVER_ERROR,
            "the server failed; its log has the cause",
        )
    }

    /// Converts the error of a temporary file.
    pub(crate) fn of_file(error: std::io::Error) -> Self {
        match error.kind() {
            std::io::ErrorKind::StorageFull => platform_resources::DiskFull.into(),
            _ => Self::internal(error),
        }
    }

    pub(crate) fn sign_in() -> Self {
        let message = "authentication required: send an access token with a package scope";
        Self::new(StatusCode::UNAUTHORIZED, message)
    }

    /// Whether the status is 404.
    pub fn is_not_found(&self) -> bool {
        self.status == StatusCode::NOT_FOUND
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl<E: ToFailure + 'static> From<E> for Error {
    fn from(error: E) -> Self {
        let status = match error.status() {
            StatusCode::UNPROCESSABLE_ENTITY => StatusCode::BAD_REQUEST,
            status => status,
        };
        Self {
            backpressure: (&error as &dyn Any)
                .downcast_ref()
                .and_then(UpstreamError::backpressure),
            ..Self::new(status, public_message(&error))
        }
    }
}

/// Turns a parser's failure into a 400 error.
pub trait OrInvalid<T> {
    /// Fails with `context`, followed by the cause if there is one.
    fn or_invalid(self, context: &str) -> Result<T>;
}

impl<T, E: fmt::Display> OrInvalid<T> for Result<T, E> {
    fn or_invalid(self, context: &str) -> Result<T> {
        self.map_err(|cause| Error::invalid(format!("{context}: {cause}")))
    }
}

impl<T> OrInvalid<T> for Option<T> {
    fn or_invalid(self, context: &str) -> Result<T> {
        self.ok_or_else(|| Error::invalid(context))
    }
}
