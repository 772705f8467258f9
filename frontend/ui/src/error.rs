//! Error pages.

use axum::response::{IntoResponse, Response};
use domain::permissions::Reason;
use frontend_core::api::ApiError;
use frontend_core::auth::ENROLL_PATH;
use http::StatusCode;
use maud::{Markup, html};

use crate::components::Button;
use crate::format::starts_with_name;
use crate::icons;
use crate::layout::Page;
use crate::visitor::Visitor;
use frontend_core::error::{ToFailure, public_message, set_retry_after};

/// An error that is shown as a page.
#[derive(Clone, Debug)]
pub struct PageError {
    /// The HTTP status.
    pub status: StatusCode,
    /// The text shown to the visitor.
    pub message: String,
}

impl PageError {
    /// Creates an error page.
    pub fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
        }
    }

    /// Returns the error for a resource that is missing or hidden from the viewer.
    pub fn not_found() -> Self {
        let message = "There is nothing here, or nothing that you may see.";
        Self::new(StatusCode::NOT_FOUND, message)
    }

    /// Renders the error.
    pub fn page(&self, visitor: &Visitor) -> Response {
        self.page_with(visitor, &html! {})
    }

    /// Renders the error above more content.
    pub(crate) fn page_with(&self, visitor: &Visitor, below: &Markup) -> Response {
        // Each module wraps the reason in its own error, so only the text is left of it here.
        let needs_two_factor = self.message == Reason::TwoFactor.to_string();
        let title = match self.status {
            _ if needs_two_factor => "Two-factor authentication required",
            StatusCode::NOT_FOUND => "Not found",
            StatusCode::FORBIDDEN => "Not allowed",
            StatusCode::INTERNAL_SERVER_ERROR => "The server failed",
            StatusCode::SERVICE_UNAVAILABLE => "Not available at the moment",
            _ => "This did not work",
        };
        let may_need_account = self.status == StatusCode::NOT_FOUND && visitor.user().is_none();
        let content = html! {
            div.error-page {
                p.status aria-hidden="true" { (self.status.as_u16()) }
                h1 { (title) }
                p.lead.sentence.verbatim[starts_with_name(&self.message)] { (self.message) }
                @if may_need_account { p.lead { "If it is private, sign in to see it." } }
                div.row {
                    @if let Some(referrer) = visitor.referrer() {
                        (Button::link("Go back", referrer).icon(icons::LuArrowLeft))
                    }
                    @if needs_two_factor {
                        (Button::link("Set up two-factor authentication", ENROLL_PATH).primary())
                    } @else {
                        (Button::link("Go to the front page", "/").primary())
                    }
                }
            }
            (below)
        };
        let mut response = Page { title, content }.render_error(visitor);
        *response.status_mut() = self.status;
        set_retry_after(&mut response);
        response
    }
}

impl PageError {
    /// Converts the rejection of an extractor that pages share with the REST API.
    pub(crate) fn from_api(error: ApiError) -> Self {
        match error.status() {
            StatusCode::NOT_FOUND => Self::not_found(),
            status => Self::new(status, error.message()),
        }
    }
}

impl<E: ToFailure> From<E> for PageError {
    fn from(error: E) -> Self {
        Self {
            status: error.status(),
            message: public_message(&error),
        }
    }
}

/// The layout needs the visitor, so the middleware replaces this response by the rendered page.
impl IntoResponse for PageError {
    fn into_response(self) -> Response {
        let mut response = self.status.into_response();
        response.extensions_mut().insert(self);
        response
    }
}
