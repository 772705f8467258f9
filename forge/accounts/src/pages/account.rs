//! The account settings: password, email addresses, name and deletion.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::accounts::{AccountEdit, DeleteUserError};
use frontend_core::auth::{AuthError, clear_cookie, sign_in};
use frontend_core::error::ToFailure;
use frontend_core::request::Peer;
use frontend_ui::components::{Alert, DangerZone, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form, check_confirmation};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::{HeaderMap, header};
use maud::{Markup, html};
use serde::Deserialize;

use crate::pages::fields::{check_retyped, edit_error, narrow, with_new_password};
use crate::pages::paths::{ACCOUNT, DELETE, RENAME};
use crate::pages::{emails, rename, sign_up};
use crate::security::{confirm_identity, uses_password};

const NO_PASSWORD: &str = "This account signs in with single sign-on, and has no password here.";

/// The form of the page that was refused, with its input.
#[derive(Clone, Copy)]
pub(super) enum Refused<'a> {
    Nothing,
    Password,
    Email(&'a str),
    Name(&'a str),
    Deletion,
}

#[derive(Deserialize)]
pub(super) struct PasswordForm {
    old_password: String,
    password: String,
    retype: String,
}

#[derive(Deserialize)]
pub(super) struct DeleteForm {
    confirm: String,
    #[serde(default)]
    password: String,
    #[serde(default)]
    purge: bool,
}

pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    page(&visitor, &user, Refused::Nothing, &Errors::new()).await
}

/// Changes the password. All sessions end, and the requesting browser gets a new one.
pub(super) async fn change_password(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    CsrfForm(form): CsrfForm<PasswordForm>,
) -> Result<Response, PageError> {
    let changed = match set_password(&visitor, &user, &form, peer).await {
        Ok(changed) => changed,
        Err(errors) => return page(&visitor, &user, Refused::Password, &errors).await,
    };
    let next = redirect(if user.must_change_password {
        "/"
    } else {
        ACCOUNT
    });
    let next = next.success("Your password was changed, and all other sessions have ended.");
    Ok(sign_up::with_session(&visitor, &headers, &changed, next).await)
}

async fn set_password(
    visitor: &Visitor,
    user: &User,
    form: &PasswordForm,
    peer: Peer,
) -> Result<User, Errors> {
    check_retyped(&form.password, &form.retype)?;
    let uses_password = uses_password(visitor, user).await;
    if !uses_password.map_err(|error| Errors::from_page_error("", error))? {
        return Err(Errors::of("", NO_PASSWORD));
    }
    let old = ("old_password", "the old password is wrong");
    let user = check_password(visitor, user, &form.old_password, peer, old).await?;
    if user.must_change_password && form.password == form.old_password {
        return Err(Errors::of(
            "password",
            "the new password must differ from the old one",
        ));
    }
    let edit = AccountEdit {
        password: Some(&form.password),
        must_change_password: Some(false),
        ..AccountEdit::default()
    };
    let accounts = &visitor.state().forge.accounts;
    accounts.edit(&user, edit).await.map_err(edit_error)
}

/// Verifies the password, throttled as in a sign-in. Returns the account as it was then, so that a
/// concurrent password change makes the caller's change fail.
async fn check_password(
    visitor: &Visitor,
    user: &User,
    password: &str,
    peer: Peer,
    (field, message): (&str, &str),
) -> Result<User, Errors> {
    let wrong = || Errors::of(field, message).with_status(AuthError::Wrong.status());
    match sign_in(visitor.state(), &user.name, password, peer).await {
        Ok(viewer) => {
            let found = viewer.user().filter(|found| found.id == user.id);
            found.cloned().ok_or_else(wrong)
        }
        Err(AuthError::Wrong) => Err(wrong()),
        Err(error) => Err(Errors::from_failure("", &error)),
    }
}

pub(super) async fn delete(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<DeleteForm>,
) -> Result<Response, PageError> {
    if let Err(errors) = delete_account(&visitor, &user, &form, peer).await {
        return page(&visitor, &user, Refused::Deletion, &errors).await;
    }
    let cookie = [(header::SET_COOKIE, clear_cookie(visitor.base().is_secure()))];
    Ok((cookie, redirect("/").success("Your account was deleted.")).into_response())
}

async fn delete_account(
    visitor: &Visitor,
    user: &User,
    form: &DeleteForm,
    peer: Peer,
) -> Result<(), Errors> {
    let confirmed = check_confirmation(&user.name, &form.confirm);
    confirmed.map_err(|error| Errors::from_page_error("", error))?;
    let wrong = ("", "the password is wrong");
    let general = |error| Errors::from_page_error("", error);
    let user = if uses_password(visitor, user).await.map_err(general)? {
        check_password(visitor, user, &form.password, peer, wrong).await?
    } else {
        let confirmed = confirm_identity(visitor, user, "", peer).await;
        confirmed.map(|()| user.clone()).map_err(general)?
    };
    let deleted = visitor
        .state()
        .forge
        .accounts
        .delete(&user, form.purge)
        .await;
    deleted.map_err(|error| match error {
        DeleteUserError::Owns(kind) => Errors::of(
            "",
            format!("you still own {kind}: transfer them, or choose to delete them too"),
        ),
        error => Errors::from_failure("", &error),
    })
}

/// Renders the page, with the errors in the refused form.
pub(super) async fn page(
    visitor: &Visitor,
    user: &User,
    refused: Refused<'_>,
    errors: &Errors,
) -> Result<Response, PageError> {
    let none = Errors::new();
    if user.must_change_password {
        let body = html! {
            p { "You must change your password before you can use this account." }
            (password_form(visitor, errors))
        };
        return Ok(narrow(visitor, "Change your password", &body, errors));
    }
    let password_errors = match refused {
        Refused::Password => errors,
        _ => &none,
    };
    let (email, email_errors) = match refused {
        Refused::Email(email) => (email, errors),
        _ => ("", &none),
    };
    let (name, name_errors) = match refused {
        Refused::Name(name) => (name, errors),
        _ => (user.name.as_str(), &none),
    };
    let uses_password = uses_password(visitor, user).await?;
    let addresses = visitor.state().forge.accounts.emails(user.id).await?;
    let content = html! {
        (Heading::page("Account"))
        @if let (Refused::Deletion, Some(message)) = (refused, errors.get("")) {
            (Alert::error(html! { strong { "Your account was not deleted. " } span.sentence { (message) } }))
        }
        @if uses_password {
            (Heading::section("Password").description(
                "A new password ends your other sessions. Access tokens and SSH keys stay valid.",
            ))
            (password_form(visitor, password_errors))
        } @else {
            (Heading::section("Password").description(NO_PASSWORD))
        }
        (emails::section(visitor, &addresses, email, email_errors))
        (rename::section(visitor, ACCOUNT, RENAME, name, name_errors))
        (danger_zone(visitor, user, uses_password))
    };
    let title = "Account";
    Ok((
        errors.status(),
        Page { title, content }.in_user_settings(visitor),
    )
        .into_response())
}

fn password_form(visitor: &Visitor, errors: &Errors) -> Form {
    let form = Form::post(visitor, ACCOUNT).errors(errors);
    let form = form.field(current_password("old_password", "Old password"));
    with_new_password(form, "New password").submit("Change password")
}

fn current_password(name: &str, label: &str) -> Field {
    let field = Field::password(name, label);
    field.autocomplete("current-password").required()
}

fn danger_zone(visitor: &Visitor, user: &User, uses_password: bool) -> Markup {
    let purge =
        "Also delete all my repositories and packages, including those that could be restored";
    let confirm = Confirm::new(visitor, DELETE, "Delete account")
        .title("Delete your account?")
        .message("This cannot be undone. Your keys and tokens stop working, and anyone can take your name.")
        .field(Field::checkbox("purge", purge, false));
    let confirm = match uses_password {
        true => confirm.field(current_password("password", "Password")),
        false => confirm,
    };
    let confirm = confirm.type_name(&user.name);
    let text = "Deletes your profile, email addresses, keys and tokens for good.";
    html! { (DangerZone::new().row("Delete this account", text, confirm)) }
}
