use maud::{Markup, Render, html};

use crate::components::icon;
use crate::format::starts_with_name;
use crate::icons;

/// The colour of a badge, an alert or a figure.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    /// Grey.
    #[default]
    Neutral,
    /// Blue.
    Info,
    /// Green.
    Success,
    /// Amber.
    Warning,
    /// Red.
    Danger,
}

impl Tone {
    /// Returns the class that sets the variables `--tone` and `--tone-soft`.
    pub fn class(self) -> &'static str {
        match self {
            Self::Neutral => "neutral",
            Self::Info => "info",
            Self::Success => "success",
            Self::Warning => "warning",
            Self::Danger => "danger",
        }
    }
}

/// Renders a short label, such as a state. The content may begin with an icon.
pub fn badge(tone: Tone, content: impl Render) -> Markup {
    html! { span class={ "badge " (tone.class()) } { (content) } }
}

/// A message in a coloured box.
#[derive(Clone, Debug)]
#[must_use]
pub struct Alert {
    tone: Tone,
    content: Markup,
}

impl Alert {
    /// Creates a message of any tone.
    pub fn new(tone: Tone, content: impl Render) -> Self {
        let content = content.render();
        Self { tone, content }
    }

    /// Creates a notice.
    pub fn info(content: impl Render) -> Self {
        Self::new(Tone::Info, content)
    }

    /// Creates a confirmation.
    pub fn success(content: impl Render) -> Self {
        Self::new(Tone::Success, content)
    }

    /// Creates a warning.
    pub fn warning(content: impl Render) -> Self {
        Self::new(Tone::Warning, content)
    }

    /// Creates an error message.
    pub fn error(content: impl Render) -> Self {
        Self::new(Tone::Danger, content)
    }
}

impl Render for Alert {
    fn render(&self) -> Markup {
        let (symbol, role) = match self.tone {
            Tone::Neutral | Tone::Info => (icons::LuInfo, "status"),
            Tone::Success => (icons::LuCircleCheck, "status"),
            Tone::Warning => (icons::LuTriangleAlert, "status"),
            Tone::Danger => (icons::LuCircleAlert, "alert"),
        };
        html! {
            div class={ "alert " (self.tone.class()) } role=(role) {
                (icon(symbol))
                div.sentence[self.tone == Tone::Danger].verbatim[starts_with_name(&self.content.0)] { (self.content) }
            }
        }
    }
}
