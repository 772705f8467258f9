//! The security page, and its list of sessions.

use axum::response::Response;
use domain::TokenId;
use domain::permissions::Means;
use domain::tokens::SessionInfo;
use frontend_ui::components::{Button, Heading, Pager, Tone, badge, icon, relative_time};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Form};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use maud::{Markup, html};
use serde::Deserialize;

use crate::security::{SECURITY_PATH, two_factor};

pub(super) const END_PATH: &str = "/user/settings/security/sessions/end";
pub(super) const END_OTHERS_PATH: &str = "/user/settings/security/sessions/end_others";

/// Marks in a `User-Agent` header. The first match counts, because browsers also name their ancestors.
const BROWSERS: &[(&str, &str)] = &[
    ("Edg", "Edge"),
    ("OPR/", "Opera"),
    ("Firefox/", "Firefox"),
    ("FxiOS/", "Firefox"),
    ("Chrome/", "Chrome"),
    ("CriOS/", "Chrome"),
    ("Safari/", "Safari"),
    ("curl/", "curl"),
];
const SYSTEMS: &[(&str, &str)] = &[
    ("Android", "Android"),
    ("iPhone", "iOS"),
    ("iPad", "iPadOS"),
    ("Windows", "Windows"),
    ("Mac OS X", "macOS"),
    ("CrOS", "ChromeOS"),
    ("Linux", "Linux"),
];

#[derive(Deserialize)]
pub(super) struct EndForm {
    id: i64,
}

/// `GET /user/settings/security`: shows two-factor authentication and the sessions.
pub(super) async fn show(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let (pager, current) = (Pager::new(&visitor), current_session(&visitor)?);
    let tokens = &visitor.state().forge.tokens;
    let sessions = tokens
        .list_sessions(user.id, current, pager.slice())
        .await?;
    let two_factor = two_factor::section(&visitor, &user).await?;
    let mut heading = Heading::section("Sessions").description(
        "Browsers that are signed in to your account. End any that you do not recognise.",
    );
    if sessions.total > 1 {
        let end_others = Confirm::new(&visitor, END_OTHERS_PATH, "End all other sessions");
        heading = heading.action(end_others.message(
            "Every other browser is signed out at once. Access tokens and SSH keys keep working.",
        ));
    }
    let title = "Security";
    let content = html! {
        (Heading::page(title))
        section.security-section { (two_factor) }
        section.security-section {
            (heading)
            div.card { ul.list {
                @for session in &sessions.items { (row(&visitor, session, session.id == current)) }
            } }
            (pager.links(sessions.total))
        }
    };
    Ok(Page { title, content }.in_user_settings(&visitor))
}

/// Ends one session.
pub(super) async fn end(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    CsrfForm(form): CsrfForm<EndForm>,
) -> Result<Redirect, PageError> {
    let tokens = &visitor.state().forge.tokens;
    Ok(match tokens.end_session(&user, TokenId(form.id)).await? {
        true => redirect(SECURITY_PATH).success("The session has ended."),
        false => {
            redirect(SECURITY_PATH).info("You have no such session; it may have ended already.")
        }
    })
}

/// Ends all sessions but the current one.
pub(super) async fn end_others(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    _: CsrfForm,
) -> Result<Redirect, PageError> {
    let (tokens, current) = (&visitor.state().forge.tokens, current_session(&visitor)?);
    tokens.end_other_sessions(&user, current).await?;
    Ok(redirect(SECURITY_PATH).success("All other sessions have ended."))
}

/// Returns the id of the visitor's session.
pub(super) fn current_session(visitor: &Visitor) -> Result<TokenId, PageError> {
    match visitor.viewer.means() {
        Some(Means::Session(id)) => Ok(id),
        _ => Err(PageError::not_found()),
    }
}

fn row(visitor: &Visitor, session: &SessionInfo, is_current: bool) -> Markup {
    let name = describe_browser(&session.user_agent);
    let is_phone = session.user_agent.contains("Mobile");
    html! {
        li.entry {
            span.entry-icon { (icon(if is_phone { icons::LuSmartphone } else { icons::LuMonitor })) }
            div.grow {
                div.row {
                    strong title=(session.user_agent) { (name) }
                    @if is_current { (badge(Tone::Success, "This browser")) }
                }
                div.meta {
                    @if !session.address.is_empty() { span.mono.wrap { (session.address) } }
                    span { "Signed in " (relative_time(visitor, session.created)) }
                    @if !is_current { span { "Last seen " (relative_time(visitor, session.last_seen)) } }
                }
            }
            @if is_current {
                (Form::post(visitor, "/logout").inline(Button::submit("Sign out").small()))
            } @else {
                @let button = Button::submit("End").small().danger();
                (Form::post(visitor, END_PATH)
                    .hidden("id", session.id)
                    .inline(button.aria_label(format!("End the session of {name}"))))
            }
        }
    }
}

/// Returns a name such as "Firefox on Linux".
fn describe_browser(user_agent: &str) -> String {
    let find = |marks: &[(&str, &'static str)]| {
        let found = marks.iter().find(|(mark, _)| user_agent.contains(mark));
        found.map(|(_, name)| *name)
    };
    let browser = find(BROWSERS).unwrap_or("Unknown browser");
    match find(SYSTEMS) {
        Some(system) => format!("{browser} on {system}"),
        None => browser.to_owned(),
    }
}
