//! The frame around every page.

use axum::response::{Html, IntoResponse, Response};
use frontend_core::NavigationArea;
use http::{HeaderValue, header};
use maud::{DOCTYPE, Markup, html};

use crate::asset::STYLE_PATH;
use crate::policy::{PAGE_POLICY, content_policy};
use crate::sub_path::prefix_links;
use crate::visitor::Visitor;

/// A page without its frame.
#[derive(Debug)]
pub struct Page<'a> {
    /// The document title.
    pub title: &'a str,
    /// The main content.
    pub content: Markup,
}

impl Page<'_> {
    /// Renders the page for a visitor.
    pub fn render(self, visitor: &Visitor) -> Response {
        let page = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.title) " · DevFlow Code" }
                    link rel="stylesheet" href=(STYLE_PATH);
                }
                body {
                    a.skip href="#content" { "Skip to the content" }
                    (bar(visitor))
                    main #content { (self.content) }
                    footer { div { "DevFlow Code " (env!("CARGO_PKG_VERSION")) } }
                }
            }
        };
        let page = prefix_links(page.into_string(), visitor.base.sub_path());
        let mut response = Html(page).into_response();
        let (name, value) = content_policy(PAGE_POLICY);
        response.headers_mut().insert(name, value);
        let control = HeaderValue::from_static("private, no-store");
        response
            .headers_mut()
            .insert(header::CACHE_CONTROL, control);
        response
    }
}

/// Renders the tabs of an owner's pages. `current` is the label of the tab being shown.
pub fn owner_tabs(visitor: &Visitor, owner: &str, current: &str) -> Markup {
    html! {
        nav.tabs aria-label="Sections" {
            @for link in visitor.links(NavigationArea::Owner) {
                a href={ "/" (owner) (link.path) }
                    aria-current=[(link.label == current).then_some("page")] { (link.label) }
            }
        }
    }
}

fn bar(visitor: &Visitor) -> Markup {
    html! {
        header.bar {
            div {
                a.brand href="/" { "DevFlow " span { "Code" } }
                nav.end aria-label="Account" {
                    @if let Some(user) = visitor.user() {
                        a href={ "/" (user.name) } { (user.name) }
                        @for link in visitor.links(NavigationArea::Account) {
                            a href=(link.path) { (link.label) }
                        }
                        form method="post" action="/logout" {
                            input type="hidden" name="token"
                                value=(visitor.form_token.as_deref().unwrap_or_default());
                            button.plain type="submit" { "Sign out" }
                        }
                    } @else {
                        a href="/login" { "Sign in" }
                    }
                }
            }
        }
    }
}
