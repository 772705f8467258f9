//! The errors of the protocol, and those of managing applications.

use axum::Json;
use axum::response::{IntoResponse, Response};
use domain::{DbError, Failure};
use frontend_core::error::{ToFailure, public_message, set_retry_after};
use http::{HeaderValue, StatusCode, header};
use serde_json::{Value, json};

use crate::limits::APPLICATIONS_PER_ACCOUNT;

/// The most characters of a description, which may repeat input.
const DESCRIPTION_CHARS: usize = 400;

/// An error in the form of RFC 6749.
#[derive(Debug)]
pub(crate) struct ProtocolError {
    pub(crate) status: StatusCode,
    pub(crate) code: &'static str,
    pub(crate) description: String,
}

impl ProtocolError {
    /// Creates an error. Characters that the RFC forbids in a description become `?`.
    pub(crate) fn new(code: &'static str, description: impl AsRef<str>) -> Self {
        let status = match code {
            "invalid_client" | "invalid_token" => StatusCode::UNAUTHORIZED,
            _ => StatusCode::BAD_REQUEST,
        };
        let printable = |c| match c {
            ' ' | '!' | '#'..='[' | ']'..='~' => c,
            _ => '?',
        };
        let description = description.as_ref().chars().take(DESCRIPTION_CHARS);
        Self {
            status,
            code,
            description: description.map(printable).collect(),
        }
    }

    pub(crate) fn fields(&self) -> Value {
        json!({"error": self.code, "error_description": self.description})
    }

    pub(crate) fn request(description: impl AsRef<str>) -> Self {
        Self::new("invalid_request", description)
    }

    pub(crate) fn grant(description: &str) -> Self {
        Self::new("invalid_grant", description)
    }
}

impl<E: ToFailure> From<E> for ProtocolError {
    fn from(error: E) -> Self {
        let (status, code) = match error.failure() {
            Failure::Invalid => (error.status(), "invalid_request"),
            Failure::Internal | Failure::Conflict => {
                (StatusCode::INTERNAL_SERVER_ERROR, "server_error")
            }
            _ => (error.status(), "temporarily_unavailable"),
        };
        Self {
            status,
            ..Self::new(code, public_message(&error))
        }
    }
}

impl IntoResponse for ProtocolError {
    fn into_response(self) -> Response {
        let mut response = (self.status, Json(self.fields())).into_response();
        let challenge = match self.code {
            "invalid_client" => Some(r#"Basic realm="OAuth clients""#),
            "invalid_token" => Some(r#"Bearer error="invalid_token""#),
            _ => None,
        };
        let challenge =
            challenge.map(|it| (header::WWW_AUTHENTICATE, HeaderValue::from_static(it)));
        response.headers_mut().extend(challenge);
        set_retry_after(&mut response);
        response
    }
}

/// An error from reading or changing an application.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ApplicationError {
    #[error("invalid field `{field}`: {problem}")]
    Invalid {
        field: &'static str,
        problem: String,
    },
    #[error("the OAuth application does not exist")]
    NotFound,
    #[error(
        "an account has at most {APPLICATIONS_PER_ACCOUNT} OAuth applications; delete one first"
    )]
    TooMany,
    #[error("the OAuth application was changed or deleted meanwhile; load it again")]
    Changed,
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ApplicationError {
    /// Returns `self` if a guard of the batch failed, and otherwise the database's error.
    pub(crate) fn if_guard_failed(self, error: DbError) -> Self {
        match error.failed_guard() {
            Some(_) => self,
            None => error.into(),
        }
    }
}

impl ToFailure for ApplicationError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooMany => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::Changed => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}
