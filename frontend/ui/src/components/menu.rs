use maud::{Markup, Render, html};

use crate::components::{Link, icon};
use crate::{Icon, icons};

/// A dropdown menu. It is a `details` element, so it opens without scripts.
#[derive(Clone, Debug)]
#[must_use]
pub struct Menu {
    trigger: Markup,
    classes: String,
    label: Option<String>,
    filter: Option<String>,
    items: Vec<Markup>,
    is_right_aligned: bool,
    has_caret: bool,
}

impl Menu {
    /// Creates a menu whose button shows `trigger`: text, or an icon and text.
    pub fn new(trigger: impl Render) -> Self {
        Self {
            trigger: trigger.render(),
            classes: "button".to_owned(),
            label: None,
            filter: None,
            items: Vec::new(),
            is_right_aligned: false,
            has_caret: true,
        }
    }

    /// Creates a menu whose button shows only an icon.
    pub fn icon_only(symbol: Icon, label: impl Into<String>) -> Self {
        let mut menu = Self::new(icon(symbol)).aria_label(label).class("square");
        menu.has_caret = false;
        menu
    }

    /// Adds a class to the button, such as `primary`, `small` or `quiet`.
    pub fn class(mut self, class: &str) -> Self {
        self.classes.extend([" ", class]);
        self
    }

    /// Names the button for screen readers.
    pub fn aria_label(mut self, label: impl Into<String>) -> Self {
        self.label = Some(label.into());
        self
    }

    /// Aligns the panel with the button's right edge.
    pub fn right(mut self) -> Self {
        self.is_right_aligned = true;
        self
    }

    /// Adds a box that filters the links by their text. It is hidden without scripts.
    pub fn filter(mut self, placeholder: impl Into<String>) -> Self {
        self.filter = Some(placeholder.into());
        self
    }

    /// Adds links. The current one gets a check mark.
    pub fn links(mut self, links: impl IntoIterator<Item = Link>) -> Self {
        self.items
            .extend(links.into_iter().map(|link| link.render()));
        self
    }

    /// Adds a link, an inline form with a button, or other content such as `div.inside`.
    pub fn item(mut self, content: impl Render) -> Self {
        self.items.push(content.render());
        self
    }

    /// Adds the title of the items that follow.
    pub fn heading(self, text: impl Render) -> Self {
        self.item(html! { p.menu-heading { (text) } })
    }

    /// Adds a line.
    pub fn divider(self) -> Self {
        self.item(html! { hr; })
    }
}

impl Render for Menu {
    fn render(&self) -> Markup {
        html! {
            details.menu.right[self.is_right_aligned] {
                summary class=(self.classes) aria-label=[&self.label] {
                    (self.trigger)
                    @if self.has_caret { span.caret { (icon(icons::LuChevronDown)) } }
                }
                div.menu-panel {
                    @if let Some(text) = &self.filter {
                        input.menu-filter.needs-script type="search" placeholder=(text) aria-label=(text)
                            autocomplete="off";
                    }
                    div.menu-items { @for item in &self.items { (item) } }
                    @if self.filter.is_some() { p.menu-empty hidden { "Nothing matches." } }
                }
            }
        }
    }
}
