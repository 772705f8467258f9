//! The mail settings, and unsubscribing by the link in a mail.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::Viewer;
use frontend_core::signed_token::SigningKey;
use frontend_ui::components::{Alert, Heading};
use frontend_ui::error::PageError;
use frontend_ui::form::{Choice, CsrfForm, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::redirect::redirect;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::html;
use platform_db::ReadPoint;
use serde::Deserialize;
use tracker_core::{Tracker, TrackerError};

use crate::mail::{LINKS, MailLevel, Unsubscribe, is_enabled};
use crate::pages::{SETTINGS, UNSUBSCRIBE};

const LEVELS: [(MailLevel, &str, &str); 3] = [
    (
        MailLevel::All,
        "All notifications",
        "Also security alerts, and the activity of the repositories that you watch.",
    ),
    (
        MailLevel::Participating,
        "Only participating",
        "Threads that you opened, joined or subscribed to, and mentions, assignments, review requests and your failed runs.",
    ),
    (
        MailLevel::None,
        "None",
        "Notifications appear only in the inbox.",
    ),
];

pub(super) async fn settings(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let level = MailLevel::of(&visitor.state().forge.db, user.id).await?;
    let choices =
        LEVELS.map(|(level, label, text)| Choice::new(level.as_str(), label).description(text));
    let field = Field::radios("mail", "Send by mail", choices).value(level.as_str());
    let content = html! {
        (Heading::page("Notifications").description(html! { "Mail goes to your primary address, " strong { (user.email) } "." }))
        @if !is_enabled(visitor.state()) {
            (Alert::info("This server sends no mail. An administrator can set up a mail server."))
        } @else if !user.is_email_verified {
            (Alert::warning(html! { "You get no mail until you " a href="/user/settings/account" { "verify your address" } "." }))
        }
        (Form::post(&visitor, SETTINGS).edit().field(field).submit("Save"))
    };
    Ok(Page {
        title: "Notifications",
        content,
    }
    .in_user_settings(&visitor))
}

#[derive(Deserialize)]
pub(super) struct SettingsForm {
    mail: MailLevel,
}

pub(super) async fn save(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<SettingsForm>,
) -> Result<Response, PageError> {
    form.mail.store(&visitor.state().forge.db, user.id).await?;
    Ok(redirect(SETTINGS)
        .success("The settings were saved.")
        .into_response())
}

/// Returns the link's code and its payload.
async fn verify(visitor: &Visitor) -> Result<(String, Unsubscribe), PageError> {
    let code = visitor.query("code").unwrap_or_default();
    let payload = SigningKey::of(visitor.state(), LINKS)
        .await?
        .verify(&code, visitor.now());
    let message = "This link is incomplete or has expired. Sign in, and unsubscribe on the page of the thread.";
    Ok((
        code,
        payload.ok_or_else(|| PageError::new(StatusCode::NOT_FOUND, message))?,
    ))
}

/// Asks first, because mail scanners open links. Anyone may hold the link, so it names no issue.
pub(super) async fn confirm(visitor: Visitor) -> Result<Response, PageError> {
    let (code, _) = verify(&visitor).await?;
    let content = html! {
        (Heading::page("Unsubscribe"))
        p { "You will get no more notifications about the issue or pull request in that mail." }
        (Form::post(&visitor, format!("{UNSUBSCRIBE}?code={code}")).submit("Unsubscribe"))
    };
    Ok(Page {
        title: "Unsubscribe",
        content,
    }
    .narrow(&visitor))
}

/// Unsubscribes without a session or a CSRF token, as mail programs request it (RFC 8058).
pub(super) async fn unsubscribe(
    visitor: Visitor,
    Extension(tracker): Extension<Tracker>,
) -> Result<Response, PageError> {
    let (_, (account, issue)) = verify(&visitor).await?;
    let forge = &tracker.state.forge;
    let user = forge
        .accounts
        .by_id(account, ReadPoint::Linearizable)
        .await?;
    if let Some((user, issue)) = user.zip(tracker.issue_by_id(issue).await?) {
        let viewer = Viewer::with_password(user);
        if let Some(repository) = forge
            .repositories
            .by_key_as(&viewer, issue.repository_id)
            .await?
        {
            match tracker
                .subscribe(&viewer, &repository, &issue, account, false)
                .await
            {
                // An account that cannot read the issue gets no notifications about it.
                Ok(_) | Err(TrackerError::NotFound) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    let content = html! {
        (Heading::page("You are unsubscribed"))
        p { "You can subscribe again on the page of the thread, or " a href=(SETTINGS) { "choose which mail you get" } "." }
    };
    Ok(Page {
        title: "Unsubscribed",
        content,
    }
    .narrow(&visitor))
}
