//! Errors in the form of RFC 7644, section 3.12.

use axum::response::{IntoResponse, Response};
use domain::Failure;
use frontend_core::error::{ToFailure, public_message, set_retry_after};
use http::{HeaderValue, StatusCode, header};
use serde_json::json;

use crate::protocol::respond;

pub(crate) type Result<T, E = ScimError> = std::result::Result<T, E>;

#[derive(Debug)]
pub(crate) struct ScimError {
    status: StatusCode,
    scim_type: Option<&'static str>,
    detail: String,
    /// Whether a concurrent change caused it, so that the request can be repeated at once.
    pub(crate) is_race: bool,
}

impl ScimError {
    pub(crate) fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self {
            status,
            scim_type: None,
            detail: detail.into(),
            is_race: false,
        }
    }

    pub(crate) fn bad(scim_type: &'static str, detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail).with_type(scim_type)
    }

    pub(crate) fn invalid(detail: impl Into<String>) -> Self {
        Self::bad("invalidValue", detail)
    }

    pub(crate) fn conflict(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, detail).with_type("uniqueness")
    }

    pub(crate) fn not_found(what: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, format!("there is no such {what}"))
    }

    pub(crate) fn race() -> Self {
        let detail = "the resource was changed at the same time; try again";
        Self {
            is_race: true,
            ..Self::new(StatusCode::SERVICE_UNAVAILABLE, detail)
        }
    }

    pub(crate) fn with_type(mut self, scim_type: &'static str) -> Self {
        self.scim_type = Some(scim_type);
        self
    }
}

impl<E: ToFailure> From<E> for ScimError {
    fn from(error: E) -> Self {
        match (error.failure(), error.status()) {
            (Failure::Conflict, _) => Self::race(),
            (_, StatusCode::UNPROCESSABLE_ENTITY) => Self::invalid(error.to_string()),
            (_, status) => Self::new(status, public_message(&error)),
        }
    }
}

impl IntoResponse for ScimError {
    fn into_response(self) -> Response {
        let mut body = json!({
            "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
            "status": self.status.as_str(),
            "detail": self.detail,
        });
        if let Some(scim_type) = self.scim_type {
            body["scimType"] = scim_type.into();
        }
        let mut response = respond(self.status, &body);
        set_retry_after(&mut response);
        if self.status == StatusCode::UNAUTHORIZED {
            let challenge = HeaderValue::from_static("Bearer realm=\"SCIM\"");
            response
                .headers_mut()
                .insert(header::WWW_AUTHENTICATE, challenge);
        }
        response
    }
}
