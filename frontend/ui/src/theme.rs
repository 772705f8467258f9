//! The choice between the light and the dark theme, kept in a cookie.

use axum::response::{IntoResponse, Response};
use http::HeaderMap;
use maud::{Markup, html};
use serde::Deserialize;

use crate::components::{Button, Heading};
use crate::form::{CsrfForm, Form};
use crate::layout::Page;
use crate::redirect::redirect_back;
use crate::visitor::Visitor;
use crate::{cookies, icons};

pub(crate) const THEME_PATH: &str = "/-/theme";
const COOKIE: &str = "devflow_theme";
const COOKIE_SECONDS: u32 = 365 * 24 * 3600;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Theme {
    System,
    Light,
    Dark,
}

impl Theme {
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        match cookies::get(headers, COOKIE) {
            Some("light") => Self::Light,
            Some("dark") => Self::Dark,
            _ => Self::System,
        }
    }

    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::System => "system",
            Self::Light => "light",
            Self::Dark => "dark",
        }
    }
}

#[derive(Deserialize)]
pub(crate) struct ThemeForm {
    theme: Theme,
}

/// Renders a button for each theme.
pub(crate) fn switch(visitor: &Visitor) -> Markup {
    let themes = [
        (Theme::System, "System", icons::LuMonitor),
        (Theme::Light, "Light", icons::LuSun),
        (Theme::Dark, "Dark", icons::LuMoon),
    ];
    Form::post(visitor, THEME_PATH).inline(html! {
        div.button-group role="group" aria-label="Theme" {
            @for (theme, label, icon) in themes {
                (Button::submit(label).icon(icon).small().value("theme", theme.as_str())
                    .pressed(theme == visitor.context.theme))
            }
        }
    })
}

/// `GET /-/theme`: offers the choice to visitors who have no account menu.
pub(crate) async fn show(visitor: Visitor) -> Response {
    let title = "Theme";
    let content = html! {
        (Heading::page(title).description("This browser remembers your choice."))
        div.center { (switch(&visitor)) }
    };
    Page { title, content }.narrow(&visitor)
}

/// `POST /-/theme`: stores the choice.
pub(crate) async fn choose(visitor: Visitor, CsrfForm(form): CsrfForm<ThemeForm>) -> Response {
    let mut response = redirect_back(&visitor, THEME_PATH).into_response();
    let (value, is_secure) = (form.theme.as_str(), visitor.base().is_secure());
    cookies::set(
        response.headers_mut(),
        COOKIE,
        value,
        COOKIE_SECONDS,
        is_secure,
    );
    response
}
