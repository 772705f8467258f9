//! Errors with GitHub's statuses and bodies. Clients match on the fixed texts.

use std::fmt;

use axum::response::{IntoResponse, Response};
use domain::Access;
use frontend_core::api::ApiError;
use frontend_core::error::set_retry_after;
use http::StatusCode;
use serde::Serialize;

const DOCUMENTATION_URL: &str = "https://docs.github.com/enterprise-server@3.17/rest";

/// The start of the text of `Reason::JobPermission`.
const JOB_REFUSAL: &str = "the job's token lacks a permission";

/// The result of a handler.
pub type Result<T = Response, E = Error> = std::result::Result<T, E>;

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    status: StatusCode,
    message: String,
    errors: Vec<Detail>,
    /// The redirect by which an extractor ended the request.
    redirect: Option<Box<ApiError>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
struct Detail {
    #[serde(skip_serializing_if = "String::is_empty")]
    resource: String,
    code: &'static str,
    #[serde(skip_serializing_if = "String::is_empty")]
    field: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    message: String,
}

#[derive(Serialize)]
struct ErrorBody<'a> {
    message: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    errors: Vec<Detail>,
    documentation_url: &'static str,
    status: &'a str,
}

impl Error {
    /// Creates an error with exactly this status and message.
    pub fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
            errors: Vec::new(),
            redirect: None,
        }
    }

    /// Creates the 404 for a resource that is missing or hidden.
    pub fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, "Not Found")
    }

    /// Creates the 401 for an anonymous caller.
    pub fn unauthenticated() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "Requires authentication")
    }

    /// Creates a 403.
    pub fn forbidden(message: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    /// Creates a 422 without a list of errors.
    pub fn unprocessable(message: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    }

    /// Creates the 422 for a field with an invalid value.
    pub fn invalid(resource: &str, field: &str, message: impl Into<String>) -> Self {
        Self::validation(resource, field, "invalid", message.into())
    }

    /// Creates the 422 for a required field that is absent.
    pub fn missing_field(resource: &str, field: &str) -> Self {
        Self::validation(resource, field, "missing_field", String::new())
    }

    /// Creates the 422 for a value that must be unique.
    pub fn already_exists(resource: &str, field: &str) -> Self {
        Self::validation(resource, field, "already_exists", String::new())
    }

    /// Creates the 422 for a rule that concerns no single field.
    pub fn custom(resource: &str, message: impl Into<String>) -> Self {
        Self::validation(resource, "", "custom", message.into())
    }

    /// Creates the 422 for a field or parameter that this server cannot obey.
    pub fn unsupported(field: &str) -> Self {
        let message = format!("this server does not support `{field}` with this value");
        Self::validation("", field, "custom", message)
    }

    fn validation(resource: &str, field: &str, code: &'static str, message: String) -> Self {
        let detail = Detail {
            resource: resource.to_owned(),
            code,
            field: field.to_owned(),
            message,
        };
        Self {
            errors: vec![detail],
            ..Self::unprocessable("Validation Failed")
        }
    }

    /// Turns an access decision other than `Granted` into its error.
    pub fn require(access: Access) -> Result<()> {
        Ok(ApiError::require(access)?)
    }

    /// Returns the HTTP status.
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// Returns the top-level message. `Display` has the details of a failed validation.
    pub fn message(&self) -> &str {
        &self.message
    }

    fn convert(error: ApiError) -> Self {
        let (status, message) = (error.status(), error.message().to_owned());
        match status {
            StatusCode::NOT_FOUND => Self::not_found(),
            StatusCode::UNAUTHORIZED
                if ApiError::require(Access::SignIn).as_ref() == Err(&error) =>
            {
                Self::unauthenticated()
            }
            StatusCode::UNAUTHORIZED => Self {
                errors: Self::custom("", message).errors,
                ..Self::new(status, "Bad credentials")
            },
            StatusCode::FORBIDDEN if message.starts_with(JOB_REFUSAL) => {
                Self::forbidden(format!("Resource not accessible by integration: {message}"))
            }
            StatusCode::BAD_REQUEST if is_invalid_path(&error) => Self::not_found(),
            StatusCode::LOCKED => Self::forbidden(message),
            StatusCode::UNPROCESSABLE_ENTITY => Self::from_invalid_input(&message),
            _ => Self {
                redirect: status.is_redirection().then(|| Box::new(error)),
                ..Self::new(status, message)
            },
        }
    }

    /// Converts the messages of the shared parser, which name the field in backticks.
    fn from_invalid_input(message: &str) -> Self {
        if message.starts_with("the body is not valid JSON") {
            return Self::new(StatusCode::BAD_REQUEST, "Problems parsing JSON");
        }
        let mut parts = message.split('`');
        let (code, field) = match (parts.next(), parts.next()) {
            (Some("missing field " | "missing query parameter "), Some(field)) => {
                ("missing_field", field)
            }
            // `gh` prints the message only for the code `custom`.
            (Some("invalid field " | "invalid query parameter "), Some(field)) => ("custom", field),
            _ => ("custom", ""),
        };
        Self::validation("Request", field, code, message.to_owned())
    }
}

/// Returns whether an error is axum's rejection of a path parameter, such as an id that is no number.
pub(crate) fn is_invalid_path(error: &ApiError) -> bool {
    error.message().starts_with("Invalid URL")
}

impl<E: Into<ApiError>> From<E> for Error {
    fn from(error: E) -> Self {
        Self::convert(error.into())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(Detail {
            code,
            field,
            message,
            ..
        }) = self.errors.first()
        else {
            return f.write_str(&self.message);
        };
        match *code {
            _ if !message.is_empty() => f.write_str(message),
            "missing_field" => write!(f, "{field} is missing"),
            "already_exists" => write!(f, "{field} already exists"),
            _ => write!(f, "{field} is invalid"),
        }
    }
}

impl std::error::Error for Error {}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        if let Some(redirect) = self.redirect {
            return (*redirect).into_response();
        }
        let body = ErrorBody {
            message: self.message,
            errors: self.errors,
            documentation_url: DOCUMENTATION_URL,
            status: self.status.as_str(),
        };
        let mut response = crate::json(self.status, &body);
        set_retry_after(&mut response);
        response
    }
}
