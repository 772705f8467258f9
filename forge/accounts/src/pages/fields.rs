//! Fields and errors that several forms share.

use axum::response::{IntoResponse, Response};
use domain::accounts::{CreateUserError, EditAccountError, ProfileError};
use domain::limits::{EMAIL, PASSWORD_MIN, USER_NAME};
use frontend_core::api::ApiError;
use frontend_ui::form::{Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};

pub(super) fn name_field(label: &str, value: &str) -> Field {
    let field = Field::text("user_name", label).value(value);
    field.max_length(USER_NAME).required()
}

pub(super) fn email_field(value: &str) -> Field {
    let field = Field::email("email", "Email address").value(value);
    field.max_length(EMAIL).required()
}

/// Adds the fields `password` and `retype`.
pub(super) fn with_new_password(form: Form, label: &str) -> Form {
    let field = |name, label: &str| {
        let field = Field::password(name, label);
        field.autocomplete("new-password").required()
    };
    form.field(field("password", label).hint(format!("At least {PASSWORD_MIN} characters.")))
        .field(field("retype", &format!("{label} again")))
}

pub(super) fn check_retyped(password: &str, retype: &str) -> Result<(), Errors> {
    match password == retype {
        true => Ok(()),
        false => Err(Errors::of("retype", "the two passwords do not match")),
    }
}

/// Converts an error that belongs to no field.
pub(super) fn general_error(error: ApiError) -> Errors {
    Errors::of("", error.message()).with_status(error.status())
}

pub(super) fn create_error(error: CreateUserError) -> Errors {
    let field = match error {
        CreateUserError::Name(_) | CreateUserError::NameTaken(_) => "user_name",
        CreateUserError::Email(_) | CreateUserError::EmailTaken(_) => "email",
        CreateUserError::FullName => "full_name",
        CreateUserError::Password(_) => "password",
        _ => "",
    };
    Errors::from_failure(field, &error)
}

pub(super) fn edit_error(error: EditAccountError) -> Errors {
    let field = match error {
        EditAccountError::Invalid(error) => return create_error(error),
        EditAccountError::Password(_) => "password",
        EditAccountError::Profile(ProfileError::Description) => "description",
        EditAccountError::Profile(ProfileError::Website) => "website",
        EditAccountError::Profile(ProfileError::Location) => "location",
        _ => "",
    };
    Errors::from_failure(field, &error)
}

/// Renders a small centred page with the status of its form's errors.
pub(super) fn narrow(visitor: &Visitor, title: &str, body: &Markup, errors: &Errors) -> Response {
    let content = html! { h1 { (title) } (body) };
    (errors.status(), Page { title, content }.narrow(visitor)).into_response()
}
