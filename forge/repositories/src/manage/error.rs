//! Errors of the use cases that REST routes and forms share.

use domain::repositories::{
    CreateRepositoryError, EditRepositoryError, ForkRepositoryError, TopicError,
};
use frontend_core::api::ApiError;
use frontend_ui::form::Errors;

/// An error, and the input field that caused it.
#[derive(Debug)]
pub struct FieldError {
    /// The field's name, which is the same in REST and in forms.
    pub field: Option<&'static str>,
    /// The status and the message.
    pub error: ApiError,
}

impl FieldError {
    /// Reports an invalid value in a field.
    pub fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        Self::of(Some(field), ApiError::invalid(message))
    }

    /// Wraps an error, with its field if it has one.
    pub fn of(field: Option<&'static str>, error: impl Into<ApiError>) -> Self {
        let error = error.into();
        Self { field, error }
    }

    /// Wraps an error that belongs to no field.
    pub fn other(error: impl Into<ApiError>) -> Self {
        Self::of(None, error)
    }
}

impl From<FieldError> for ApiError {
    fn from(error: FieldError) -> Self {
        error.error
    }
}

impl From<CreateRepositoryError> for FieldError {
    fn from(error: CreateRepositoryError) -> Self {
        use CreateRepositoryError as E;
        let field = match error {
            E::Name(_) | E::NameTaken(_) => Some("name"),
            E::Description => Some("description"),
            E::Branch { .. } => Some("default_branch"),
            _ => None,
        };
        Self::of(field, error)
    }
}

impl From<ForkRepositoryError> for FieldError {
    fn from(error: ForkRepositoryError) -> Self {
        use ForkRepositoryError as E;
        let is_name = matches!(error, E::Name(_) | E::NameTaken(_));
        Self::of(is_name.then_some("name"), error)
    }
}

impl From<EditRepositoryError> for FieldError {
    fn from(error: EditRepositoryError) -> Self {
        use EditRepositoryError as E;
        let field = match error {
            E::Name(_) | E::NameTaken(_) => Some("name"),
            E::Description => Some("description"),
            E::Website => Some("website"),
            E::Branch { .. } | E::NoBranch(_) => Some("default_branch"),
            E::WiderThanOrigin => Some("visibility"),
            _ => None,
        };
        Self::of(field, error)
    }
}

impl From<TopicError> for FieldError {
    fn from(error: TopicError) -> Self {
        let is_input = matches!(
            error,
            TopicError::Invalid(_) | TopicError::TooMany | TopicError::Protected(_)
        );
        Self::of(is_input.then_some("topics"), error)
    }
}

impl From<FieldError> for Errors {
    fn from(FieldError { field, error }: FieldError) -> Self {
        Self::of(field.unwrap_or_default(), error.message()).with_status(error.status())
    }
}
