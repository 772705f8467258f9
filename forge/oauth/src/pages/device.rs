//! The pages on which a user enters a device's code, and approves or denies its request.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use frontend_core::request::Peer;
use frontend_ui::components::{Heading, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::html;
use serde::Deserialize;

use crate::OauthModule;
use crate::client::Client;
use crate::device::DeviceRequest;
use crate::limits::GRANTS_PER_ACCOUNT;
use crate::pages::authorize::session_start;
use crate::pages::{DEVICE_PATH, SETTINGS_PATH, consent};
use crate::rate_limit::Attempt;

#[derive(Deserialize)]
pub(super) struct DeviceForm {
    user_code: String,
    /// The answer on the consent page.
    granted: Option<bool>,
}

pub(super) async fn show(visitor: Visitor, _: CurrentUser) -> Response {
    code_page(&visitor, "", &Errors::new())
}

pub(super) async fn submit(
    Extension(module): Extension<OauthModule>,
    Extension(peer): Extension<Peer>,
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<DeviceForm>,
) -> Result<Response, PageError> {
    let refuse = |status: StatusCode, message: &str| {
        let page = code_page(&visitor, &form.user_code, &Errors::of("user_code", message));
        Ok((status, page).into_response())
    };
    // Right codes count too, so that parallel guesses cannot pass before the first one has failed.
    if !module.allows(Attempt::EntryBy(user.id))
        || !module.allows(Attempt::EntryFrom(peer.network()))
    {
        let message = "Too many codes were entered. Try again in 15 minutes.";
        return refuse(StatusCode::TOO_MANY_REQUESTS, message);
    }
    let Some(request) = module.pending_device_request(&form.user_code).await? else {
        let message =
            "This code is wrong, used or expired. Check it, or start again on your device.";
        return refuse(StatusCode::UNPROCESSABLE_ENTITY, message);
    };
    let Some(client) = module.client(&request.client_id).await? else {
        let message = "The application was deleted, or its owner is disabled.";
        return refuse(StatusCode::UNPROCESSABLE_ENTITY, message);
    };
    let (title, batch) = match form.granted {
        None => {
            return Ok(consent_page(
                &visitor,
                &user,
                &client,
                &request,
                &form.user_code,
            ));
        }
        Some(false) => (
            "Access denied",
            module.deny_device(&user, &client, &request),
        ),
        Some(true) => {
            let signed_in = session_start(&module, &visitor).await?;
            (
                "Device connected",
                module.approve_device(&user, signed_in, &client, &request),
            )
        }
    };
    match module.db.execute(batch).await {
        Ok(_) => Ok(result_page(&visitor, title)),
        Err(error) if error.failed_guard().is_some() => {
            let message = format!(
                "The code was just used, or you have {GRANTS_PER_ACCOUNT} grants already and must revoke some."
            );
            refuse(StatusCode::CONFLICT, &message)
        }
        Err(error) => Err(error.into()),
    }
}

fn code_page(visitor: &Visitor, typed: &str, errors: &Errors) -> Response {
    let title = "Connect a device";
    let code = Field::text("user_code", "Code")
        .value(typed)
        .hint(
            "Never enter a code that someone sent you: it would give them access to your account.",
        )
        .autocomplete("off")
        .monospace()
        .required()
        .autofocus();
    let form = Form::post(visitor, DEVICE_PATH)
        .errors(errors)
        .field(code)
        .submit("Continue");
    let heading =
        Heading::page(title).description("Enter the code that your terminal or device shows.");
    let content = html! { (heading) (form) };
    Page { title, content }.narrow(visitor)
}

fn consent_page(
    visitor: &Visitor,
    user: &User,
    client: &Client,
    request: &DeviceRequest,
    user_code: &str,
) -> Response {
    let form = Form::post(visitor, DEVICE_PATH).hidden("user_code", user_code);
    let recipient = html! {
        "The request came from " strong { (request.address) } ", " (relative_time(visitor, request.created))
        ". Authorise it only if you started it yourself."
        @if client.has_long_lived_tokens() { " The access lasts for a year." }
    };
    consent::page(visitor, user, client, &request.scope, &recipient, form)
}

fn result_page(visitor: &Visitor, title: &str) -> Response {
    let content = html! {
        (Heading::page(title))
        p {
            "You can close this page and return to your device. "
            a href=(SETTINGS_PATH) { "Your settings" } " list the applications that have access."
        }
    };
    Page { title, content }.narrow(visitor)
}
