use frontend_core::error::{ToFailure, public_message};
use http::StatusCode;

use crate::error::PageError;

/// The errors of a submitted form, by field name.
///
/// A [`Form`](super::Form) shows each beside its field. An error under any other name, such as `""`,
/// appears above the form.
#[derive(Clone, Debug, Default)]
pub struct Errors {
    pub(super) messages: Vec<(String, String)>,
    status: Option<StatusCode>,
}

impl Errors {
    /// Creates an empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a map with one message.
    pub fn of(field: &str, message: impl Into<String>) -> Self {
        let mut errors = Self::new();
        errors.add(field, message);
        errors
    }

    /// Creates a map with the message and status of a use case's error.
    pub fn from_failure(field: &str, error: &dyn ToFailure) -> Self {
        Self::of(field, public_message(error)).with_status(error.status())
    }

    /// Creates a map with the message and status of an error page.
    pub fn from_page_error(field: &str, error: PageError) -> Self {
        Self::of(field, error.message).with_status(error.status)
    }

    /// Adds a message.
    pub fn add(&mut self, field: &str, message: impl Into<String>) {
        self.messages.push((field.to_owned(), message.into()));
    }

    /// Replaces the default status, 422.
    #[must_use]
    pub fn with_status(mut self, status: StatusCode) -> Self {
        self.status = Some(status);
        self
    }

    /// Returns the first message of a field.
    pub fn get(&self, field: &str) -> Option<&str> {
        let found = self.messages.iter().find(|(name, _)| name == field);
        found.map(|(_, message)| message.as_str())
    }

    /// Returns whether there is no error.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Returns the status of the page that shows the form: 200 if there is no error.
    pub fn status(&self) -> StatusCode {
        match self.is_empty() {
            true => StatusCode::OK,
            false => self.status.unwrap_or(StatusCode::UNPROCESSABLE_ENTITY),
        }
    }
}
