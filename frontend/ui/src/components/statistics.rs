use maud::{Markup, Render, html};

use crate::Icon;
use crate::components::{Tone, icon};

/// A tile with one figure. Put several into a `div.grid`.
#[derive(Clone, Debug)]
#[must_use]
pub struct Stat {
    label: String,
    value: Markup,
    note: Option<Markup>,
    icon: Option<Icon>,
    href: Option<String>,
    tone: Tone,
}

impl Stat {
    /// Creates a tile.
    pub fn new(label: impl Into<String>, value: impl Render) -> Self {
        Self {
            label: label.into(),
            value: value.render(),
            note: None,
            icon: None,
            href: None,
            tone: Tone::Neutral,
        }
    }

    /// Adds text or a [`meter`] below the figure.
    pub fn note(mut self, note: impl Render) -> Self {
        self.note = Some(note.render());
        self
    }

    /// Puts an icon before the label.
    pub fn icon(mut self, icon: Icon) -> Self {
        self.icon = Some(icon);
        self
    }

    /// Makes the label a link.
    pub fn href(mut self, href: impl Into<String>) -> Self {
        self.href = Some(href.into());
        self
    }

    /// Colours the figure.
    pub fn tone(mut self, tone: Tone) -> Self {
        self.tone = tone;
        self
    }
}

impl Render for Stat {
    fn render(&self) -> Markup {
        html! {
            div class={ "stat " (self.tone.class()) } {
                div.label {
                    @if let Some(symbol) = self.icon { (icon(symbol)) }
                    @match &self.href { Some(href) => a href=(href) { (self.label) }, None => (self.label), }
                }
                div.value { (self.value) }
                @if let Some(note) = &self.note { div.faint.small { (note) } }
            }
        }
    }
}

/// Renders how much of a capacity is used. It turns amber at 80% and red at 95%.
pub fn meter(label: &str, used: u64, capacity: u64) -> Markup {
    let percent = (u128::from(used) * 100)
        .div_ceil(capacity.max(1).into())
        .min(100);
    let tone = match percent {
        0..80 => Tone::Success,
        80..95 => Tone::Warning,
        _ => Tone::Danger,
    };
    html! {
        svg class={ "meter " (tone.class()) } role="img" aria-label={ (label) ": " (percent) "%" } {
            rect width={ (percent) "%" } height="100%" {}
        }
    }
}
