//! Resetting a forgotten password.

use std::sync::Arc;

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::accounts::{AccountMail, LinkSecret, check_email};
use frontend_core::api::ApiError;
use frontend_core::config::PasswordPolicy;
use frontend_core::request::Peer;
use frontend_ui::components::{Alert, Button};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::Visitor;
use http::StatusCode;
use maud::html;
use serde::Deserialize;

use crate::mail;
use crate::pages::emails::EmailForm;
use crate::pages::fields::{check_retyped, edit_error, email_field, narrow, with_new_password};
use crate::pages::paths::{FORGOT_PASSWORD, RESET_PASSWORD};
use crate::rate_limit::RateLimits;

#[derive(Deserialize)]
pub(super) struct ResetForm {
    code: String,
    password: String,
    retype: String,
}

pub(super) async fn show_request(visitor: Visitor) -> Response {
    request_page(&visitor, "", &Errors::new())
}

/// Enqueues the mail. Only the job looks the address up, so neither the response nor its timing
/// shows whether an account has it.
pub(super) async fn request(
    visitor: Visitor,
    Extension(limits): Extension<Arc<RateLimits>>,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<EmailForm>,
) -> Response {
    let (state, email) = (visitor.state(), form.email.trim());
    let enqueued = async {
        check_email(email)?;
        if state.site().passwords == PasswordPolicy::Off {
            return Err(ApiError::invalid("passwords are turned off on this server"));
        }
        if !mail::is_available(state) {
            return Err(ApiError::invalid("mail is not configured on this server"));
        }
        limits.reset(state, peer)?;
        limits.mail_to(state, email)?;
        let email = email.to_owned();
        let mail = AccountMail::PasswordReset { email };
        Ok(state.forge.accounts.enqueue_mail(&mail).await?)
    };
    if let Err(error) = enqueued.await {
        let errors = Errors::of("email", error.message()).with_status(error.status());
        return request_page(&visitor, email, &errors);
    }
    let body = html! {
        p { "If an account has verified this address, a link to reset its password is on its way." }
        (Button::link("Back to sign in", "/login"))
    };
    narrow(&visitor, "Check your mail", &body, &Errors::new())
}

fn request_page(visitor: &Visitor, email: &str, errors: &Errors) -> Response {
    let body = html! {
        @if visitor.state().site().passwords == PasswordPolicy::Off {
            (Alert::info("Passwords are turned off on this server. Use single sign-on."))
        } @else if visitor.state().site().mailer.is_some() {
            p { "Enter a verified address of your account to get a link." }
            (Form::post(visitor, FORGOT_PASSWORD)
                .errors(errors)
                .field(email_field(email).autocomplete("email").autofocus())
                .submit("Send link"))
        } @else {
            (Alert::info("Mail is not configured on this server. Ask an administrator to set a new password for you."))
        }
        p.account-note { a href="/login" { "Back to sign in" } }
    };
    narrow(visitor, "Reset your password", &body, errors)
}

pub(super) async fn show_link(visitor: Visitor) -> Result<Response, PageError> {
    let secret = LinkSecret::new(&visitor.query("code").unwrap_or_default());
    let user = visitor
        .state()
        .forge
        .accounts
        .by_password_reset(&secret)
        .await?;
    Ok(link_page(&visitor, user.as_ref(), &secret, &Errors::new()))
}

/// Sets the password. The user then signs in as usual, with a second factor if there is one.
pub(super) async fn reset(
    visitor: Visitor,
    CsrfForm(form): CsrfForm<ResetForm>,
) -> Result<Response, PageError> {
    let (accounts, secret) = (&visitor.state().forge.accounts, LinkSecret::new(&form.code));
    let reset = async {
        check_retyped(&form.password, &form.retype)?;
        let reset = accounts.reset_password(&secret, &form.password).await;
        reset.map_err(edit_error)
    };
    if let Err(errors) = Box::pin(reset).await {
        let user = accounts.by_password_reset(&secret).await?;
        return Ok(link_page(&visitor, user.as_ref(), &secret, &errors));
    }
    let message =
        "Your password was changed and all sessions have ended. Sign in with the new one.";
    Ok(redirect("/login").success(message).into_response())
}

fn link_page(
    visitor: &Visitor,
    user: Option<&User>,
    secret: &LinkSecret,
    errors: &Errors,
) -> Response {
    let Some(user) = user else {
        let body = html! {
            p { "This link has expired or was already used." }
            (Button::link("Request a new link", FORGOT_PASSWORD).primary())
        };
        let page = narrow(visitor, "Reset your password", &body, &Errors::new());
        return (StatusCode::NOT_FOUND, page).into_response();
    };
    let form = Form::post(visitor, RESET_PASSWORD).hidden("code", secret.reveal());
    let body = html! {
        p { "It is for the account " strong { (user.name) } "." }
        (with_new_password(form.errors(errors), "New password").submit("Change password"))
    };
    narrow(visitor, "Choose a new password", &body, errors)
}
