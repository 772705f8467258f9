use axum::response::{IntoResponse, Response};
use domain::accounts::{CreateUserError, NewUser};
use frontend_ui::components::Heading;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{AdminUser, Visitor};
use maud::html;
use serde::Deserialize;

use super::user::user_path;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct NewUserForm {
    name: String,
    email: String,
    full_name: String,
    password: String,
    must_change_password: bool,
    admin: bool,
}

pub(super) async fn show(_: AdminUser, visitor: Visitor) -> Response {
    let form = NewUserForm {
        must_change_password: true,
        ..NewUserForm::default()
    };
    page(&visitor, &form, &Errors::new())
}

pub(super) async fn create(
    _: AdminUser,
    visitor: Visitor,
    CsrfForm(form): CsrfForm<NewUserForm>,
) -> Response {
    let new = NewUser {
        name: form.name.trim(),
        email: form.email.trim(),
        full_name: form.full_name.trim(),
        password: &form.password,
        is_admin: form.admin,
        must_change_password: form.must_change_password,
        ..NewUser::default()
    };
    match visitor.state().forge.accounts.create(new).await {
        Ok(user) => redirect(user_path(&user))
            .success(format!("The user {} was created.", user.name))
            .into_response(),
        Err(error) => page(
            &visitor,
            &form,
            &Errors::from_failure(field_of(&error), &error),
        ),
    }
}

/// Returns the field beside which an error is shown.
pub(super) fn field_of(error: &CreateUserError) -> &'static str {
    match error {
        CreateUserError::Email(_) | CreateUserError::EmailTaken(_) => "email",
        CreateUserError::FullName => "full_name",
        CreateUserError::Password(_) => "password",
        CreateUserError::Db(_) => "",
        _ => "name",
    }
}

fn page(visitor: &Visitor, values: &NewUserForm, errors: &Errors) -> Response {
    let form = Form::post(visitor, "/-/admin/users/new")
        .errors(errors)
        .field(
            Field::text("name", "User name")
                .value(&values.name)
                .autocomplete("off")
                .required()
                .autofocus(),
        )
        .field(
            Field::email("email", "Email address")
                .value(&values.email)
                .autocomplete("off")
                .required(),
        )
        .field(Field::text("full_name", "Full name").value(&values.full_name))
        .field(
            Field::password("password", "Password")
                .autocomplete("new-password")
                .required(),
        )
        .field(Field::checkbox(
            "must_change_password",
            "Require a new password at the first sign-in",
            values.must_change_password,
        ))
        .field(Field::checkbox("admin", "Site administrator", values.admin))
        .submit("Create user")
        .cancel("/-/admin/users");
    let content = html! { (Heading::page("New user")) (form) };
    (
        errors.status(),
        Page {
            title: "New user",
            content,
        }
        .in_administration(visitor),
    )
        .into_response()
}
