use maud::{Markup, Render, html};

use crate::Icon;
use crate::components::{counter, icon};

/// A button, or a link that looks like one. To post with a single button, see
/// [`Form::inline`](crate::form::Form::inline).
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Button {
    label: String,
    href: Option<String>,
    classes: String,
    icon: Option<Icon>,
    count: Option<u64>,
    value: Option<(String, String)>,
    description: Option<String>,
    popover: Option<String>,
    hotkey: Option<&'static str>,
    is_pressed: Option<bool>,
    is_submit: bool,
    is_icon_only: bool,
    is_disabled: bool,
}

impl Button {
    /// Creates a button that does nothing by itself, for a dialog or a script.
    pub fn plain(label: impl Into<String>) -> Self {
        Self {
            label: label.into(),
            classes: "button".to_owned(),
            ..Self::default()
        }
    }

    /// Creates a button that submits its form.
    pub fn submit(label: impl Into<String>) -> Self {
        Self {
            is_submit: true,
            ..Self::plain(label)
        }
    }

    /// Creates a link.
    pub fn link(label: impl Into<String>, href: impl Into<String>) -> Self {
        Self {
            href: Some(href.into()),
            ..Self::plain(label)
        }
    }

    /// Adds a class of the caller's own.
    pub fn class(mut self, class: &str) -> Self {
        self.classes.extend([" ", class]);
        self
    }

    /// Marks the main action of a page.
    pub fn primary(self) -> Self {
        self.class("primary")
    }

    /// Marks a destructive action.
    pub fn danger(self) -> Self {
        self.class("danger")
    }

    /// Removes the border and the background.
    pub fn quiet(self) -> Self {
        self.class("quiet")
    }

    /// Makes it fit into rows and bars.
    pub fn small(self) -> Self {
        self.class("small")
    }

    /// Puts an icon before the label.
    pub fn icon(mut self, icon: Icon) -> Self {
        self.icon = Some(icon);
        self
    }

    /// Shows only this icon. The label becomes the tooltip.
    pub fn icon_only(mut self, icon: Icon) -> Self {
        self.is_icon_only = true;
        self.icon(icon).class("square")
    }

    /// Puts a number after the label.
    pub fn count(mut self, count: u64) -> Self {
        self.count = Some(count);
        self
    }

    /// Sends a field when this button submits the form.
    pub fn value(mut self, name: &str, value: impl Into<String>) -> Self {
        self.value = Some((name.to_owned(), value.into()));
        self
    }

    /// Sets a fuller name for screen readers, such as "Delete v1" for one of many "Delete" buttons.
    pub fn aria_label(mut self, text: impl Into<String>) -> Self {
        self.description = Some(text.into());
        self
    }

    /// Marks whether this is the selected one of a `.button-group`.
    pub fn pressed(mut self, is_pressed: bool) -> Self {
        self.is_pressed = Some(is_pressed);
        self
    }

    /// Sets the keys that press it, such as `c` or `g p`.
    pub fn hotkey(mut self, keys: &'static str) -> Self {
        self.hotkey = Some(keys);
        self
    }

    /// Disables it if the condition holds.
    pub fn disabled(mut self, is_disabled: bool) -> Self {
        self.is_disabled = is_disabled;
        self
    }

    /// Makes it open and close the popover with this id.
    pub(crate) fn toggles(mut self, id: &str) -> Self {
        (self.popover, self.href, self.is_submit) = (Some(id.to_owned()), None, false);
        self
    }
}

impl Render for Button {
    fn render(&self) -> Markup {
        let tooltip = self.is_icon_only.then_some(&self.label);
        let name = self.description.as_ref().or(tooltip);
        let content = html! {
            @if let Some(symbol) = self.icon { (icon(symbol)) }
            @if !self.is_icon_only { (self.label) }
            @if let Some(count) = self.count { (counter(count)) }
        };
        let value = self.value.as_ref();
        html! {
            @if let Some(href) = self.href.as_ref().filter(|_| !self.is_disabled) {
                a class=(self.classes) href=(href) title=[tooltip] aria-label=[name] data-hotkey=[self.hotkey]
                    aria-current=[self.is_pressed.filter(|is_pressed| *is_pressed).map(|_| "true")] { (content) }
            } @else {
                button class=(self.classes) type=(if self.is_submit { "submit" } else { "button" })
                    name=[value.map(|value| &value.0)] value=[value.map(|value| &value.1)]
                    popovertarget=[&self.popover] title=[tooltip] aria-label=[name] data-hotkey=[self.hotkey]
                    aria-pressed=[self.is_pressed.map(|is_pressed| is_pressed.to_string())]
                    disabled[self.is_disabled] { (content) }
            }
        }
    }
}
