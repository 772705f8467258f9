use axum::Json;
use axum::response::{IntoResponse, Response};
use domain::permissions::{Access, Reason};
use http::{HeaderValue, StatusCode, header};
use serde::Serialize;

use crate::error::{ToFailure, public_message, set_retry_after};

/// An error response of the REST API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    status: StatusCode,
    message: String,
    location: Option<HeaderValue>,
}

/// The body of an error response, in Gitea's format.
#[derive(Debug, Serialize, utoipa::ToSchema)]
#[schema(as = APIError)]
pub struct ErrorBody<'a> {
    /// The cause of the error.
    message: &'a str,
    /// The address of the API's documentation.
    url: &'static str,
}

impl ApiError {
    /// Refuses the token of an OAuth application or a service account. A route that reveals or
    /// creates a credential calls it, because that credential would outlive the token.
    pub fn refuse_delegated(viewer: &domain::Viewer) -> Result<(), Self> {
        match viewer.signed_in() {
            Some(signed_in) if signed_in.scopes.is_delegated() => Err(Self::new(
                StatusCode::FORBIDDEN,
                "an OAuth application may not manage credentials: use a personal access token",
            )),
            Some(signed_in) if signed_in.user.service_of.is_some() => Err(Self::new(
                StatusCode::FORBIDDEN,
                "a service account may not manage credentials",
            )),
            _ => Ok(()),
        }
    }

    /// Creates an error with a status and a message for the client.
    pub fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
            location: None,
        }
    }

    /// Returns the HTTP status.
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// Returns the message for the client.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Creates the 404 error for a resource that is missing or hidden from the viewer.
    pub fn not_found() -> Self {
        Self::new(StatusCode::NOT_FOUND, "not found")
    }

    /// Creates a 422 error for invalid input.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    }

    /// Creates a 403 error that states the reason, or Gitea's 423 for an archived repository.
    pub fn forbidden(reason: Reason) -> Self {
        let status = match reason {
            Reason::Archived => StatusCode::LOCKED,
            _ => StatusCode::FORBIDDEN,
        };
        Self::new(status, reason.to_string())
    }

    /// Creates a redirect, by which an extractor ends a request.
    pub(crate) fn redirect(status: StatusCode, message: String, location: HeaderValue) -> Self {
        Self {
            status,
            message,
            location: Some(location),
        }
    }

    /// Turns an access decision other than `Granted` into its error.
    pub fn require(access: Access) -> Result<(), Self> {
        match access {
            Access::Granted => Ok(()),
            Access::Hidden => Err(Self::not_found()),
            Access::SignIn => Err(Self::new(
                StatusCode::UNAUTHORIZED,
                "sign in with a password or access token",
            )),
            Access::Forbidden(reason) => Err(Self::forbidden(reason)),
        }
    }
}

impl<E: ToFailure> From<E> for ApiError {
    fn from(error: E) -> Self {
        Self::new(error.status(), public_message(&error))
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let body = ErrorBody {
            message: &self.message,
            url: "https://docs.gitea.com/api/",
        };
        let mut response = (self.status, Json(body)).into_response();
        set_retry_after(&mut response);
        if let Some(location) = self.location {
            let headers = response.headers_mut();
            headers.insert(header::LOCATION, location);
            // Browsers would remember it even after the old name is in use again.
            headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
            return response;
        }
        // Lets the page middleware render the rejection of a shared extractor as a page.
        response.extensions_mut().insert(self);
        response
    }
}
