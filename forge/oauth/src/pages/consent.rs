//! The pages of the authorization endpoint.

use axum::response::{IntoResponse, Response};
use domain::User;
use domain::tokens::{Category, Level};
use frontend_ui::components::{Alert, Button, Heading, icon};
use frontend_ui::form::Form;
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use maud::{Markup, html};
use url::Url;

use crate::client::Client;
use crate::error::ProtocolError;
use crate::pages::{GRANT_PATH, SETTINGS_PATH, SIGN_IN_AGAIN_PATH};
use crate::redirect_uri::destination;
use crate::request::AuthorizationRequest;
use crate::scope::Scope;

const IDENTITY: [(&str, &str); 4] = [
    ("openid", "Know which account is yours"),
    ("profile", "See your name, user name, picture and website"),
    ("email", "See your primary email address"),
    ("groups", "See your organisations and teams"),
];

const CATEGORIES: [(Category, &str); Category::ALL.len()] = [
    (
        Category::Repository,
        "repositories, with their code, pull requests and settings",
    ),
    (Category::Package, "packages and container images"),
    (Category::Issue, "issues, labels and milestones"),
    (
        Category::Organization,
        "organisations, teams and their members",
    ),
    (Category::User, "your profile, email addresses and settings"),
    (Category::Notification, "your notifications"),
    (Category::Misc, "miscellaneous data"),
    (Category::ActivityPub, "ActivityPub data"),
    (
        Category::Admin,
        "site administration data, if you are an administrator",
    ),
];

/// Asks the user to agree.
pub(super) fn question(
    visitor: &Visitor,
    user: &User,
    request: &AuthorizationRequest,
    scope: &Scope,
) -> Response {
    let form = Form::post(visitor, GRANT_PATH).hidden("request", request.parameters.to_query());
    let recipient =
        html! { "Your answer goes to " strong { (destination(&request.redirect_uri)) } "." };
    page(visitor, user, &request.client, scope, &recipient, form)
}

/// Renders a consent page, whose buttons submit `form` with `granted`.
pub(super) fn page(
    visitor: &Visitor,
    user: &User,
    client: &Client,
    scope: &Scope,
    recipient: &Markup,
    form: Form,
) -> Response {
    let title = format!("Authorise {}", client.name);
    let form = form
        .button(
            Button::submit("Authorise")
                .primary()
                .value("granted", "true"),
        )
        .button(Button::submit("Deny").value("granted", "false"));
    let content = html! {
        (Heading::page(html! { span.wrap { (title) } }))
        div.stack {
            p.wrap {
                @match &client.owner {
                    Some(owner) => { "This application, which " a href={ "/" (owner) } { (owner) } " registered, " }
                    None => "This program ",
                }
                "asks for access to your account " strong { (user.name) } ". It will be able to:"
            }
            (scope_list(scope))
            @if scope.is_public_only() {
                (Alert::info("Its access is limited to what is public."))
            } @else if scope.access.is_some() {
                (Alert::warning("This includes everything private that you have access to."))
            }
            p.faint.small.wrap {
                (recipient) " You can revoke the access in " a href=(SETTINGS_PATH) { "your settings" } "."
            }
            (form)
        }
    };
    Page {
        title: &title,
        content,
    }
    .narrow(visitor)
}

/// Returns what a category allows beyond reading and changing, as the end of a sentence.
fn consequence(category: Category, level: Level) -> &'static str {
    match (category, level) {
        (Category::Repository, Level::Write) => "; transfer and delete repositories",
        (Category::Package | Category::Issue, Level::Write) => ", and delete them",
        (Category::Organization, Level::Write) => "; change their settings and delete them",
        (Category::Organization, Level::Read) => ", and the settings of those that you own",
        _ => "",
    }
}

fn scope_list(scope: &Scope) -> Markup {
    let identity = IDENTITY.iter().filter(|(name, _)| scope.has(name));
    let identity =
        identity.map(|(name, text)| (icons::LuUser, (*name).to_owned(), (*text).to_owned()));
    let access = CATEGORIES.iter().filter_map(|(category, noun)| {
        let level = scope.level(*category)?;
        let (picture, verb) = match level {
            Level::Read => (icons::LuEye, "Read"),
            Level::Write => (icons::LuPencil, "Read and change"),
        };
        Some((
            picture,
            format!("{level}:{}", category.name()),
            format!("{verb} {noun}{}", consequence(*category, level)),
        ))
    });
    let permissions = scope.access.iter().flat_map(|it| it.permissions());
    let permissions = permissions.map(|(permission, level)| {
        let text = permission.description();
        let (picture, text) = match (level, permission.levels()) {
            (Level::Read, _) => (icons::LuEye, format!("Read {text}")),
            (_, [Level::Write]) => (
                icons::LuPencil,
                format!("{}{}", text[..1].to_uppercase(), &text[1..]),
            ),
            _ => (icons::LuPencil, format!("Read and change {text}")),
        };
        (picture, format!("{}:{level}", permission.name()), text)
    });
    html! {
        ul.oauth-scopes { @for (picture, name, text) in identity.chain(permissions).chain(access) {
            li { (icon(picture)) span { (text) code.faint.small { (name) } } }
        } }
    }
}

/// Offers to end a session that is too old for the client.
pub(super) fn sign_in_again(visitor: &Visitor, request: &AuthorizationRequest) -> Response {
    let title = "Sign in again";
    let form = Form::post(visitor, SIGN_IN_AGAIN_PATH)
        .hidden("request", request.parameters.to_query())
        .submit("Sign out and in again");
    let description = html! { span.wrap { (request.client.name) " asks for a recent sign-in." } };
    let content = html! { (Heading::page(title).description(description)) (form) };
    Page { title, content }.narrow(visitor)
}

/// Shows the client's mistake, with a link that reports it there.
pub(super) fn invalid_request(
    visitor: &Visitor,
    request: &AuthorizationRequest,
    error: &ProtocolError,
) -> Response {
    let title = "The application’s request is invalid";
    let url = request.response(visitor.base().as_str(), Err(error));
    let content = html! {
        (Heading::page(title))
        div.stack {
            (Alert::error(html! { span.wrap { code { (error.code) } ": " (error.description) } }))
            p.wrap { a href=(url) { "Return to " (destination(&url)) } }
        }
    };
    (error.status, Page { title, content }.narrow(visitor)).into_response()
}

/// Renders the page that a browser shows on its way to the client.
pub(super) fn leaving(visitor: &Visitor, request: &AuthorizationRequest, url: &Url) -> Response {
    let title = format!("Returning to {}", request.client.name);
    let content = html! {
        (Heading::page(html! { span.wrap { (title) } }))
        p.wrap { "If nothing happens, " a href=(url) { "continue to " (destination(url)) } "." }
    };
    Page {
        title: &title,
        content,
    }
    .narrow(visitor)
}
