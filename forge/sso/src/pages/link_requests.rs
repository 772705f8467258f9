//! The list of refused links, on which administrators decide them.

use frontend_ui::components::{Button, Heading, Pager, Tone, badge};
use frontend_ui::form::{CsrfForm, Form};
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{AdminUser, Visitor};
use http::StatusCode;
use maud::{Markup, html};
use platform_db::DbError;
use serde::Deserialize;

use crate::linking::LinkSource;
use crate::linking::requests::{self, LinkState, SsoLinkRequest};
use crate::pages::ADMINISTRATION_PATH;

const ADVICE: &str = "“Same person” gives the provider’s user the account with all its rights. Anybody may be \
    able to choose a login or an address, so confirm it with the account’s holder first.";

#[derive(Deserialize)]
pub(super) struct DecisionForm {
    id: i64,
    state: String,
}

pub(super) async fn section(visitor: &Visitor) -> Result<Markup, DbError> {
    let pager = Pager::new(visitor);
    let page = requests::list(&visitor.state().forge.db, pager.slice()).await?;
    Ok(html! {
        @if page.total > 0 {
            (Heading::section("Refused links").description(ADVICE))
            div.card { ul.list { @for request in &page.items { (row(visitor, request)) } } }
            (pager.links(page.total))
        }
    })
}

fn row(visitor: &Visitor, request: &SsoLinkRequest) -> Markup {
    let tone = match request.state {
        LinkState::Pending => Tone::Warning,
        LinkState::Approved => Tone::Info,
        LinkState::Rejected => Tone::Neutral,
    };
    let source = match request.source {
        LinkSource::SignIn => "Sign-in",
        LinkSource::Scim => "Provisioning",
    };
    let id = request.id.to_string();
    let button = |state: LinkState, label: &str| {
        let name = format!(
            "{label}: {} and the account {}",
            request.login, request.account
        );
        Form::post(visitor, ADMINISTRATION_PATH)
            .hidden("id", &id)
            .hidden("state", state.as_str())
            .inline(Button::submit(label).small().aria_label(name))
    };
    let claims = [
        ("Login", &request.login),
        ("Address", &request.email),
        ("Id", &request.subject),
    ];
    html! {
        li.entry {
            div.grow {
                div.row {
                    strong.wrap { "Account " (request.account) " (" (request.account_email) ")" }
                    (badge(tone, request.state.as_str()))
                }
                div.meta { (source) " through " (request.provider) " was refused, because " (request.reason) "." }
                @for (label, value) in claims {
                    @if !value.is_empty() { div.meta { (label) " at the provider: " code.wrap { (value) } } }
                }
            }
            @if request.state != LinkState::Approved { (button(LinkState::Approved, "Same person")) }
            @if request.state != LinkState::Rejected { (button(LinkState::Rejected, "Another person")) }
        }
    }
}

/// `POST /-/admin/sso`: decides a refused link.
pub(super) async fn decide(
    visitor: Visitor,
    _: AdminUser,
    CsrfForm(form): CsrfForm<DecisionForm>,
) -> Redirect {
    let result = requests::decide(&visitor.state().forge.db, form.id, &form.state).await;
    let back = redirect(ADMINISTRATION_PATH);
    match result {
        Ok(_) => back.success("The decision applies to the next sign-in or provisioning request."),
        Err(error) if error.status() == StatusCode::NOT_FOUND => {
            back.error("This request has expired, or the person has an account now.")
        }
        Err(error) => back.error(error.message()),
    }
}
