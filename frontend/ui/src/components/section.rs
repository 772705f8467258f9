use maud::{Markup, Render, html};

use crate::Icon;
use crate::components::icon;

/// The title of a page or a section, with a description and buttons.
#[derive(Clone, Debug)]
#[must_use]
pub struct Heading {
    title: Markup,
    description: Option<Markup>,
    actions: Vec<Markup>,
}

impl Heading {
    fn new(title: Markup) -> Self {
        Self {
            title,
            description: None,
            actions: Vec::new(),
        }
    }

    /// Creates the page's `h1`.
    pub fn page(title: impl Render) -> Self {
        Self::new(html! { h1 { (title) } })
    }

    /// Creates an `h2`.
    pub fn section(title: impl Render) -> Self {
        Self::new(html! { h2 { (title) } })
    }

    /// Adds text below the title.
    pub fn description(mut self, text: impl Render) -> Self {
        self.description = Some(text.render());
        self
    }

    /// Adds a button or a menu on the right.
    pub fn action(mut self, action: impl Render) -> Self {
        self.actions.push(action.render());
        self
    }
}

impl Render for Heading {
    fn render(&self) -> Markup {
        html! {
            div.heading {
                div.grow { (self.title) @if let Some(text) = &self.description { p { (text) } } }
                @if !self.actions.is_empty() { div.row { @for action in &self.actions { (action) } } }
            }
        }
    }
}

/// A placeholder for an empty list, which says what to do next.
#[derive(Clone, Debug)]
#[must_use]
pub struct EmptyState {
    icon: Icon,
    title: Markup,
    text: Markup,
    actions: Vec<Markup>,
}

impl EmptyState {
    /// Creates a placeholder.
    pub fn new(icon: Icon, title: impl Render, text: impl Render) -> Self {
        Self {
            icon,
            title: title.render(),
            text: text.render(),
            actions: Vec::new(),
        }
    }

    /// Adds a button.
    pub fn action(mut self, action: impl Render) -> Self {
        self.actions.push(action.render());
        self
    }
}

impl Render for EmptyState {
    fn render(&self) -> Markup {
        html! {
            div.empty {
                span.symbol { (icon(self.icon)) }
                h2 { (self.title) }
                p { (self.text) }
                @if !self.actions.is_empty() { div.row { @for action in &self.actions { (action) } } }
            }
        }
    }
}

/// The section of a settings page for destructive actions. Without rows it renders nothing.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct DangerZone {
    rows: Vec<Markup>,
}

impl DangerZone {
    /// Creates an empty section.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds an action, usually a [`Confirm`](crate::form::Confirm).
    pub fn row(mut self, title: &str, text: impl Render, action: impl Render) -> Self {
        self.rows.push(html! {
            li.row { div.grow { strong { (title) } p { (text) } } (action) }
        });
        self
    }
}

impl Render for DangerZone {
    fn render(&self) -> Markup {
        html! {
            @if !self.rows.is_empty() {
                (Heading::section("Danger zone"))
                div.card.danger-zone { ul.list { @for row in &self.rows { (row) } } }
            }
        }
    }
}
