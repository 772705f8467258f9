//! The frames around pages.

mod document;
mod help;
mod owner;
pub(crate) mod repository;
mod settings;
mod social;
mod top_bar;

use axum::response::Response;
use maud::{Markup, html};

use crate::visitor::Visitor;

/// A page without its frame. Each method renders it in one of the frames.
#[derive(Debug)]
pub struct Page<'a> {
    /// The document title.
    pub title: &'a str,
    /// The main content.
    pub content: Markup,
}

impl Page<'_> {
    /// Renders the page below the top bar.
    pub fn render(self, visitor: &Visitor) -> Response {
        let mut content = self.content;
        content.0.push_str(&help::links(visitor).0);
        document::render(visitor, self.title, None, &html! {}, &content)
    }

    /// Renders the page below the top bar, without the help links of its address.
    pub(crate) fn render_error(&self, visitor: &Visitor) -> Response {
        document::render(visitor, self.title, None, &html! {}, &self.content)
    }

    /// Renders the page in a small centred box, as for signing in.
    pub fn narrow(self, visitor: &Visitor) -> Response {
        let content = html! { div.narrow { (top_bar::LOGO) div.card { (self.content) } } };
        document::render(visitor, self.title, None, &html! {}, &content)
    }
}
