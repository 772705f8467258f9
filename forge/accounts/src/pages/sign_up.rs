//! Creating an account by signing up or with an invitation.

use std::sync::Arc;

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::accounts::{Invitation, LinkSecret, NewInvitation, NewUser, check_email};
use frontend_core::auth::session_cookie;
use frontend_core::config::PasswordPolicy;
use frontend_core::error::error_chain;
use frontend_core::request::Peer;
use frontend_ui::components::Button;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Form};
use frontend_ui::format::encode_query;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::{HeaderMap, StatusCode, header};
use maud::{Markup, html};
use serde::Deserialize;

use crate::mail;
use crate::pages::emails::LinkForm;
use crate::pages::fields::{
    check_retyped, create_error, email_field, general_error, name_field, narrow, with_new_password,
};
use crate::pages::paths::{INVITATION, JOIN, SIGN_UP};
use crate::rate_limit::RateLimits;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SignUpForm {
    user_name: String,
    email: String,
    password: String,
    retype: String,
    /// The secret of an invitation.
    code: String,
}

impl SignUpForm {
    fn to_new(&self) -> Result<NewUser<'_>, Errors> {
        check_retyped(&self.password, &self.retype)?;
        Ok(NewUser {
            name: self.user_name.trim(),
            email: self.email.trim(),
            password: &self.password,
            ..NewUser::default()
        })
    }

    fn with_credentials(&self, form: Form) -> Form {
        let name = name_field("User name", &self.user_name).autocomplete("username");
        let form = form.field(name.hint("Letters, digits, “-”, “_” and “.”."));
        with_new_password(form, "Password").submit("Create account")
    }
}

fn require_enabled(visitor: &Visitor) -> Result<(), PageError> {
    let message =
        "Signing up is turned off on this server. Ask an administrator for an invitation.";
    match visitor.state().site().sign_up.enabled {
        true => Ok(()),
        false => Err(PageError::new(StatusCode::FORBIDDEN, message)),
    }
}

pub(super) async fn show(visitor: Visitor) -> Result<Response, PageError> {
    if visitor.user().is_some() {
        return Ok(redirect("/").into_response());
    }
    require_enabled(&visitor)?;
    Ok(page(&visitor, &SignUpForm::default(), &Errors::new()))
}

pub(super) async fn submit(
    visitor: Visitor,
    Extension(limits): Extension<Arc<RateLimits>>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    CsrfForm(form): CsrfForm<SignUpForm>,
) -> Result<Response, PageError> {
    require_enabled(&visitor)?;
    Ok(
        match Box::pin(sign_up(&visitor, &limits, peer, &form)).await {
            Ok(Some(user)) => with_session(&visitor, &headers, &user, welcome(&user, "/")).await,
            Ok(None) => {
                let body = html! {
                    p.wrap { "A link is on its way to " strong { (form.email.trim()) } ". Open it to finish signing up." }
                };
                narrow(&visitor, "Check your mail", &body, &Errors::new())
            }
            Err(errors) => page(&visitor, &form, &errors),
        },
    )
}

/// Creates the account, or returns `None` after enqueueing the mail that leads to it.
async fn sign_up(
    visitor: &Visitor,
    limits: &RateLimits,
    peer: Peer,
    form: &SignUpForm,
) -> Result<Option<User>, Errors> {
    let (state, email) = (visitor.state(), form.email.trim());
    let (accounts, config) = (&state.forge.accounts, &state.site().sign_up);
    check_email(email).map_err(create_error)?;
    if !config.admits(email) {
        let domains = config.allowed_domains.join(", ");
        return Err(Errors::of(
            "email",
            format!("only addresses at {domains} may sign up"),
        ));
    }
    limits.sign_up(state, peer).map_err(general_error)?;
    let send_mail = mail::is_available(state);
    if config.needs_confirmation() {
        limits.mail_to(state, email).map_err(general_error)?;
        let new = NewInvitation {
            email,
            inviter: None,
            organization: None,
            send_mail: true,
        };
        return accounts
            .invite(new)
            .await
            .map(|_| None)
            .map_err(create_error);
    }
    let new = NewUser {
        is_email_unverified: true,
        send_mail,
        ..form.to_new()?
    };
    accounts.create(new).await.map(Some).map_err(create_error)
}

fn page(visitor: &Visitor, values: &SignUpForm, errors: &Errors) -> Response {
    let email = email_field(&values.email).autocomplete("email").autofocus();
    let form = Form::post(visitor, SIGN_UP).errors(errors);
    let form = match visitor.state().site().sign_up.needs_confirmation() {
        true => form
            .field(email.hint("You will get a link to choose your name and password."))
            .submit("Send link"),
        false => values.with_credentials(form.field(email)),
    };
    let body = html! { (form) (sign_in_hint("/login")) };
    narrow(visitor, "Create your account", &body, errors)
}

fn sign_in_hint(href: &str) -> Markup {
    html! { p.account-note { "Already have an account? " a href=(href) { "Sign in" } } }
}

fn welcome(user: &User, path: &str) -> Redirect {
    redirect(path).success(format!("Welcome, {}. Your account is ready.", user.name))
}

/// Signs in a user who has just chosen a password, and redirects.
pub(super) async fn with_session(
    visitor: &Visitor,
    headers: &HeaderMap,
    user: &User,
    next: Redirect,
) -> Response {
    let agent = headers
        .get(header::USER_AGENT)
        .and_then(|value| value.to_str().ok());
    let tokens = &visitor.state().forge.tokens;
    match tokens
        .open_browser_session(user, agent.unwrap_or_default())
        .await
    {
        Ok(secret) => {
            let cookie = session_cookie(&secret, visitor.base().is_secure());
            ([(header::SET_COOKIE, cookie)], next).into_response()
        }
        // The password is stored, so the user can sign in with it.
        Err(error) => {
            tracing::warn!(error = %error_chain(&error), "cannot open a session for a new password");
            redirect("/login")
                .info("Sign in with your new password.")
                .into_response()
        }
    }
}

/// Shows the page of an invitation's link. Only its button uses the link up.
pub(super) async fn show_invitation(visitor: Visitor) -> Result<Response, PageError> {
    let values = SignUpForm {
        code: visitor.query("code").unwrap_or_default(),
        ..SignUpForm::default()
    };
    let invitation = find(&visitor, &values.code).await?;
    Ok(invitation_page(
        &visitor,
        &invitation,
        &values,
        &Errors::new(),
    ))
}

pub(super) async fn create_invited(
    visitor: Visitor,
    headers: HeaderMap,
    CsrfForm(form): CsrfForm<SignUpForm>,
) -> Result<Response, PageError> {
    let invitation = find(&visitor, &form.code).await?;
    if !admits_new_user(&visitor, &invitation) {
        let message = "This invitation is for people who already have an account.";
        return Err(PageError::new(StatusCode::FORBIDDEN, message));
    }
    let created = async {
        let accounts = &visitor.state().forge.accounts;
        let created = accounts.create_invited(&invitation, form.to_new()?).await;
        created.map_err(create_error)
    };
    Ok(match Box::pin(created).await {
        Ok(user) => {
            let next = welcome(&user, &destination(&invitation));
            with_session(&visitor, &headers, &user, next).await
        }
        Err(errors) => invitation_page(&visitor, &invitation, &form, &errors),
    })
}

/// Makes the signed-in user a member of the invitation's organisation.
pub(super) async fn join(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<LinkForm>,
) -> Result<Redirect, PageError> {
    let invitation = find(&visitor, &form.code).await?;
    let organization = invitation
        .organization
        .as_ref()
        .ok_or_else(PageError::not_found)?;
    let accounts = &visitor.state().forge.accounts;
    accounts.accept_invitation(&invitation, &user).await?;
    Ok(redirect(destination(&invitation)).success(format!("You have joined {organization}.")))
}

async fn find(visitor: &Visitor, code: &str) -> Result<Invitation, PageError> {
    let accounts = &visitor.state().forge.accounts;
    Ok(accounts.invitation(&LinkSecret::new(code)).await?)
}

/// Anyone can create an organisation, so its owners' invitations must not bypass the sign-up rules.
fn admits_new_user(visitor: &Visitor, invitation: &Invitation) -> bool {
    let config = visitor.state().site();
    // A link that its inviter copied proves nothing about the address.
    let may_sign_up = config.sign_up.admits(&invitation.email)
        && (invitation.is_mailed || !config.sign_up.needs_confirmation());
    config.passwords == PasswordPolicy::On && (invitation.is_by_administrator || may_sign_up)
}

fn destination(invitation: &Invitation) -> String {
    format!(
        "/{}",
        invitation.organization.as_deref().unwrap_or_default()
    )
}

fn invitation_page(
    visitor: &Visitor,
    invitation: &Invitation,
    values: &SignUpForm,
    errors: &Errors,
) -> Response {
    let form = |action| Form::post(visitor, action).hidden("code", &values.code);
    let here = format!("{INVITATION}?code={}", encode_query(&values.code));
    let sign_in = format!("/login?redirect_to={}", encode_query(&here));
    let title = match &invitation.organization {
        Some(organization) => format!("Join {organization}"),
        None => "Create your account".to_owned(),
    };
    let body = html! {
        p.wrap {
            @if let Some(inviter) = &invitation.inviter { strong { (inviter) } " invited " }
            @else { "Your address is " }
            strong { (invitation.email) } "."
        }
        @match (visitor.user(), invitation.organization.is_some()) {
            (Some(user), true) => (form(JOIN).submit(format!("Join as {}", user.name))),
            (Some(user), false) => {
                p { "You are signed in as " (user.name) ". Sign out to create another account." }
            }
            (None, is_to_organization) => {
                @if admits_new_user(visitor, invitation) {
                    (values.with_credentials(form(INVITATION).errors(errors)))
                    @if is_to_organization { (sign_in_hint(&sign_in)) }
                } @else {
                    p { "If you have no account here yet, ask an administrator for one." }
                    (Button::link("Sign in", sign_in.as_str()).primary())
                }
            }
        }
    };
    narrow(visitor, &title, &body, errors)
}
