//! Email addresses: a user's own, their verification, and the administrators' list.

use std::sync::Arc;

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::accounts::{AccountMail, EmailAddress, EmailError, LinkSecret};
use frontend_core::api::{ApiError, lookup};
use frontend_ui::components::{Button, EmptyState, Heading, Pager, Tone, badge, search_form};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect, redirect_back};
use frontend_ui::visitor::{AdminUser, CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::mail;
use crate::pages::account::{self, Refused};
use crate::pages::fields::{email_field, narrow};
use crate::pages::paths::{ACCOUNT, CHANGE_EMAIL, EMAIL, SITE_EMAILS, VERIFY_EMAIL};
use crate::rate_limit::RateLimits;

#[derive(Deserialize)]
pub(super) struct EmailForm {
    pub(super) email: String,
}

#[derive(Deserialize)]
pub(super) struct ChangeForm {
    email: String,
    change: EmailChange,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum EmailChange {
    Primary,
    Resend,
    Remove,
}

#[derive(Deserialize)]
pub(super) struct LinkForm {
    pub(super) code: String,
}

#[derive(Deserialize)]
pub(super) struct VouchForm {
    name: String,
    email: String,
}

pub(super) async fn add(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(limits): Extension<Arc<RateLimits>>,
    CsrfForm(form): CsrfForm<EmailForm>,
) -> Result<Response, PageError> {
    let (state, email) = (visitor.state(), form.email.trim());
    let added = async {
        let send_mail = mail::is_available(state);
        if send_mail {
            limits.mail_by(state, &user)?;
        }
        state
            .forge
            .accounts
            .add_emails(&user, &[email], send_mail)
            .await?;
        Ok::<_, ApiError>(send_mail)
    };
    let message = match added.await {
        Ok(true) => format!("A verification link is on its way to {email}."),
        Ok(false) => format!("{email} was added. Ask an administrator to verify it."),
        Err(error) => {
            let errors = Errors::of("email", error.message()).with_status(error.status());
            return account::page(&visitor, &user, Refused::Email(email), &errors).await;
        }
    };
    Ok(redirect(ACCOUNT).success(message).into_response())
}

pub(super) async fn change(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(limits): Extension<Arc<RateLimits>>,
    CsrfForm(ChangeForm { email, change }): CsrfForm<ChangeForm>,
) -> Result<Redirect, ApiError> {
    let accounts = &visitor.state().forge.accounts;
    let message = match change {
        EmailChange::Primary => {
            accounts.set_primary_email(&user, &email).await?;
            format!("{email} is now your primary address.")
        }
        EmailChange::Remove => {
            accounts.remove_emails(&user, &[&email]).await?;
            format!("{email} was removed.")
        }
        EmailChange::Resend => {
            resend(&visitor, &limits, &user, &email).await?;
            format!("A verification link is on its way to {email}.")
        }
    };
    Ok(redirect(ACCOUNT).success(message))
}

async fn resend(
    visitor: &Visitor,
    limits: &RateLimits,
    user: &User,
    email: &str,
) -> Result<(), ApiError> {
    let state = visitor.state();
    if !mail::is_available(state) {
        return Err(ApiError::invalid("mail is not configured on this server"));
    }
    let own = state.forge.accounts.emails(user.id).await?;
    if !own.iter().any(|own| own.email == email && !own.is_verified) {
        return Err(ApiError::invalid(
            "this address is not waiting for verification",
        ));
    }
    limits.mail_by(state, user)?;
    let (account, email) = (user.id, email.to_owned());
    let mail = AccountMail::Verification { account, email };
    Ok(state.forge.accounts.enqueue_mail(&mail).await?)
}

/// Shows the page of a verification link. Only its button uses the link up.
pub(super) async fn show_link(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let secret = LinkSecret::new(&visitor.query("code").unwrap_or_default());
    let accounts = &visitor.state().forge.accounts;
    let email = accounts
        .email_of_link(&user, &secret)
        .await
        .map_err(link_error)?;
    let form = Form::post(&visitor, VERIFY_EMAIL).hidden("code", secret.reveal());
    let body = html! {
        p.wrap { "Confirm that " strong { (email) } " belongs to your account, " strong { (user.name) } "." }
        (form.submit("Verify address"))
    };
    Ok(narrow(
        &visitor,
        "Verify your email address",
        &body,
        &Errors::new(),
    ))
}

pub(super) async fn verify(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<LinkForm>,
) -> Result<Redirect, PageError> {
    let (accounts, secret) = (&visitor.state().forge.accounts, LinkSecret::new(&form.code));
    let email = accounts
        .email_of_link(&user, &secret)
        .await
        .map_err(link_error)?;
    accounts.verify_email(&user, &email, Some(&secret)).await?;
    Ok(redirect(ACCOUNT).success(format!("{email} is verified.")))
}

fn link_error(error: EmailError) -> PageError {
    let is_invalid = error == EmailError::InvalidLink;
    let mut page = PageError::from(error);
    if is_invalid {
        page.message
            .push_str(". You can request a new one in your account settings.");
    }
    page
}

/// Renders the user's addresses and the form that adds one.
pub(super) fn section(
    visitor: &Visitor,
    addresses: &[EmailAddress],
    entered: &str,
    errors: &Errors,
) -> Markup {
    let has_mail = visitor.state().site().mailer.is_some();
    let hint = match has_mail {
        true => "You will get a link that verifies it.",
        false => "Mail is not configured on this server, so an administrator has to verify it.",
    };
    let form = Form::post(visitor, EMAIL)
        .errors(errors)
        .field(email_field(entered).hint(hint))
        .button(Button::submit("Add address"));
    html! {
        (Heading::section("Email addresses").description(
            "Verified addresses link commits to your account and can reset your password.",
        ))
        div.stack {
            div.card { ul.list { @for address in addresses { (row(visitor, address, has_mail)) } } }
            (form)
        }
    }
}

fn row(visitor: &Visitor, address: &EmailAddress, has_mail: bool) -> Markup {
    let email = &address.email;
    let button = |change: &str, label: &str| {
        let form = Form::post(visitor, CHANGE_EMAIL).hidden("email", email);
        let button = Button::submit(label)
            .small()
            .aria_label(format!("{label}: {email}"));
        form.hidden("change", change).inline(button)
    };
    let remove = Confirm::new(visitor, CHANGE_EMAIL, "Remove")
        .title("Remove this address?")
        .message(format!(
            "Commits by {email} will no longer be linked to your account."
        ))
        .trigger(
            Button::plain("Remove")
                .small()
                .danger()
                .aria_label(format!("Remove {email}")),
        )
        .hidden("email", email)
        .hidden("change", "remove");
    html! {
        li.row {
            div.row.grow { strong.wrap { (email) } (badges(address)) }
            @if !address.is_verified && has_mail { (button("resend", "Send link again")) }
            @if !address.is_primary {
                @if address.is_verified { (button("primary", "Make primary")) }
                (remove)
            }
        }
    }
}

fn badges(address: &EmailAddress) -> Markup {
    html! {
        @if address.is_primary { (badge(Tone::Info, "Primary")) " " }
        @if address.is_verified { (badge(Tone::Success, "Verified")) }
        @else { (badge(Tone::Warning, "Unverified")) }
    }
}

pub(super) async fn list_all(visitor: Visitor, _: AdminUser) -> Result<Response, PageError> {
    let (pager, text) = (Pager::new(&visitor), visitor.query("q").unwrap_or_default());
    let accounts = &visitor.state().forge.accounts;
    let found = accounts.search_emails(text.trim(), pager.slice()).await?;
    let vouch = |address: &EmailAddress| {
        let button = Button::submit("Mark as verified").small();
        Form::post(&visitor, SITE_EMAILS)
            .hidden("name", &address.account_name)
            .hidden("email", &address.email)
            .inline(button.aria_label(format!("Mark as verified: {}", address.email)))
    };
    let title = "Email addresses";
    let content = html! {
        (Heading::page(title).description("Only verified addresses link commits and reset passwords."))
        div.tools { (search_form(&visitor, "Search by address or user name")) }
        div.card {
            @if found.items.is_empty() {
                (EmptyState::new(icons::LuMail, "No address matches", "Try another search."))
            } @else {
                ul.list { @for address in &found.items {
                    li.row {
                        div.grow {
                            div.row { strong.wrap { (address.email) } (badges(address)) }
                            div.meta { a href={ "/" (address.account_name) } { (address.account_name) } }
                        }
                        @if !address.is_verified { (vouch(address)) }
                    }
                } }
            }
        }
        (pager.links(found.total))
    };
    Ok(Page { title, content }.in_administration(&visitor))
}

/// Verifies an address on an administrator's word.
pub(super) async fn vouch(
    visitor: Visitor,
    _: AdminUser,
    CsrfForm(form): CsrfForm<VouchForm>,
) -> Result<Redirect, ApiError> {
    let state = visitor.state();
    let user = lookup::user(state, &visitor.viewer, &form.name).await?;
    state
        .forge
        .accounts
        .verify_email(&user, &form.email, None)
        .await?;
    Ok(redirect_back(&visitor, SITE_EMAILS).success(format!("{} is verified.", form.email)))
}
